package decisionlog

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// Passed are the lines that Read passed over.
type Passed struct {
	// Others are no decisions, such as those of a process that writes both to one place.
	Others int
	// Broken are decisions that cannot be read, for one because a line was cut. First is the number of the first such line,
	// and Why is what is wrong with it.
	Broken, First int
	Why           error
}

// Read gives each decision of a log, plain or compressed with gzip, in order, until each fails.
func Read(from io.Reader, each func(*Record) error) (Passed, error) {
	var passed Passed
	lines, err := plain(from)
	if err != nil {
		return passed, err
	}
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return passed, fmt.Errorf("reading the decision log: %w", err)
		}
		if line = bytes.TrimSpace(line); len(line) > 0 {
			r, fault := read(line)
			switch {
			case fault != nil:
				if passed.Broken++; passed.Broken == 1 {
					passed.First, passed.Why = number, fault
				}
			case r == nil:
				passed.Others++
			default:
				if failed := each(r); failed != nil {
					return passed, failed
				}
			}
		}
		if err != nil {
			return passed, nil
		}
	}
}

// read gives the decision of a line; nil when it is none. A line that was cut may have been one.
func read(line []byte) (*Record, error) {
	r, asked := &Record{}, struct {
		Input json.RawMessage `json:"input"`
	}{}
	err := json.Unmarshal(line, r)
	if err == nil {
		err = json.Unmarshal(line, &asked)
	}
	switch {
	case err == nil && r.Decision.Verdict != "":
		r.Asked = asked.Input
		return r, nil
	case err != nil && (bytes.Contains(line, []byte(`"decision_id":`)) || line[0] == '{' && !json.Valid(line)):
		return nil, err
	}
	return nil, nil
}

func plain(from io.Reader) (*bufio.Reader, error) {
	const size = 64 << 10
	lines := bufio.NewReaderSize(from, size)
	magic, err := lines.Peek(2)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("reading the decision log: %w", err)
	}
	if !bytes.Equal(magic, []byte{0x1f, 0x8b}) {
		return lines, nil
	}
	unpacked, err := gzip.NewReader(lines)
	if err != nil {
		return nil, fmt.Errorf("reading the decision log: %w", err)
	}
	return bufio.NewReaderSize(unpacked, size), nil
}
