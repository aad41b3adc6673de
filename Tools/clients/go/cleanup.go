package leasehold

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// cleanupGrace is how long a shutdown waits for a release or a cancel. The claim expires without it. Close also
	// waits that long after each one that has ended a claim.
	cleanupGrace = time.Second
	// The range of times for which the client retries a release or a cancel in the background.
	minCleanupTimeout, maxCleanupTimeout = 10 * time.Second, time.Minute
	// maxSuccessTimeout limits how far the validity of a lease extends the release that records the success of a job.
	maxSuccessTimeout = 5 * time.Minute
	// slowSuccessDelay is the time after which the client warns that it is still trying to record a success.
	slowSuccessDelay = 5 * time.Second
)

// A cleanup is a release or a cancel that runs in the background.
type cleanup struct {
	// done is closed at its end, and settled at its end or after cleanupGrace.
	done, settled chan struct{}
	// isAnswered says that the claim is gone. Read it after done.
	isAnswered bool
	// hasEndedClaim says that it was this request that ended the claim. Read it after done.
	hasEndedClaim bool
	// reason says why the claim had ended before its release, or is empty. Read it after done.
	reason string
	// endedAt is when the result arrived. Read it after done.
	endedAt instant
}

// startCleanup sends a request, and passes its error to finish.
func (c *Client) startCleanup(r *request, name string, ttl time.Duration, finish func(*cleanup, error)) *cleanup {
	r.isChange, r.isRepeatable, r.slots, r.silence = true, true, c.cleanupSlots, silenceFor(ttl)
	r.allowsEarlyAttempt = true
	r.timeout = max(r.timeout, minCleanupTimeout, 2*min(ttl, maxCleanupTimeout/2))
	u := &cleanup{done: make(chan struct{}), settled: make(chan struct{})}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isFinishedLocked() {
		close(u.done)
		close(u.settled)
		return u
	}
	c.cleanups[u] = struct{}{}
	settle := sync.OnceFunc(func() { close(u.settled) })
	timer := time.AfterFunc(cleanupGrace, settle)
	c.spawn(func() {
		err := c.send(c.running, r)
		u.endedAt = c.now()
		finish(u, err)
		if u.isAnswered = err == nil || endReason(err) != ""; !u.isAnswered {
			c.log.warn("a claim may stay until its TTL has passed", "name", name, "error", err)
		}
		c.forgetCleanup(u)
		close(u.done)
		timer.Stop()
		settle()
	})
	return u
}

func (c *Client) forgetCleanup(u *cleanup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.cleanups, u)
	if u.hasEndedClaim {
		c.cleanupProgressAt = time.Now()
	}
}

// awaitCleanup gives a cleanup its grace, and then waits for it as long as other cleanups end claims (rule 12).
func (c *Client) awaitCleanup(u *cleanup) {
	<-u.settled
	for {
		c.mu.Lock()
		deadline := c.cleanupProgressAt.Add(cleanupGrace)
		c.mu.Unlock()
		if !time.Now().Before(deadline) || u.wait(context.Background(), deadline) {
			return
		}
	}
}

// A workReport is what a release says about the work.
type workReport struct {
	completesJob bool
	// minTimeout is the least time for which the release is tried.
	minTimeout    time.Duration
	failureReason string
}

// release ends a claim that holds or waits.
func (c *Client) release(claim claimJSON, cluster string, ttl time.Duration, report workReport) *cleanup {
	type resultJSON struct {
		claimJSON
		Released bool   `json:"released"`
		Reason   string `json:"reason"`
	}
	var result resultJSON
	r := &request{
		message: post("release", struct {
			claimJSON
			Succeeded bool `json:"succeeded,omitempty"`
		}{claim, report.completesJob}),
		parse:       decodeInto(&result, func(result *resultJSON) bool { return result.claimJSON == claim }),
		onlyCluster: cluster,
		timeout:     report.minTimeout,
	}
	r.header = reasonHeader(report.failureReason)
	return c.startCleanup(r, claim.Name, ttl, func(u *cleanup, err error) {
		u.hasEndedClaim = err == nil && result.Released
		if u.reason = endReason(err); err == nil && !result.Released {
			u.reason = result.Reason
		}
		if r.isUnresolved && (u.reason == "released" || u.reason == "claim_unknown") {
			u.reason = "" // An earlier attempt has released it.
		}
	})
}

// cancelAcquire ends the claim of an acquire whose outcome is unknown, or prevents it if the acquire arrives later.
// The acquire's nonce spares the claim of a copy of this process (rule 33). It is zero if the claim is known.
func (c *Client) cancelAcquire(acquire *request, name string, nonce uint64, ttl time.Duration) *cleanup {
	body := map[string]string{"name": name, "request": acquire.ids.format(acquire.number)}
	if nonce != 0 {
		body["nonce"] = fmt.Sprint(nonce)
	}
	type resultJSON struct {
		Cancelled bool `json:"cancelled"`
	}
	var result resultJSON
	r := &request{
		message:     post("cancel", body),
		parse:       decodeInto(&result, func(*resultJSON) bool { return true }),
		onlyCluster: acquire.cluster,
	}
	return c.startCleanup(r, name, ttl, func(u *cleanup, err error) {
		u.hasEndedClaim = err == nil && result.Cancelled
		// If the number were finished earlier, the cluster could forget the acquire before the cancel arrives.
		acquire.finishNumber()
	})
}

// wait waits until the cleanup has ended, or has used up its grace. While ctx lasts, it goes on waiting until
// deadline. It reports whether the cleanup has ended. A nil cleanup has.
func (u *cleanup) wait(ctx context.Context, deadline time.Time) bool {
	if u == nil {
		return true
	}
	<-u.settled
	select {
	case <-u.done:
		return true
	default:
	}
	select {
	case <-u.done:
		return true
	case <-ctx.Done():
	case <-time.After(time.Until(deadline)):
	}
	return false
}
