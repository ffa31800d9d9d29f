package agent

import (
	"log/slog"
)

// Log drops a message that repeats the last message about its subject.
type Log struct {
	to   *slog.Logger
	said map[string]string
}

// NewLog makes a log that has said nothing yet.
func NewLog(to *slog.Logger) *Log { return &Log{to: to, said: map[string]string{}} }

// Say logs a message about the subject unless it was the last one.
func (l *Log) Say(subject, message string, args ...any) {
	text := message
	for _, v := range args {
		text += "\x00" + slog.AnyValue(v).String()
	}
	if l.said[subject] != text {
		l.said[subject] = text
		l.to.Info(message, args...)
	}
}

// Forget lets the next message about the subject through.
func (l *Log) Forget(subject string) { delete(l.said, subject) }

// Clear forgets all subjects.
func (l *Log) Clear() { clear(l.said) }
