package leasehold

import (
	"context"
	"sync"
	"time"
)

const reasonStopped = "stopped"

// An AcquiredLease is a lease without work. Its owner has to watch for a loss, and to release it.
type AcquiredLease interface {
	Lease
	// Release ends the lease. Stop using the resource first. It fails with [ErrLost] if the lease was lost before, and
	// later calls return the same. If ctx has ended or the client is closed, it still sends the release, and waits at
	// most 1 s. A closed client sends it only until the lease is lost.
	Release(ctx context.Context) error
}

// Acquire is like [Client.WithLease] for a lease that outlives a function. ctx limits only the wait. The lease is
// renewed until its release, or until [Client.Close].
//
// Close does not release the lease, because the client cannot know whether it is still in use. It closes the channel
// Stopping, and logs a warning. The lease stays usable for the rest of its validity, and is then lost with the reason
// "stopped". Without a release, the next holder has to wait for the TTL and the lock-delay.
func (c *Client) Acquire(ctx context.Context, name string, options AcquireOptions) (AcquiredLease, error) {
	spec, err := newClaimSpec(Options{
		TTL: options.TTL, Wait: options.Wait, Capacity: options.Capacity, Value: options.Value, LockDelay: options.LockDelay,
	}, name)
	if err != nil {
		return nil, err
	}
	ctx, endCall, endUse, err := c.beginLeaseUse(ctx, spec)
	if err != nil {
		return nil, err
	}
	end := sync.OnceFunc(func() { endUse(); endCall() })
	s := c.newSupervisor(c.open, spec)
	abandoned, err := s.acquire(ctx, name)
	if err != nil {
		s.interrupt(nil)
		abandoned.wait(ctx, time.Time{})
		end()
		return nil, err
	}
	lease := &acquiredLease{tenure: s.leases[0], releaseTurn: make(semaphore, 1)}
	stop := context.AfterFunc(c.open, func() {
		if lease.handleClose() {
			endCall()
		}
		lease.awaitEnd()
		end()
	})
	lease.endCall = func() { stop(); end() }
	return lease, nil
}

type acquiredLease struct {
	*tenure
	endCall func()

	// releaseTurn is taken during a release, and protects the fields below.
	releaseTurn semaphore
	isReleased  bool
	result      error
}

func (l *acquiredLease) Release(ctx context.Context) error {
	defer l.endCall()
	ctx, cancel := untilDone(ctx, l.client.open)
	defer cancel()
	l.releaseTurn <- struct{}{}
	defer func() { <-l.releaseTurn }()
	if !l.isReleased {
		l.isReleased = true
		if loss := l.supervisor.releaseAll(ctx, true, false); loss != nil {
			l.result = loss
		}
	}
	return l.result
}

// handleClose leaves the lease to its owner for the rest of its validity (rule 32). It reports whether it is still held.
func (l *acquiredLease) handleClose() bool {
	l.releaseTurn <- struct{}{}
	defer func() { <-l.releaseTurn }()
	if !l.isHeld() {
		return false
	}
	l.giveUp(reasonStopped)
	l.client.log.warn("the client was closed, so a lease from Acquire is no longer renewed; call Release when its work "+
		"has ended, or the next holder has to wait for its TTL", "name", l.Name(), "token", l.token)
	l.supervisor.interrupt(context.Cause(l.client.open))
	return true
}

// awaitEnd returns when the lease has ended, and neither its transfer nor its release needs the client any longer.
func (l *acquiredLease) awaitEnd() {
	<-l.held.Done()
	l.transferInFlight.Wait()
	l.releaseTurn <- struct{}{}
	<-l.releaseTurn
}
