package agent

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"google.golang.org/protobuf/encoding/protowire"
)

// A write-ahead log of etcd is a list of records: eight bytes of length, the highest of which encodes the padding, and a
// message {1: type, 2: crc, 3: data}. Every file begins with a checksum and, of type 1, the metadata {1: member id, 2:
// cluster id} (go.etcd.io/etcd/server/v3/storage/wal).
const (
	frameLength  = 8
	metadataType = 1
	// firstRecords is how many records are read, and maxRecordBytes how long one of them may be.
	firstRecords   = 4
	maxRecordBytes = 1 << 16
)

// memberIDOfData returns the ID of the member that wrote etcd's data directory, or 0 if there is no data.
func memberIDOfData(dir string) (uint64, error) {
	files, err := filepath.Glob(filepath.Join(dir, "member", "wal", "*.wal"))
	if err != nil || len(files) == 0 {
		return 0, err
	}
	f, err := os.Open(files[0])
	if err != nil {
		return 0, fmt.Errorf("opening etcd's log: %w", err)
	}
	defer func() { _ = f.Close() }() // it was only read
	for range firstRecords {
		record, err := nextRecord(f)
		if err != nil {
			return 0, fmt.Errorf("reading etcd's log %s: %w", files[0], err)
		}
		kind, _ := protowire.ConsumeVarint(fieldOf(record, 1, protowire.VarintType))
		if kind == metadataType {
			metadata, _ := protowire.ConsumeBytes(fieldOf(record, 3, protowire.BytesType))
			id, _ := protowire.ConsumeVarint(fieldOf(metadata, 1, protowire.VarintType))
			return id, nil
		}
	}
	return 0, fmt.Errorf("reading etcd's log %s: it has no metadata record with the member ID", files[0])
}

// nextRecord reads one record, and returns its message without the padding.
func nextRecord(r io.Reader) ([]byte, error) {
	var frame [frameLength]byte
	if _, err := io.ReadFull(r, frame[:]); err != nil {
		return nil, err
	}
	field := binary.LittleEndian.Uint64(frame[:])
	size := field &^ (0xff << 56)
	padding := uint64(0)
	if field>>63 == 1 {
		padding = field >> 56 & 7
	}
	if size == 0 || size > maxRecordBytes {
		return nil, errors.New("a record has an invalid length")
	}
	record := make([]byte, size+padding)
	if _, err := io.ReadFull(r, record); err != nil {
		return nil, err
	}
	return record[:size], nil
}

// fieldOf returns the encoded value of a message's field, or nil when the field is absent.
func fieldOf(message []byte, number protowire.Number, kind protowire.Type) []byte {
	for {
		n, t, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if n == number && t == kind {
			return message[protowire.SizeTag(n):size]
		}
		message = message[size:]
	}
}
