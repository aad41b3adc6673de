package leasehold

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// A tenure is a Lease that the cluster has granted.
type tenure struct {
	client      *Client
	claim       claimJSON
	cluster     string
	token       uint64
	ttl         time.Duration
	isExclusive bool
	renewal     *renewal
	supervisor  *supervisor
	// held ends with the tenure. usable ends earlier if the grace ends or the work is overdue.
	held, usable             context.Context
	cancelHeld, cancelUsable context.CancelCauseFunc
	lost                     chan struct{}
	// Writes take turns, so that their request numbers are in order. A save also names the version before it.
	saveTurn, updateTurn semaphore
	// updateIDs is the instance of the last update, or nil. The cluster orders updates only within one instance.
	updateIDs *requestIDs
	// transferInFlight keeps the release from overtaking a transfer.
	transferInFlight sync.WaitGroup

	mu         sync.Mutex
	validUntil instant
	diagnosis  diagnosis
	// ending is set once, when the client no longer holds the lease: at a loss, or when the work has returned.
	ending *Error
	// loss is the first loss that the work has seen. Overdue work sees one before the ending, so its lease is renewed.
	loss *Error
	// postponed is set by a revocation with a grace. The work can use the lease until that loss.
	postponed *postponedLoss
	// isTransferPlanned lasts during the read before a transfer. If the work returns meanwhile, the transfer still follows.
	isTransferPlanned bool
	// givenUpFor is the reason for which the renewals have ended before the loss, or "".
	givenUpFor string
	// interruption is set at the end of a grace. The work can no longer use the lease, which is still held and renewed.
	interruption *Error
	// hasUsedFinalSave is set by the one save that may begin while the lease is held but unusable.
	hasUsedFinalSave bool
	record           Record
}

func (l *tenure) Name() string          { return l.claim.Name }
func (l *tenure) Token() uint64         { return l.token }
func (l *tenure) Occurrence() string    { return l.supervisor.spec.job.Occurrence }
func (l *tenure) Lost() <-chan struct{} { return l.lost }

func (l *tenure) Stopping() <-chan struct{} {
	if l.supervisor.spec.Grace == 0 {
		return l.supervisor.workCtx.Done() // With one channel, the work never sees only one of the two signals.
	}
	return l.supervisor.stopping.Done()
}

func (l *tenure) Check() error {
	err := l.err()
	if err == nil {
		l.supervisor.recordProgress()
	}
	return err
}

// err is like Check, but does not count as progress.
func (l *tenure) err() error {
	if _, err := l.validity(); err != nil {
		return err
	}
	return nil
}

func (l *tenure) ValidFor() time.Duration {
	remaining, _ := l.validity()
	return remaining
}

func (l *tenure) Update(ctx context.Context, value []byte) error {
	if err := checkValue(value); err != nil {
		return err
	}
	r := &request{message: post("update", struct {
		claimJSON
		Value []byte `json:"value_base64,omitempty"`
	}{l.claim, value}), parse: decodeInto(new(claimJSON), func(c *claimJSON) bool { return *c == l.claim })}
	return l.inTurn(ctx, l.usable, l.updateTurn, func(ctx context.Context) error {
		r.ids = l.updateIDs
		err := l.change(ctx, r)
		l.updateIDs = r.ids
		return err
	})
}

func (l *tenure) Transfer(claim ClaimID) error {
	if err := l.planTransfer(); err != nil {
		return err
	}
	defer l.transferInFlight.Done()
	// The interruption of the work cannot be undone, so a read comes first: the holder of a paused lease keeps it.
	lease := l.client.peek(l.client.running, l.Name())
	if err := l.beginTransfer(pausedError(lease.toInfo().Pauses)); err != nil {
		return err
	}
	err := l.sendChange(l.client.running, &request{message: post("transfer", struct {
		claimJSON
		To ClaimID `json:"to"`
	}{l.claim, claim}), parse: decodeInto(new(claimJSON), func(c *claimJSON) bool { return c.Name == l.Name() })})
	if loss := reportedLoss(l.Name(), err); loss != nil {
		return loss
	}
	return err
}

