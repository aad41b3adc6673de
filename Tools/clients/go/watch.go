package leasehold

import (
	"cmp"
	"context"
	"io"
	"iter"
	"net/http"
	"time"
)

// streamSilence is the time without a byte after which a stream counts as dead. Nodes send one every 10 s.
const streamSilence = 25 * time.Second

// settingRetries is how often a watch tries again when its credentials stop working. They may be being replaced.
const settingRetries = 5

// Watch returns the events after a position, for the leases whose names begin with prefix. With the empty position,
// the events begin when the loop has reached a node. To miss nothing after a read, pass [LeaseStatus.Position], or
// call [Client.Position] before the read.
//
// Each event arrives once, and in order. After a failure, the watch continues at another node. It reads no faster than
// the loop, and reports [EventResyncRequired] if it has fallen too far behind.
//
// An error is the last element. The watch ends with ctx, if it reaches no node within the request timeout at its start,
// and at an error that no retry can change.
func (c *Client) Watch(ctx context.Context, prefix string, after Position) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		w := watch{client: c, prefix: prefix, position: after}
		err := w.run(ctx, func(event Event) bool { return event.Kind == "" || yield(event, nil) })
		if err != nil {
			yield(Event{}, err)
		}
	}
}

// Position returns a position that is not later than any read that follows. A watch after it misses nothing, but can
// repeat changes that the read has shown. The client needs the right to read prefix.
func (c *Client) Position(ctx context.Context, prefix string) (Position, error) {
	w := watch{client: c, prefix: prefix}
	err := w.run(ctx, func(Event) bool { return false })
	return w.position, err
}

type watch struct {
	client   *Client
	prefix   string
	position Position
	// cluster is where position has its meaning. It is empty until the first stream has begun.
	cluster string
	// settingFailures counts those of the failures in a row that concern the credentials.
	failures, settingFailures int
	// nextEndpoint follows the one whose stream has failed. A node that is cut off still answers some requests, so the
	// client may prefer it again.
	nextEndpoint *int
}

// run returns nil if deliver has returned false. Close does not wait for it, so the body of a loop may call Close.
func (w *watch) run(ctx context.Context, deliver func(Event) bool) error {
	c := w.client
	if c.open.Err() != nil {
		return context.Cause(c.open)
	}
	ctx, cancel := untilDone(ctx, c.open)
	defer cancel()
	for startBy := time.Now().Add(c.config.RequestTimeout); ; {
		timeout := c.config.RequestTimeout
		if w.cluster == "" {
			timeout = timeoutUntil(startBy)
		}
		err := w.follow(ctx, timeout, deliver)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return contextError(ctx)
		}
		w.failures++
		pause := backoff(w.failures, minPause, maxPause)
		failure, ok := err.(*Error)
		if !ok || w.cluster == "" && (!failure.isTransient() || time.Until(startBy) <= pause) {
			return err
		}
		if failure.isSettingError() && w.settingFailures < settingRetries {
			w.settingFailures++
		} else if !failure.Class.canPass() {
			return err
		}
		c.log.warn("a watch was interrupted", "prefix", w.prefix, "error", err)
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// follow delivers the events of one stream. Opening it takes at most timeout.
func (w *watch) follow(ctx context.Context, timeout time.Duration, deliver func(Event) bool) error {
	// A stream neither checks nor reports its cluster, so another request finds an endpoint of the right one.
	c, probe, began := w.client, clusterRequest(), time.Now()
	probe.timeout, probe.slots, probe.firstEndpoint = timeout, c.requestSlots, w.nextEndpoint
	if err := c.send(ctx, probe); err != nil {
		return err
	}
	after, hasMoved := w.position, w.cluster != "" && w.cluster != probe.cluster
	if hasMoved {
		after = ""
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	endpoint := c.endpoints[probe.endpoint]
	watchdog := time.AfterFunc(min(timeout-time.Since(began), maxSilence<<min(w.failures, 4)), cancel)
	defer watchdog.Stop()
	fail := func(failure *Error) error {
		c.cluster.recordFailure(probe.endpoint)
		next := (probe.endpoint + 1) % len(c.endpoints)
		w.nextEndpoint = &next
		if ctx.Err() != nil {
			endpoint.replaceConnections()
			return endpoint.silenceError()
		}
		return failure
	}
	body, failure := endpoint.openStream(ctx, get("watch", "prefix", w.prefix, "after", string(after)))
	if failure != nil {
		return fail(failure)
	}
	defer body.Close()
	if after != "" {
		w.cluster = probe.cluster
	}

	events := newEventReader(watchedReader{body, watchdog})
	for {
		event, err := events.next()
		if err = cmp.Or(err, ctx.Err()); err != nil {
			if time.Since(began) > maxPause {
				w.failures, w.settingFailures = 0, 0
			}
			if class := classOf(err); class == ClassAccess || class == ClassFinal {
				return err
			}
			return fail(newError(ErrUnreachable, "the events from %s have ended: %v", endpoint.url, err))
		}
		if event.Kind == "" && after != "" {
			continue
		}
		if event.Kind == "" && hasMoved {
			event.Kind = EventResyncRequired
		}
		w.cluster, w.position, after = probe.cluster, event.Position, event.Position
		if !deliver(event) {
			return nil
		}
	}
}

func (e *endpoint) openStream(ctx context.Context, m message) (io.ReadCloser, *Error) {
	m.header = http.Header{"Accept": {"text/event-stream"}}
	stream, failure := e.open(ctx, m)
	if failure != nil {
		return nil, failure
	}
	if stream.StatusCode == http.StatusOK {
		return stream.Body, nil
	}
	resp, failure := e.read(stream)
	if failure != nil {
		return nil, failure
	}
	if failure = parseError(resp); failure == nil {
		return nil, e.damageError()
	}
	if failure.Class == ClassUnknown {
		failure = newError(ErrUnreachable, "%s cannot serve the watch: %s", e.url, failure.Message)
	}
	return nil, failure
}

// A watchedReader runs a timer only while it waits for bytes, so that a slow consumer does not end the stream.
type watchedReader struct {
	io.Reader
	watchdog *time.Timer
}

func (r watchedReader) Read(p []byte) (int, error) {
	r.watchdog.Reset(streamSilence)
	defer r.watchdog.Stop()
	return r.Reader.Read(p)
}
