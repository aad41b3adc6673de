package leasehold

import (
	"context"
	"time"
)

const (
	reasonRevoked = "revoked"
	// validityMargin is the fixed part of the allowance for clock drift.
	validityMargin = 10 * time.Millisecond
)

// A postponedLoss is a revocation whose added time has begun (rule 3).
type postponedLoss struct {
	loss *Error
	at   instant
}

// allowForDrift converts a time on the clock of the cluster to one that certainly passes earlier on the client's clock.
func allowForDrift(d time.Duration) time.Duration { return d/101*99 - validityMargin }

// minAddedTime tells a revocation with a grace from one without. The latter also seems to add time: the allowance for
// drift, which is up to 2 % of the TTL.
func minAddedTime(ttl time.Duration) time.Duration { return time.Second + ttl/50 }

// postponeLocked reports whether the lease outlasts a loss that a renewal has reported. The renewals then continue, and
// each extends the validity by one TTL at most, because a holder that is cut off could not hear of "revoke --now".
func (l *tenure) postponeLocked(loss *Error, status claimStatus, now instant) bool {
	remaining := status.err.(*Error).Remaining
	if loss.Reason != reasonRevoked || remaining == 0 {
		return false
	}
	if l.postponed == nil {
		addedTime := status.sentAt + allowForDrift(remaining) - l.validUntil
		if addedTime < minAddedTime(l.ttl) {
			return false
		}
		l.postponed = &postponedLoss{loss: loss, at: now + addedTime}
		l.supervisor.handleRevocation(loss)
	}
	l.extendLocked(status.sentAt+allowForDrift(min(l.ttl, remaining)), now)
	return true
}

// deadlineLocked returns when the lease is lost without another renewal.
func (l *tenure) deadlineLocked() instant {
	if l.postponed != nil {
		return min(l.validUntil, l.postponed.at)
	}
	return l.validUntil
}

// handleRevocation asks the work to finish, and interrupts it after its grace. This is no shutdown: the lease stays
// usable, and the work does not become overdue.
func (s *supervisor) handleRevocation(loss *Error) {
	s.stop(loss)
	grace := time.AfterFunc(s.spec.Grace, func() { s.cancelWork(loss) })
	context.AfterFunc(s.workCtx, func() { grace.Stop() })
}
