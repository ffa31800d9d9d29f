package agent

import (
	"log/slog"
)

// Log drops a message that repeats the last message about its subject.
type Log struct {
	logger      *slog.Logger
	lastMessage map[string]string
}

// NewLog returns a Log that writes to the logger.
func NewLog(logger *slog.Logger) *Log {
	return &Log{logger: logger, lastMessage: map[string]string{}}
}

// InfoIfChanged logs a message, unless the last message about the subject had the same text and arguments.
func (l *Log) InfoIfChanged(subject, message string, args ...any) {
	text := message
	for _, v := range args {
		text += "\x00" + slog.AnyValue(v).String()
	}
	if l.lastMessage[subject] != text {
		l.lastMessage[subject] = text
		l.logger.Info(message, args...)
	}
}

// Forget drops the last message about the subject, so that the next one is logged.
func (l *Log) Forget(subject string) { delete(l.lastMessage, subject) }

// Clear forgets all subjects.
func (l *Log) Clear() { clear(l.lastMessage) }
