package leasehold

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"
)

const (
	logQueueLength = 256
	// logFlushTimeout is how long Close waits for the log handler.
	logFlushTimeout = 100 * time.Millisecond
	// logWriteTimeout is how long a call waits for a warning that must precede its return.
	logWriteTimeout = 500 * time.Millisecond
	// A standby logs another error after minStandbyLogGap, and the same one again after maxStandbyLogGap.
	minStandbyLogGap, maxStandbyLogGap = 10 * time.Second, time.Minute
	// The limits of the warnings that nodes send.
	relayInterval, maxRelayedBytes = time.Hour, 500
)

// A logEntry without a message only marks a place in the queue.
type logEntry struct {
	slog.Record
	// written, if set, is closed when the handler has returned.
	written chan struct{}
}

// A logQueue calls the log handler on a goroutine of its own, so that a slow handler delays nothing else.
type logQueue struct {
	records chan logEntry
	dropped atomic.Int64
	done    chan struct{}
	// nextRelayAt is the instant from which a warning of a node is logged again.
	nextRelayAt atomic.Int64
}

// startLogQueue writes records until ctx has ended and the queue is empty. Without a logger, it uses the default one.
func startLogQueue(ctx context.Context, logger *slog.Logger) *logQueue {
	q := &logQueue{records: make(chan logEntry, logQueueLength), done: make(chan struct{})}
	go func() {
		defer close(q.done)
		for ctx.Err() == nil || len(q.records) > 0 {
			select {
			case record := <-q.records:
				if record.Message != "" {
					if count := q.dropped.Swap(0); count > 0 {
						record.Add("dropped_messages", count)
					}
					writeRecord(logger, record.Record)
				}
				if record.written != nil {
					close(record.written)
				}
			case <-ctx.Done():
			}
		}
	}()
	return q
}

func writeRecord(logger *slog.Logger, record slog.Record) {
	// A handler that panics must not end a process that holds leases.
	defer func() { _ = recover() }()
	if logger == nil {
		logger = slog.Default()
	}
	if ctx := context.Background(); logger.Enabled(ctx, record.Level) {
		_ = logger.Handler().Handle(ctx, record)
	}
}

// warn never blocks. It drops the message if the queue is full.
func (q *logQueue) warn(message string, args ...any) { q.enqueue(nil, message, args) }

// warnAndWait also waits briefly for the handler, because the process may exit as soon as the call returns.
func (q *logQueue) warnAndWait(message string, args ...any) {
	written := make(chan struct{})
	q.enqueue(written, message, args)
	select {
	case <-written:
	case <-time.After(logWriteTimeout):
	}
}

func (q *logQueue) enqueue(written chan struct{}, message string, args []any) {
	record := slog.NewRecord(time.Now(), slog.LevelWarn, "leasehold: "+message, 0)
	record.Add(args...)
	select {
	case q.records <- logEntry{record, written}:
	default:
		q.dropped.Add(1)
	}
}

// relayWarning logs the header Leasehold-Warning, unless it is empty.
func (q *logQueue) relayWarning(text string, now instant) {
	next := q.nextRelayAt.Load()
	if text == "" || now < instant(next) || !q.nextRelayAt.CompareAndSwap(next, int64(now+relayInterval)) {
		return
	}
	q.warn(strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, text[:min(len(text), maxRelayedBytes)]))
}

// A standbyLog limits the warnings of one loop that waits for the cluster.
type standbyLog struct {
	loggedAt time.Time
	// code was logged last. It is empty after a success.
	code Code
}

func (l *standbyLog) warn(q *logQueue, message, name string, err error) {
	if gap := time.Since(l.loggedAt); gap >= maxStandbyLogGap || gap >= minStandbyLogGap && codeOf(err) != l.code {
		l.loggedAt, l.code = time.Now(), codeOf(err)
		q.warn(message, "name", name, "error", err)
	}
}

func (l *standbyLog) recordSuccess() { l.code = "" }

// flush waits briefly until the handler has got all messages so far.
func (q *logQueue) flush() {
	written := make(chan struct{})
	select {
	case q.records <- logEntry{written: written}:
	default:
	}
	select {
	case <-written:
	case <-q.done:
	case <-time.After(logFlushTimeout):
	}
}
