package leasehold

import (
	"context"
	"errors"
	"slices"
	"time"
)

const maxNames = 100

// Hold acquires a lease, runs work, and releases the lease when work has returned or panicked. It returns the error
// of work.
//
// The context of work is cancelled when the lease is lost, when ctx ends, and when the client is closed. In the last
// two cases, the lease is renewed until work returns. After a loss, Hold fails with [ErrLost], even if work returns
// nil. A release that fails is no error, because the lease then expires.
//
// If the lease is not granted within options.Wait, Hold fails with [ErrHeld]. Once it is in the queue, it waits
// through outages. If it would wait for a lease whose work has passed it ctx, it fails with [ErrDeadlock].
func (c *Client) Hold(ctx context.Context, name string, options Options, work func(context.Context, *Lease) error) error {
	return c.HoldAll(ctx, []string{name}, options, func(ctx context.Context, leases []*Lease) error {
		return work(ctx, leases[0])
	})
}

// HoldAll is like [Client.Hold] for 1 to 100 leases. Work gets them in the order of names, and the loss of one
// cancels it.
//
// The leases are acquired in the byte order of their names, so that two calls cannot deadlock. A name that is listed
// twice is acquired once. One wait covers all leases.
func (c *Client) HoldAll(ctx context.Context, names []string, options Options, work func(context.Context, []*Lease) error) error {
	if len(names) == 0 {
		return newError(ErrUsage, "give at least one name")
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(names)))
	if len(sorted) > maxNames {
		return newError(ErrTooManyNames, "there are %d names; give at most %d", len(sorted), maxNames)
	}
	options, err := options.withDefaults(sorted...)
	if err != nil {
		return err
	}
	ctx, end, err := c.begin(ctx)
	if err != nil {
		return err
	}
	defer end()

	spec := &claimSpec{Options: options, waitUntil: time.Now().Add(options.Wait)}
	for {
		result := c.runTenure(ctx, sorted, spec, func(ctx context.Context, leases []*Lease) error {
			ordered := make([]*Lease, len(names))
			for i, name := range names {
				index, _ := slices.BinarySearch(sorted, name)
				ordered[i] = leases[index]
			}
			return work(ctx, ordered)
		})
		switch {
		case result.loss == nil:
			return result.err
		case result.hasRun && result.err != nil:
			return errors.Join(result.loss, result.err)
		case result.hasRun || time.Until(spec.waitUntil) <= 0:
			return result.loss
		}
		// An earlier lease was lost during the wait for a later one.
		if err := sleep(ctx, backoff(1, minPause, maxPause)); err != nil {
			return err
		}
	}
}

// Lead waits until this client holds the lease, and runs work as in [Client.Hold]. After a loss, it waits for work to
// return, and campaigns again. It waits through every outage, and ignores options.Wait.
//
// Lead returns the result of work that has returned while the lease was held. It also ends with ctx, and at an error
// that no retry can change, such as [ErrDenied] or [ErrTLSRequired].
func (c *Client) Lead(ctx context.Context, name string, options Options, work func(context.Context, *Lease) error) error {
	options, err := options.withDefaults(name)
	if err != nil {
		return err
	}
	ctx, end, err := c.begin(ctx)
	if err != nil {
		return err
	}
	defer end()

	options.Wait = Forever
	spec := &claimSpec{Options: options, isStandby: true}
	for {
		result := c.runTenure(ctx, []string{name}, spec, func(ctx context.Context, leases []*Lease) error {
			return work(ctx, leases[0])
		})
		if result.loss == nil {
			return result.err
		}
		if result.err != nil {
			c.log.warn("the work has failed after a loss", "name", name, "error", result.err)
		}
		if err := sleep(ctx, backoff(1, minPause, maxPause)); err != nil {
			return err
		}
	}
}

type tenureResult struct {
	hasRun bool
	// loss is set if one of the leases was lost.
	loss *Error
	// err is the error of an acquire or of the work. It is nil if that only repeats the loss.
	err error
}

// runTenure acquires leases in the order of names, runs work once, and cleans up on every path.
func (c *Client) runTenure(
	ctx context.Context, names []string, spec *claimSpec, work func(context.Context, []*Lease) error,
) (result tenureResult) {
	workCtx, signal := context.WithCancelCause(ctx)
	var leases []*Lease
	var abandoned *cleanup
	defer func() {
		hasBeenSignalled := isCancellation(workCtx, result.err)
		// Goroutines that the work has left behind are cancelled before the release.
		signal(nil)
		result.loss = c.releaseAll(ctx, leases, result.hasRun && spec.Capacity != Unlimited)
		if result.loss != nil && (hasBeenSignalled || errors.Is(result.err, result.loss)) {
			result.err = nil
		}
		// After a timeout, the cancel goes on in the background, so that the call ends in time.
		if ctx.Err() != nil || !isOutage(codeOf(result.err)) {
			abandoned.wait(ctx, time.Time{})
		}
	}()

	for _, name := range names {
		var lease *Lease
		spec.name = name
		if lease, abandoned, result.err = c.acquire(workCtx, spec, signal); result.err != nil {
			return result
		}
		leases = append(leases, lease)
	}
	for _, lease := range leases {
		if result.err = lease.Check(); result.err != nil {
			return result
		}
	}
	result.hasRun = true
	outer, _ := ctx.Value(heldLeasesKey{}).([]*Lease)
	result.err = work(context.WithValue(workCtx, heldLeasesKey{}, slices.Concat(outer, leases)), leases)
	return result
}

// releaseAll ends the leases together, and returns the first loss. If isPatient, it waits for the releases of leases
// that are still valid for up to the timeout of a request.
func (c *Client) releaseAll(ctx context.Context, leases []*Lease, isPatient bool) (loss *Error) {
	patience := c.config.RequestTimeout
	for _, lease := range leases {
		patience = min(patience, lease.ValidFor())
		if own := lease.end("released", false); loss == nil {
			loss = own
		}
	}
	var deadline time.Time
	if isPatient {
		deadline = time.Now().Add(patience)
	}
	releases := make([]*cleanup, len(leases))
	for i, lease := range leases {
		releases[i] = c.release(lease.claim, lease.cluster, lease.ttl)
	}
	for i, release := range releases {
		if !release.wait(ctx, deadline) || release.reason == "" || loss != nil {
			continue
		}
		// Only the release has revealed this loss. If the lease has expired during a slow release, the work was safe.
		hasExpired := release.reason == "expired" || release.reason == "claim_unknown"
		if !hasExpired || release.endedAt < leases[i].extend(0) {
			loss = lostError(leases[i].Name(), release.reason)
		}
	}
	return loss
}

// heldLeasesKey is the key under which the context of work has its leases, and those of all surrounding calls.
type heldLeasesKey struct{}

// callerHolds ignores capacities, because even a reader can wait for its own read, behind a writer.
func callerHolds(ctx context.Context, cluster, name string) bool {
	held, _ := ctx.Value(heldLeasesKey{}).([]*Lease)
	return slices.ContainsFunc(held, func(lease *Lease) bool {
		return lease.cluster == cluster && lease.Name() == name && lease.Check() == nil
	})
}
