package leasehold

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"time"
)

const (
	// The range of limits for the pause after work has failed.
	minWorkPause, maxWorkPause = 200 * time.Millisecond, 30 * time.Second
	// stableRun is how long work must run before its earlier failures are forgotten.
	stableRun = 30 * time.Second
)

// Lead waits until this client holds the lease, and runs work as in [Client.WithLease]. It waits through every outage.
//
// After a loss, Lead waits for work to return, and campaigns again. If work fails, panics or hangs, Lead logs a warning
// and follows options.OnError: by default, it lets a standby go first, and campaigns again after a pause.
//
// Lead returns nil when work returns nil or transfers the lease, when ctx ends, and when the client is closed. It fails
// at an error of [ClassFinal], and at one of [ClassAccess] before the cluster has accepted its first claim.
func (c *Client) Lead(ctx context.Context, name string, options LeadOptions, work func(context.Context, Lease) error) error {
	spec, err := newClaimSpec(Options{
		TTL: options.TTL, Wait: Forever, Capacity: options.Capacity, Value: options.Value, LockDelay: options.LockDelay,
		Grace: options.Grace, ProgressTimeout: options.ProgressTimeout, OnLoss: options.OnLoss,
	}, name)
	if err = cmp.Or(err, options.OnError.check()); err != nil {
		return err
	}
	caller := ctx
	ctx, end, err := c.beginWork(ctx, spec)
	if err != nil {
		return err
	}
	defer end()

	for failures := 0; ; {
		var failure error
		result := c.runTenure(ctx, []string{name}, spec, func(ctx context.Context, leases []*tenure) error {
			began := time.Now()
			failure = leases[0].runLogged(caller, func() error { return work(ctx, leases[0]) })
			if time.Since(began) >= stableRun {
				failures = 0
			}
			return nil
		})
		if result.loss.isHang() && ctx.Err() == nil {
			failure = result.loss
		}
		pause := backoff(1, minPause, maxPause)
		switch {
		case failure != nil && options.OnError == StopOnError:
			return failure
		case failure != nil:
			failures++
			pause = backoff(failures, minWorkPause, maxWorkPause)
		case result.loss == nil && ctx.Err() == nil:
			return result.err
		}
		if sleep(ctx, pause) != nil {
			return nil
		}
	}
}

// runLogged calls the work of a leader or a partition, and logs its error. It returns that error unless the work had
// been asked to stop, because database drivers report a cancellation with errors of their own.
func (l *tenure) runLogged(caller context.Context, work func() error) error {
	err := recovering(work)
	l.supervisor.handleReturn(caller, err)
	isStopping := l.err() != nil || l.supervisor.stopping.Err() != nil
	switch {
	case err == nil || l.supervisor.repeatsSignal(err):
		return nil
	case isStopping:
		l.client.log.warn("the work has failed while it was stopping", "name", l.Name(), "error", err)
		return nil
	}
	l.client.log.warn("the work has failed", "name", l.Name(), "error", err)
	return err
}

// recovering converts a panic to an error. Otherwise one bad message would end each worker that gets it.
func recovering(work func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = panicError{fmt.Errorf("panic: %v\n\n%s", value, debug.Stack())}
		}
	}()
	return work()
}