func (l *tenure) planTransfer() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, err := l.validityLocked(); err != nil {
		return err
	}
	if l.isTransferPlanned {
		return lostError(l.Name(), "transferred")
	}
	l.isTransferPlanned = true
	l.transferInFlight.Add(1)
	return nil
}

// beginTransfer ends the tenure, unless it has been lost meanwhile or there is a refusal.
func (l *tenure) beginTransfer(refusal *Error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isTransferPlanned = false
	if _, err := l.validityLocked(); err != nil && err.Reason != "transferred" {
		return err
	}
	if refusal != nil {
		return refusal
	}
	l.endLocked(lostError(l.Name(), "transferred"), false)
	l.supervisor.interrupt(l.ending)
	return nil
}

// inTurn calls f after the earlier users of turn, with a context that also ends with period, which is l.usable or
// l.held. After that period, it replaces any error of f with the loss, so that the error does not depend on timing.
func (l *tenure) inTurn(ctx, period context.Context, turn semaphore, f func(context.Context) error) error {
	ctx, cancel := untilDone(ctx, period)
	defer cancel()
	loss := func() error {
		// Reading the error can end the period, so it comes first.
		if err := l.err(); period.Err() != nil {
			return err
		}
		return nil
	}
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
	}
	if err := cmp.Or(loss(), contextError(ctx)); err != nil {
		return err
	}
	if err := f(ctx); err != nil {
		return cmp.Or(loss(), err)
	}
	return nil
}

// change sends a request under the claim. If the cluster reports that the claim has ended, the lease is lost.
func (l *tenure) change(ctx context.Context, r *request) error {
	err := l.sendChange(ctx, r)
	if loss := reportedLoss(l.Name(), err); loss != nil {
		l.lose(loss)
	}
	return err
}

func (l *tenure) sendChange(ctx context.Context, r *request) error {
	r.isChange, r.onlyCluster, r.slots, r.silence = true, l.cluster, l.client.requestSlots, silenceFor(l.ttl)
	r.allowsEarlyAttempt = true
	return l.client.send(ctx, r)
}

// validity returns the remaining time, or why the work can no longer use the lease. It signals a loss that it finds.
func (l *tenure) validity() (time.Duration, *Error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.validityLocked()
}

func (l *tenure) validityLocked() (time.Duration, *Error) {
	now := l.client.now()
	l.expireLocked(now)
	if err := cmp.Or(l.loss, l.ending, l.interruption); err != nil {
		return 0, err
	}
	return l.deadlineLocked() - now, nil
}

// isHeld reports whether the client still holds the lease, even if the work can no longer use it.
func (l *tenure) isHeld() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireLocked(l.client.now())
	return l.ending == nil
}

// interrupt shows the work a loss at the end of its grace. The loss counts only if the work does not return in time.
func (l *tenure) interrupt() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, err := l.validityLocked(); err != nil {
		return
	}
	l.interruption = lostError(l.Name(), reasonHung)
	close(l.lost)
	l.supervisor.interrupt(l.interruption)
	l.cancelUsable(l.interruption)
}

// markOverdue shows a loss to work that has not returned in time. The renewals continue, because the next holder must
// not start beside that work (rule 29). It returns the first loss, or nil.
func (l *tenure) markOverdue() *Error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireLocked(l.client.now())
	if hang := lostError(l.Name(), reasonHung); l.givenUpFor != "" {
		l.endLocked(hang, true)
	} else if l.ending == nil {
		l.showLossLocked(hang)
	}
	return l.loss
}

// giveUp ends the renewals without a loss. The loss follows when the work is overdue, or when the validity ends.
func (l *tenure) giveUp(reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.givenUpFor = reason
	l.client.renewer.stopRenewing(l.renewal)
}

// deadline returns when the lease is lost, or would have been, without another renewal.
func (l *tenure) deadline() instant {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.deadlineLocked()
}

// end ends the tenure, unless it has ended before. It returns the first loss, or nil.
func (l *tenure) end(reason string, isLoss bool) *Error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireLocked(l.client.now())
	switch {
	case !isLoss && l.isTransferPlanned:
		l.endLocked(lostError(l.claim.Name, "transferred"), false)
	case !isLoss && l.postponed != nil:
		l.endLocked(l.postponed.loss, true)
	default:
		l.endLocked(lostError(l.claim.Name, reason), isLoss)
	}
	return l.loss
}

