package leasehold

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"strconv"
	"strings"
)

// Observe returns the holders of a lease, such as a leader or the members of a service, in the order of their tokens.
// The first element has the present holders, even if there are none. Another follows when the holders or their values
// have changed. A slow loop misses the states in between.
//
// Observe waits through outages, so the last element can be stale. An error ends the sequence: that of ctx, or one that
// waiting cannot cure.
func (c *Client) Observe(ctx context.Context, name string) iter.Seq2[[]Holder, error] {
	return func(yield func([]Holder, error) bool) {
		if err := c.observe(ctx, name, func(holders []Holder) bool { return yield(slices.Clone(holders), nil) }); err != nil {
			yield(nil, err)
		}
	}
}

func (c *Client) observe(ctx context.Context, name string, deliver func([]Holder) bool) error {
	ctx, cancel := untilDone(ctx, c.open)
	defer cancel()
	info, err := c.getThroughOutages(ctx, name)
	w := watch{client: c, prefix: name, position: info.Position, cluster: c.cluster.current()}
	if err != nil || !deliver(info.Holders) {
		return err
	}
	watchErr := w.run(ctx, func(event Event) bool {
		isChange := event.Name == name && event.Kind != EventQueued && event.Position.index() > info.Position.index()
		if !isChange && event.Kind != EventResyncRequired {
			return true
		}
		before := info.Holders
		if info, err = c.getThroughOutages(ctx, name); err != nil {
			return false
		}
		isSame := func(a, b Holder) bool { return a.Token == b.Token && bytes.Equal(a.Value, b.Value) }
		return slices.EqualFunc(before, info.Holders, isSame) || deliver(info.Holders)
	})
	if watchErr != nil {
		return watchErr
	}
	return err
}

func (c *Client) getThroughOutages(ctx context.Context, name string) (LeaseStatus, error) {
	for failures := 1; ; failures++ {
		info, err := c.Get(ctx, name)
		if !classOf(err).canPass() {
			return info, err
		}
		c.log.warn("cannot read an observed lease", "name", name, "error", err)
		if err := sleep(ctx, backoff(failures, minPause, maxPause)); err != nil {
			return info, err
		}
	}
}

// index returns the entry of the log to which a position belongs.
func (p Position) index() uint64 {
	text, _, _ := strings.Cut(string(p), ".")
	index, _ := strconv.ParseUint(text, 10, 64)
	return index
}
