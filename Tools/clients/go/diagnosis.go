package leasehold

import (
	"fmt"
	"slices"
	"time"
)

// A FailedAttempt explains why a lease was not renewed.
type FailedAttempt struct {
	// Cause is "unreachable", "no_leader", or "unconfirmed" if a node has answered with another error.
	Cause string
	// Node is the URL of the endpoint.
	Node string
	// Error says what went wrong there, for people.
	Error string

	rank rank
	pool int
}

var causeSummaries = map[string]string{
	"unreachable": "no node answered",
	"unconfirmed": "the cluster was reachable, but confirmed nothing",
	"no_leader":   "the cluster had no leader",
}

func (e *endpoint) failedAttempt(failure *Error) *FailedAttempt {
	cause := "unconfirmed"
	if failure.isLeaderless() {
		cause = "no_leader"
	} else if failure.Code == ErrUnreachable {
		cause = "unreachable"
	}
	return &FailedAttempt{cause, e.url.String(), failure.Message, failure.rank, e.pool}
}

// A diagnosis collects what has happened since the last renewal of a lease.
type diagnosis struct {
	// activeAt is when the renewal was due, and then when an attempt last failed.
	activeAt   instant
	longestGap time.Duration
	// attempts has the newest failure of each endpoint. The newest of all is first.
	attempts []*FailedAttempt
}

// record notes a failure, with its attempt or nil.
func (d *diagnosis) record(attempt *FailedAttempt, now instant) {
	d.longestGap, d.activeAt = max(d.longestGap, now-d.activeAt), now
	if attempt != nil {
		others := slices.DeleteFunc(d.attempts, func(other *FailedAttempt) bool {
			return other.Node == attempt.Node && other.pool == attempt.pool
		})
		d.attempts = slices.Insert(others, 0, attempt)
	}
}

// expiration returns the error of a lease whose time has passed. A running client makes an attempt in each fifth of
// the TTL, so a gap of half of it is a pause.
func (d *diagnosis) expiration(name string, ttl time.Duration, now instant) *Error {
	if max(d.longestGap, now-d.activeAt) >= ttl/2 {
		return lostError(name, "process_paused")
	}
	err := lostError(name, "expired_locally")
	if len(d.attempts) > 0 {
		best := slices.MaxFunc(d.attempts, func(a, b *FailedAttempt) int { return int(a.rank - b.rank) })
		err.LastAttempt = best
		err.Message += fmt.Sprintf(": %s (last attempt at %s: %s)", causeSummaries[best.Cause], best.Node, best.Error)
	}
	return err
}
