// Package decisionlog writes every decision as one line of JSON. Deciding never waits for it: entries go through a
// bounded queue, and what does not fit is counted and dropped.
package decisionlog

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"

	"assent.dev/assent/acm/internal/model/contract"
)

// QueueSize is how many entries may wait to be written. An entry with its input takes a few KiB.
const QueueSize = 4096

// Log is a contract.Log that writes lines of JSON. It is safe for concurrent use.
type Log struct {
	out     io.Writer
	log     logr.Logger
	mask    Mask
	queue   chan contract.Entry
	done    chan struct{}
	closing sync.RWMutex
	closed  bool

	written prometheus.Counter
	dropped *prometheus.CounterVec
}

// New starts writing to out until Close, without the facts that the mask covers.
// It counts failed writes, and logs the first of each series.
func New(out io.Writer, mask Mask, log logr.Logger) *Log {
	return newLog(out, mask, log, QueueSize)
}

func newLog(out io.Writer, mask Mask, log logr.Logger, size int) *Log {
	l := &Log{
		out: out, log: log, mask: mask, queue: make(chan contract.Entry, size), done: make(chan struct{}),
		written: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "assent_acm_decision_log_written_total", Help: "Decision log lines written."}),
		dropped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "assent_acm_decision_log_dropped_total", Help: "Decisions that are missing in the log, by cause: queue, write, encode."}, []string{"cause"}),
	}
	go l.writeQueued()
	return l
}

// Describe lists the log's metrics.
func (l *Log) Describe(ch chan<- *prometheus.Desc) {
	l.written.Describe(ch)
	l.dropped.Describe(ch)
}

// Collect sends the log's metrics.
func (l *Log) Collect(ch chan<- prometheus.Metric) {
	l.written.Collect(ch)
	l.dropped.Collect(ch)
}

// Decided queues an entry and returns at once. It drops the entry after Close, and when the queue is full.
func (l *Log) Decided(e contract.Entry) {
	l.closing.RLock()
	defer l.closing.RUnlock()
	if l.closed {
		l.dropped.WithLabelValues("queue").Inc()
		return
	}
	select {
	case l.queue <- e:
	default:
		l.dropped.WithLabelValues("queue").Inc()
	}
}

// Close stops accepting entries, and waits until those in the queue are written or ctx ends.
func (l *Log) Close(ctx context.Context) error {
	l.closing.Lock()
	if !l.closed {
		l.closed = true
		close(l.queue)
	}
	l.closing.Unlock()
	select {
	case <-l.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("writing the last decisions: %w", ctx.Err())
	}
}

// writeQueued writes each queued entry as one line, until the queue is closed.
func (l *Log) writeQueued() {
	defer close(l.done)
	failing := false // the last write failed
	torn := false    // the output ends in half a line
	for e := range l.queue {
		line, err := json.Marshal(RecordOf(e, l.mask, MaxFacts))
		if err != nil {
			l.dropped.WithLabelValues("encode").Inc()
			continue
		}
		line = append(line, '\n')
		if torn {
			// End the half line first, or this line would be unreadable too.
			line = append([]byte{'\n'}, line...)
		}
		n, err := l.out.Write(line)
		if err != nil {
			torn = torn || n > 0
			l.dropped.WithLabelValues("write").Inc()
			if !failing {
				l.log.Error(err, "decision log not written")
			}
			failing = true
			continue
		}
		failing, torn = false, false
		l.written.Inc()
	}
}

// Tee is a contract.Log that writes to several logs.
type Tee []contract.Log

// Decided passes the entry to every log.
func (t Tee) Decided(e contract.Entry) {
	for _, l := range t {
		l.Decided(e)
	}
}
