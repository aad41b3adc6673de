package leasehold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const maxNames = 100

// WithLease acquires a lease, runs work once, and releases the lease when work has returned or panicked. It returns the
// error of work.
//
// The end of ctx and [Client.Close] stop the work in order. After a loss, WithLease fails with [ErrLost], even if work
// returns nil. A release that fails is no error, because the lease then expires.
//
// If another client has the lease at the end of options.Wait, WithLease fails with [ErrHeld], and if the lease is paused,
// with [ErrPaused]. If it would wait for a lease whose work has passed it ctx, it fails with [ErrDeadlock].
//
// If work fails, the history of the lease gets the type of its error, or "panic". It never gets the message.
func (c *Client) WithLease(ctx context.Context, name string, options Options, work func(context.Context, Lease) error) error {
	return c.WithLeases(ctx, []string{name}, options, func(ctx context.Context, leases []Lease) error {
		return work(ctx, leases[0])
	})
}

// WithLeases is like [Client.WithLease] for 1 to 100 leases. Work gets them in the order of names, and the loss of one
// interrupts it.
//
// The leases are acquired in the byte order of their names, so that two calls cannot deadlock. A name that is listed
// twice is acquired once. One wait covers all leases.
func (c *Client) WithLeases(ctx context.Context, names []string, options Options, work func(context.Context, []Lease) error) error {
	if len(names) == 0 {
		return newError(ErrUsage, "give at least one name")
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(names)))
	if len(sorted) > maxNames {
		return newError(ErrUsage, "there are %d names; give at most %d", len(sorted), maxNames)
	}
	spec, err := newClaimSpec(options, sorted...)
	if err != nil {
		return err
	}
	return c.runOnce(ctx, sorted, spec, func(ctx context.Context, leases []*tenure) error {
		ordered := make([]Lease, len(names))
		for i, name := range names {
			index, _ := slices.BinarySearch(sorted, name)
			ordered[i] = leases[index]
		}
		return work(ctx, ordered)
	})
}

// runOnce is a call whose work never runs again.
func (c *Client) runOnce(ctx context.Context, names []string, spec *claimSpec, work workFunc) error {
	caller := ctx
	ctx, end, err := c.beginWork(ctx, spec)
	if err != nil {
		return err
	}
	defer end()
	recordedWork := func(ctx context.Context, leases []*tenure) error {
		s := leases[0].supervisor
		s.errorType = reasonPanic // It stays unless the work returns.
		err := work(ctx, leases)
		s.handleReturn(caller, err)
		return err
	}
	for {
		switch result := c.runTenure(ctx, names, spec, recordedWork); {
		case result.loss == nil && ctx.Err() == context.DeadlineExceeded && errors.Is(result.err, context.Canceled):
			// The context of the work has no deadline of its own.
			return fmt.Errorf("%w: %w", result.err, ctx.Err())
		case result.loss == nil:
			return result.err
		case result.hasRun && result.err != nil:
			return errors.Join(result.loss, result.err)
		case result.hasRun:
			return result.loss
		case !spec.isWaiting():
			return result.loss
		}
		// An earlier lease was lost during the wait for a later one.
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
func (c *Client) runTenure(ctx context.Context, names []string, spec *claimSpec, work workFunc) (result tenureResult) {
	s := c.newSupervisor(ctx, spec)
	var abandoned *cleanup
	var completesJob bool
	defer func() {
		repeatsSignal, stop := s.repeatsSignal(result.err), contextError(s.stopping)
		result.loss = s.releaseAll(ctx, result.hasRun, completesJob)
		var failure *Error
		switch {
		case result.loss != nil && repeatsSignal:
			result.err = nil
		case repeatsSignal && errors.As(result.err, &failure) && failure.isHang():
			result.err = stop // The work has returned in time after its grace, so nothing is lost.
		}
		abandoned.wait(ctx, time.Time{})
	}()

	for _, name := range names {
		if abandoned, result.err = s.acquire(s.stopping, name); result.err != nil {
			return result
		}
	}
	for _, lease := range s.leases {
		if result.err = lease.err(); result.err != nil {
			return result
		}
	}
	result.hasRun = true
	if result.err = s.run(work); result.err == nil && spec.job.Occurrence != "" {
		// Work that was asked to stop may have returned before it was complete.
		if _, ending := s.leases[0].validity(); ending != nil && !ending.isHang() {
			result.err = ending
		} else {
			result.err = contextError(s.stopping) // The end of a grace is no loss if the work has returned in time.
		}
		completesJob = result.err == nil
	}
	return result
}

// releaseAll signals the work, ends the leases together, and returns the first loss. If the leases were used, it
// applies the loss policy, and waits up to the timeout of a request for the releases of those that are still valid.
// For the success of a job, it waits while the lease is valid (rule 31).
func (s *supervisor) releaseAll(ctx context.Context, wereUsed, completesJob bool) (loss *Error) {
	c, patience := s.client, s.client.config.RequestTimeout
	var successTimeout time.Duration
	for _, lease := range s.leases {
		patience = min(patience, lease.ValidFor())
		successTimeout = min(maxSuccessTimeout, lease.ValidFor())
		loss = cmp.Or(loss, lease.end("released", false))
	}
	// This reaches the goroutines that the work has left behind.
	s.interrupt(nil)
	completesJob = completesJob && loss == nil
	var report workReport
	if completesJob {
		report = workReport{completesJob: true, minTimeout: successTimeout}
	} else if wereUsed {
		report.failureReason = s.failureReason(loss)
	}
	var deadline time.Time
	if wereUsed {
		if s.spec.Capacity != Unlimited {
			deadline = time.Now().Add(max(patience, report.minTimeout))
		}
		s.applyImmediatePolicy(loss)
		defer func() { s.applyImmediatePolicy(loss) }() // A release can reveal a loss.
	}
	releases := make([]*cleanup, len(s.leases))
	for i, lease := range s.leases {
		lease.transferInFlight.Wait()
		releases[i] = c.release(lease.claim, lease.cluster, lease.ttl, report)
	}
	for i, lease := range s.leases {
		release := releases[i]
		if completesJob {
			c.awaitSuccess(ctx, lease.Name(), release, deadline)
			continue
		}
		hadEnded := release.wait(ctx, deadline) && release.isAnswered && release.reason != ""
		if hadEnded && loss == nil && endReason(lease.err()) == "released" {
			// Only the release has revealed this loss. If the lease has expired during a slow release, the work was safe.
			hasExpired := release.reason == "expired" || release.reason == "claim_unknown"
			if !hasExpired || release.endedAt < lease.deadline() {
				loss = lostError(lease.Name(), release.reason)
				lease.logLoss(loss)
			}
		}
	}
	return loss
}
