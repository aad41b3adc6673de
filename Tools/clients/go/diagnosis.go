package leasehold

import (
	"fmt"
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
}

// A higher rank explains more: if two of three nodes are down, the answer of the third one is the cause.
var causes = map[string]struct {
	rank    int
	summary string
}{
	"unreachable": {0, "no node answered"},
	"unconfirmed": {1, "the cluster was reachable, but confirmed nothing"},
	"no_leader":   {2, "the cluster had no leader"},
}

func (e *endpoint) failedAttempt(failure *Error) *FailedAttempt {
	cause := "unconfirmed"
	if failure.isLeaderless || failure.Code == "not_ready" {
		cause = "no_leader"
	} else if failure.Code == ErrUnreachable {
		cause = "unreachable"
	}
	return &FailedAttempt{cause, e.url.String(), failure.Message}
}

// A diagnosis collects what has happened since the last renewal of a lease.
type diagnosis struct {
	// activeAt is when the renewal was due, and then when an attempt last failed.
	activeAt   instant
	longestGap time.Duration
	attempt    *FailedAttempt
}

// record notes a failure, with its attempt or nil. The answer of a node counts until that node is unreachable too.
func (d *diagnosis) record(attempt *FailedAttempt, now instant) {
	d.longestGap, d.activeAt = max(d.longestGap, now-d.activeAt), now
	last := d.attempt
	if attempt != nil && (last == nil || last.Node == attempt.Node || causes[attempt.Cause].rank >= causes[last.Cause].rank) {
		d.attempt = attempt
	}
}

// expiration returns the error of a lease whose time has passed. A running client makes an attempt in each tenth of
// the TTL, so a gap of a third is a pause.
func (d *diagnosis) expiration(name string, ttl time.Duration, now instant) *Error {
	if max(d.longestGap, now-d.activeAt) >= ttl/3 {
		return lostError(name, "process_paused")
	}
	err := lostError(name, "expired_locally")
	if err.LastAttempt = d.attempt; d.attempt != nil {
		err.Message += fmt.Sprintf(": %s (last attempt at %s: %s)", causes[d.attempt.Cause].summary, d.attempt.Node, d.attempt.Error)
	}
	return err
}