// lose ends the tenure with a loss that the cluster has reported, unless it has ended before.
func (l *tenure) lose(loss *Error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireLocked(l.client.now())
	l.endLocked(loss, true)
}

func (l *tenure) expireLocked(now instant) {
	switch {
	case now < l.deadlineLocked() || l.ending != nil:
	case l.postponed != nil:
		l.endLocked(l.postponed.loss, true)
	case l.givenUpFor != "":
		l.endLocked(lostError(l.claim.Name, l.givenUpFor), true)
	default:
		l.endLocked(l.diagnosis.expiration(l.claim.Name, l.ttl, now), true)
	}
}

// endLocked runs no code of the user: package context calls functions on other goroutines, and so does the log.
func (l *tenure) endLocked(ending *Error, isLoss bool) {
	if l.ending != nil {
		return
	}
	l.ending = ending
	if isLoss {
		l.showLossLocked(ending)
		l.logLoss(ending)
	}
	l.cancelHeld(ending)
	l.client.renewer.remove(l.renewal)
	l.client.renewer.leaseCount.Add(-1)
}

// showLossLocked makes the lease unusable, and signals the work. Only the first loss does that.
func (l *tenure) showLossLocked(loss *Error) {
	if l.loss != nil {
		return
	}
	l.loss = loss
	if l.interruption == nil {
		close(l.lost)
	}
	l.supervisor.handleLoss(loss)
	l.cancelUsable(loss)
}

func (l *tenure) logLoss(loss *Error) {
	if loss.Reason == reasonStopped {
		return // Close has already warned of it.
	}
	l.client.log.warn("lost a lease", "name", l.claim.Name, "token", l.token, "reason", loss.Reason, "error", loss)
}

// startRenewing keeps the lease alive until it ends.
func (l *tenure) startRenewing() {
	l.renewal = &renewal{
		claim: l.claim, cluster: l.cluster, ttl: l.ttl, index: -1,
		handle: l.handleRenewal, expire: func() { l.validity() }, onFailure: l.recordFailure,
	}
	l.diagnosis.activeAt = nextRenewal(l.validUntil, l.client.now(), l.ttl)
	l.client.renewer.leaseCount.Add(1)
	l.client.renewer.schedule(l.renewal, l.diagnosis.activeAt, l.validUntil)
}

func (l *tenure) renewNow() { l.client.renewer.schedule(l.renewal, l.client.now(), l.deadline()) }

func (l *tenure) recordFailure(attempt *FailedAttempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.diagnosis.record(attempt, l.client.now())
}

// handleRenewal applies the result of a renewal, and schedules the next one.
func (l *tenure) handleRenewal(status claimStatus) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.client.now()
	l.expireLocked(now)
	switch loss := reportedLoss(l.Name(), status.err); {
	case l.ending != nil: // A late response does not revive the lease.
	case loss != nil:
		if !l.postponeLocked(loss, status, now) {
			l.endLocked(loss, true)
		}
	case codeOf(status.err) == ErrDenied:
		l.endLocked(lostError(l.Name(), "unauthorized"), true)
	case status.token != 0:
		l.extendLocked(status.validUntil, now)
	default:
		l.diagnosis.record(nil, now)
		l.client.renewer.schedule(l.renewal, now+backoff(1, silenceFor(l.ttl), maxSilence), l.deadlineLocked())
	}
}

// extendLocked records a renewal, and schedules the next one. The validity is at most one TTL, whatever a node reports.
func (l *tenure) extendLocked(validUntil, now instant) {
	l.validUntil = max(l.validUntil, min(validUntil, now+l.ttl))
	dueAt := nextRenewal(l.validUntil, now, l.ttl)
	l.diagnosis = diagnosis{activeAt: dueAt}
	l.client.renewer.schedule(l.renewal, dueAt, l.deadlineLocked())
}

// nextRenewal returns the time at which two thirds of the TTL are left. It is never at once, whatever a node reports.
func nextRenewal(validUntil, now instant, ttl time.Duration) instant {
	return max(validUntil-ttl*2/3, now+ttl/20)
}
