package leasehold

import (
	"bytes"
	"cmp"
	"context"
	"sync"
	"time"
)

// A Registration is the membership of this client in a service. It is safe for concurrent use.
type Registration struct {
	// turn orders the updates, so that the last one has the latest value.
	turn semaphore
	// retry asks the background goroutine to publish the value.
	retry chan struct{}

	mu    sync.Mutex
	value []byte
	// lease is nil while the member is not registered.
	lease *tenure
}

// Register makes this client a member of a service while work runs, and returns the error of work. Others find
// options.Value with [Client.Members] or [Client.Observe].
//
// Work starts at once, and continues through outages. The client registers in the background, and again after each
// loss. Only if the first registration fails in a way that no retry can change, work is cancelled, and Register
// returns that error. When work has returned, Register waits at most 1 s for the cluster.
func (c *Client) Register(ctx context.Context, service string, options RegisterOptions, work func(context.Context, *Registration) error) (err error) {
	lockDelay := cmp.Or(options.ReplacementTimeout, defaultReplacementTimeout)
	claim, err := Options{TTL: options.TTL, Capacity: Unlimited, Value: options.Value, LockDelay: lockDelay}.withDefaults(service)
	if err = cmp.Or(checkUnit("ReplacementTimeout", lockDelay, ErrUsage), err); err != nil {
		return err
	}
	ctx, end, err := c.begin(ctx, returnTimeout)
	if err != nil {
		return err
	}
	defer end()

	registration := &Registration{turn: make(semaphore, 1), retry: make(chan struct{}, 1), value: claim.Value}
	workCtx, cancelWork := context.WithCancelCause(ctx)
	memberCtx, leave := untilDone(context.WithoutCancel(ctx), c.drained)
	refusal := make(chan error, 1)
	go func() {
		err := c.stayRegistered(memberCtx, service, claim, registration)
		cancelWork(err)
		refusal <- err
	}()
	defer func() {
		cancelWork(nil)
		leave()
		if refused := <-refusal; refused != nil {
			err = refused
		}
	}()
	return work(workCtx, registration)
}

// stayRegistered returns nil when ctx ends, or the error of a first registration that cannot succeed.
func (c *Client) stayRegistered(ctx context.Context, service string, options Options, r *Registration) error {
	wasRegistered, log := false, standbyLog{}
	for failures := 1; ; failures++ {
		options.Value, _ = r.state()
		spec := &claimSpec{Options: options}
		var nextAcquireAt time.Time
		spec.onPostponed = func(until time.Time) { nextAcquireAt = until }
		result := c.runTenure(ctx, []string{service}, spec, func(ctx context.Context, leases []*tenure) error {
			wasRegistered, failures = true, 1
			log.recordSuccess()
			r.keepPublished(ctx, leases[0], options.Value)
			return nil
		})
		if ctx.Err() != nil {
			return nil
		}
		if result.err != nil {
			if !wasRegistered && classOf(result.err).endsStandby(false) {
				return result.err
			}
			log.warn(c.log, "cannot register", service, result.err)
		}
		if sleep(ctx, max(backoff(failures, minPause, maxPause), time.Until(nextAcquireAt))) != nil {
			return nil
		}
	}
}

// keepPublished repeats the updates that have failed, or were made during the acquire, until ctx ends.
func (r *Registration) keepPublished(ctx context.Context, lease *tenure, registered []byte) {
	r.setLease(lease)
	defer r.setLease(nil)
	if value, _ := r.state(); !bytes.Equal(value, registered) {
		notify(r.retry)
	}
	for failures := 0; ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-r.retry:
			if r.publish(ctx) == nil {
				failures = 0
			} else {
				failures++
				_ = sleep(ctx, backoff(failures, minPause, maxPause))
			}
		}
	}
}

// Update changes the value of the member, which has at most 4 KiB. While the member is not registered, Update returns
// nil at once, and the next registration has the value. After any error but [ErrTooLarge], the client goes on
// trying in the background.
func (r *Registration) Update(ctx context.Context, value []byte) error {
	if err := checkValue(value); err != nil {
		return err
	}
	r.mu.Lock()
	r.value = bytes.Clone(value)
	r.mu.Unlock()
	return r.publish(ctx)
}

// IsRegistered reports whether the member is registered now. It sends no request.
func (r *Registration) IsRegistered() bool {
	_, lease := r.state()
	return lease != nil && lease.err() == nil
}

func (r *Registration) publish(ctx context.Context) error {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		notify(r.retry)
		return contextError(ctx)
	}
	value, lease := r.state()
	if lease == nil {
		return nil
	}
	err := lease.Update(ctx, value)
	if err != nil {
		notify(r.retry)
	}
	if lease.err() != nil {
		return nil
	}
	return err
}

func (r *Registration) state() ([]byte, *tenure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.value, r.lease
}

func (r *Registration) setLease(lease *tenure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lease = lease
}
