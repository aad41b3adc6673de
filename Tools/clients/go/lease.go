package leasehold

import (
	"context"
	"sync"
	"time"
)

// A Lease is one tenure of a lease, from its grant until its work returns or it is lost. It is safe for concurrent
// use.
type Lease struct {
	client      *Client
	claim       claimJSON
	cluster     string
	token       uint64
	ttl         time.Duration
	isExclusive bool
	renewal     *renewal
	// signal cancels the work.
	signal context.CancelCauseFunc
	lost   chan struct{}
	// turn orders the saves, because each names the version before it.
	turn semaphore

	mu         sync.Mutex
	validUntil instant
	diagnosis  diagnosis
	// ending is set once, at the loss or when the work has returned.
	ending *Error
	isLost bool
	record Record
}

// Name returns the name of the lease.
func (l *Lease) Name() string { return l.claim.Name }

// Token returns the fencing token. Each grant has a higher one than all grants before it. Pass it to the resource
// that the lease protects, which refuses tokens below the highest that it has seen.
func (l *Lease) Token() uint64 { return l.token }

// Check returns nil while the lease is held, and afterwards an [Error] with the code [ErrLost]. It reads the clock
// and sends no request, so it is cheap, and notices at once that the process was paused.
//
// A cancellation does not end the lease: it is held until the work returns.
func (l *Lease) Check() error {
	if _, err := l.validity(); err != nil {
		return err
	}
	return nil
}

// ValidFor returns how long the lease stays valid without another renewal, or 0 if it has ended.
func (l *Lease) ValidFor() time.Duration {
	remaining, _ := l.validity()
	return remaining
}

// Lost returns a channel that is closed at a loss. Work needs it only if it goes on after its context was cancelled
// for another reason.
func (l *Lease) Lost() <-chan struct{} { return l.lost }

// Update changes the value of the lease, which has at most 4 KiB. It fails with [ErrLost] if the lease has ended.
func (l *Lease) Update(ctx context.Context, value []byte) error {
	if err := checkValue(value); err != nil {
		return err
	}
	return l.change(ctx, &request{message: post("update", struct {
		claimJSON
		Value []byte `json:"value_base64,omitempty"`
	}{l.claim, value}), parse: decodeInto(new(claimJSON), func(c *claimJSON) bool { return *c == l.claim })})
}

// change sends a request under the claim. If the cluster reports that the claim has ended, the lease is lost.
func (l *Lease) change(ctx context.Context, r *request) error {
	if err := l.Check(); err != nil {
		return err
	}
	r.isChange, r.onlyCluster, r.slots, r.silence = true, l.cluster, l.client.requestSlots, silenceFor(l.ttl)
	err := l.client.send(ctx, r)
	if reason := endReason(err); reason != "" {
		l.end(reason, true)
		return l.Check()
	}
	return err
}

// validity returns the remaining time, or why the lease has ended. It signals a loss that it finds.
func (l *Lease) validity() (time.Duration, *Error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.client.now()
	if l.expireLocked(now); l.ending != nil {
		return 0, l.ending
	}
	return l.validUntil - now, nil
}

// extend records a renewal, unless it comes too late. It returns the end of the validity, which is at most one TTL
// away, whatever a node reports.
func (l *Lease) extend(validUntil instant) instant {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.client.now()
	if l.expireLocked(now); l.ending == nil {
		l.validUntil = max(l.validUntil, min(validUntil, now+l.ttl))
		if validUntil != 0 {
			l.diagnosis = diagnosis{activeAt: nextRenewal(l.validUntil, now, l.ttl)}
		}
	}
	return l.validUntil
}

// end ends the tenure, unless it has ended before. It returns the loss, if the first ending was one.
func (l *Lease) end(reason string, isLoss bool) *Error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireLocked(l.client.now())
	if l.endLocked(lostError(l.claim.Name, reason), isLoss); l.isLost {
		return l.ending
	}
	return nil
}

func (l *Lease) expireLocked(now instant) {
	if now >= l.validUntil && l.ending == nil {
		l.endLocked(l.diagnosis.expiration(l.claim.Name, l.ttl, now), true)
	}
}

// endLocked runs no code of the user: package context calls functions on other goroutines, and so does the log.
func (l *Lease) endLocked(ending *Error, isLoss bool) {
	if l.ending != nil {
		return
	}
	l.ending, l.isLost = ending, isLoss
	if isLoss {
		l.signal(l.ending)
		close(l.lost)
		l.client.log.warn("lost a lease", "name", l.claim.Name, "token", l.token, "reason", ending.Reason, "error", ending)
	}
	l.client.renewer.remove(l.renewal)
	l.client.renewer.leaseCount.Add(-1)
}

// startRenewing keeps the lease alive until it ends.
func (l *Lease) startRenewing() {
	l.renewal = &renewal{
		claim: l.claim, cluster: l.cluster, ttl: l.ttl, index: -1,
		handle: l.handleRenewal, expire: func() { l.validity() }, onFailure: l.recordFailure,
	}
	l.diagnosis.activeAt = nextRenewal(l.validUntil, l.client.now(), l.ttl)
	l.client.renewer.leaseCount.Add(1)
	l.client.renewer.schedule(l.renewal, l.diagnosis.activeAt, l.validUntil)
}

func (l *Lease) recordFailure(attempt *FailedAttempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.diagnosis.record(attempt, l.client.now())
}

// handleRenewal applies the result of a renewal, and schedules the next one.
func (l *Lease) handleRenewal(status claimStatus) {
	if reason := endReason(status.err); reason != "" {
		l.end(reason, true)
		return
	}
	if codeOf(status.err) == ErrDenied {
		l.end("unauthorized", true)
		return
	}
	validUntil, now := l.extend(status.validUntil), l.client.now()
	dueAt := nextRenewal(validUntil, now, l.ttl)
	if status.token == 0 {
		l.recordFailure(nil)
		dueAt = now + backoff(1, silenceFor(l.ttl), maxSilence)
	}
	l.client.renewer.schedule(l.renewal, dueAt, validUntil)
}

// nextRenewal returns the time at which two thirds of the TTL are left. It is never at once, whatever a node reports.
func nextRenewal(validUntil, now instant, ttl time.Duration) instant {
	return max(validUntil-ttl*2/3, now+ttl/20)
}
