// Package bound has what all protocol clients need so that no reply stops the ACM: limits for what a reply lists and names, and
// connections that withhold a reply from a library that would believe it.
package bound

import (
	"context"
	"fmt"
	"strings"

	"assent.dev/assent/acm/internal/process/memory"
)

const (
	// MaxMembers is how many members one reply may list. Collectors compare each with each, and give each a row.
	MaxMembers = 2000
	// MaxName is how many bytes a name may have that facts repeat for each shard. Kafka allows 249 for a topic, Elasticsearch 255
	// for an index, and AMQP 255 for a queue.
	MaxName = 255
	// MaxReason is how many bytes of a reason are kept. Servers choose the words, and facts repeat them for each field and pod.
	MaxReason = 1000
	// MaxGRPC is how many bytes a message or its headers may have. etcd lists 300 members in it.
	MaxGRPC = 64 << 10

	// A line of a text becomes an entry of a map or a struct, and a word a place in a slice.
	costOfLine, costOfWord = 128, 32
)

// Size is the error for a reply of more than most bytes, which are whole KiB.
func Size(most int) error {
	if most%(1<<20) == 0 {
		return fmt.Errorf("answers with more than %d MiB", most>>20)
	}
	return fmt.Errorf("answers with more than %d KiB", most>>10)
}

// Members fails if one of the counts is more than MaxMembers.
func Members(counts ...int) error {
	for _, n := range counts {
		if n > MaxMembers {
			return fmt.Errorf("answers with more than %d members", MaxMembers)
		}
	}
	return nil
}

// Names fails if one of them is longer than MaxName.
func Names(names ...string) error {
	for _, name := range names {
		if len(name) > MaxName {
			return fmt.Errorf("answers with a name of more than %d bytes", MaxName)
		}
	}
	return nil
}

// Reason is the error's text, cut to MaxReason.
func Reason(err error) string {
	text := err.Error()
	if len(text) <= MaxReason {
		return text
	}
	return strings.ToValidUTF8(text[:MaxReason], "") + "..."
}

// Text spends what a text will take once it is split into lines, and into words at spaces and commas.
func Text(ctx context.Context, text string) error {
	cost := 0
	for _, c := range text {
		switch {
		case c == '\n':
			cost += costOfLine
		case c <= ' ' || c == ',' || c > '~': // strings.Fields knows white space beyond ASCII
			cost += costOfWord
		}
	}
	return memory.AllowanceOf(ctx).Spend(cost)
}
