package leasehold

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// maxAttemptsInFlight limits the attempts of one request that are open together.
const maxAttemptsInFlight = 3

// A process that notices a deadline as late as pauseThreshold was paused (rule 24).
const pauseThreshold = 100 * time.Millisecond

func wasPausedAtDeadline(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return hasDeadline && time.Since(deadline) >= pauseThreshold
}

// The states of an attempt. It leaves the first one only once.
const (
	attemptUnsent int32 = iota
	attemptSent
	attemptWithdrawn
)

// An attempt is one try of a request at one endpoint.
type attempt struct {
	endpoint int
	sentAt   instant
	cancel   context.CancelFunc
	state    atomic.Int32

	// address is the other end of the connection. It can be read with the response.
	address address

	// One of these is set when the attempt arrives on its channel.
	response *response
	failure  *Error
}

// startAttempt sends m. A response arrives on ended only after the delay, unless the deadline is near.
func (c *Client) startAttempt(ctx context.Context, index int, m message, delay time.Duration, ended chan<- *attempt) *attempt {
	end, hasDeadline := ctx.Deadline()
	// The attempt may outlive its request.
	ctx, cancel := context.WithCancel(c.running)
	a := &attempt{endpoint: index, sentAt: c.now(), cancel: cancel}
	// An attempt counts as sent as soon as it has a connection. The transport can still write after a cancellation, so
	// an attempt that was reported as unsent closes the connection first.
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		a.address = address(info.Conn.RemoteAddr().String())
		if !a.state.CompareAndSwap(attemptUnsent, attemptSent) && a.state.Load() == attemptWithdrawn {
			info.Conn.Close()
		}
	}}
	go func() {
		var resp *http.Response
		if resp, a.failure = c.endpoints[index].open(httptrace.WithClientTrace(ctx, trace), m); a.failure == nil {
			a.response, a.failure = c.endpoints[index].read(resp)
			if !hasDeadline || time.Until(end) > 2*delay {
				_ = sleep(ctx, delay)
			}
		}
		if ctx.Err() == nil {
			select {
			case ended <- a:
			case <-ctx.Done():
			}
		}
	}()
	return a
}

func (a *attempt) isSent() bool { return a.state.Load() == attemptSent }

// end stops the attempt, and reports whether a node may have received it.
func (a *attempt) end() (wasSent bool) {
	wasSent = !a.state.CompareAndSwap(attemptUnsent, attemptWithdrawn)
	a.cancel()
	return wasSent
}

// isAwaited reports whether a node may still answer an attempt. Another one would only queue behind it.
func (c *Client) isAwaited(endpoint int, r *request, inFlight []*attempt) bool {
	return slices.ContainsFunc(inFlight, func(a *attempt) bool {
		return a.endpoint == endpoint && r.timeToFinish(a, c.now()) > 0
	})
}

// replacedAttempt returns the attempt that has to end before another one starts at an endpoint, or nil.
func (r *request) replacedAttempt(inFlight []*attempt, endpoint int) *attempt {
	isRenewal := r.patience > 0
	sameEndpoint := slices.IndexFunc(inFlight, func(a *attempt) bool { return a.endpoint == endpoint })
	switch {
	case isRenewal && sameEndpoint >= 0:
		return inFlight[sameEndpoint]
	case len(inFlight) < maxAttemptsInFlight:
		return nil
	case isRenewal:
		return inFlight[0]
	}
	return inFlight[1] // The oldest stays, so that a slow cluster has the whole timeout to answer.
}

// sendAttempts tries the endpoints in turn. A silent node does not end an attempt: the next one starts beside it, and
// the first answer counts.
func (c *Client) sendAttempts(ctx context.Context, r *request) *Error {
	var (
		inFlight []*attempt
		latest   *attempt
		started  int
		silent   int
		began    = c.now()
		count    = len(c.endpoints)
		failures = make(endpointFailures, count)
		// The next attempt at a suspect endpoint needs a new connection.
		isSuspect  = make([]bool, count)
		ended      = make(chan *attempt)
		timer      = time.NewTimer(max(r.patience, r.silence+r.hold))
		earlyTimer <-chan time.Time
	)
	if end, ok := ctx.Deadline(); ok {
		r.deadline = c.now() + time.Until(end)
	}
	first, moveCount := c.cluster.preferredEndpoint()
	if r.firstEndpoint != nil {
		first = *r.firstEndpoint
	}
	if r.allowsEarlyAttempt && !c.hasLoneEndpoint() {
		if silence := c.early.firstSilence(r.silence); silence < r.silence {
			earlyTimer = time.After(silence)
		}
	}
	finish := func(a *attempt, isResolved bool) {
		if a.end() && !isResolved && r.isChange {
			r.isUnresolved = true
		}
		inFlight = slices.DeleteFunc(inFlight, func(other *attempt) bool { return other == a })
	}
	report := func(a *attempt, failure *Error) {
		if r.onFailure != nil {
			r.onFailure(c.endpoints[a.endpoint].failedAttempt(failure))
		}
	}
	fail := func(a *attempt, failure *Error) {
		report(a, failure)
		c.cluster.recordFailure(a.endpoint)
		failures[a.endpoint], r.hasFailedAttempt = failure, true
	}
	start := func(delay time.Duration) {
		index := (first + started) % count
		if replaced := r.replacedAttempt(inFlight, index); replaced != nil {
			finish(replaced, false)
		}
		if isSuspect[index] {
			isSuspect[index] = false
			c.endpoints[index].replaceConnections()
		}
		latest = c.startAttempt(ctx, index, c.nextMessage(r, started == 0), delay, ended)
		inFlight = append(inFlight, latest)
		started++
	}
	scheduleNext := func() {
		if started%count == 0 {
			timer.Reset(backoff(started/count, minSilence, r.silence))
		} else {
			timer.Reset(0)
		}
	}
	defer func() {
		timer.Stop()
		for _, a := range slices.Clone(inFlight) {
			if r.isAnswered && a.isSent() {
				// Closing the connection would cost a slow node another handshake.
				time.AfterFunc(r.timeToFinish(a, c.now()), a.cancel)
				r.isUnresolved = r.isChange
			} else {
				finish(a, false)
			}
		}
	}()

	if ctx.Err() == nil {
		start(0)
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-earlyTimer:
			// So short a silence is no failure of the node.
			if started == 1 && len(inFlight) == 1 && c.early.spend() {
				silent++
				start(earlyAnswerDelay)
				timer.Reset(r.allowedSilence(silent, c.now()))
			}
		case <-timer.C:
			if wasPausedAtDeadline(ctx) {
				continue // The node may have answered, and ctx is about to end.
			}
			if slices.Contains(inFlight, latest) {
				// If this connection is dead, the idle ones may be dead too.
				isSuspect[latest.endpoint] = true
				silent++
				if silent == maxAttemptsInFlight {
					// A NAT gateway may have forgotten all connections. There is no time to try each one.
					for index := range isSuspect {
						isSuspect[index] = true
					}
				}
				failure := c.endpoints[latest.endpoint].silenceError()
				if failures.lacksQuorum(latest.endpoint) {
					failure = failures[latest.endpoint] // The refusal can take longer than the allowed silence.
				}
				if fail(latest, failure); failures.isHopeless() {
					return failures.summary()
				}
			}
			if end, ok := ctx.Deadline(); ok && r.isChange && time.Until(end) < maxSilence && failures.lacksQuorum((first+started)%count) {
				// Skip this node. If the timeout came before its next refusal, the outcome would be unknown.
				latest, started = nil, started+1
				timer.Reset(minSilence)
				continue
			}
			if c.isAwaited((first+started)%count, r, inFlight) {
				latest = nil
				started++
				scheduleNext()
				continue
			}
			start(0)
			timer.Reset(r.allowedSilence(silent, c.now()))
		case a := <-ended:
			if !slices.Contains(inFlight, a) {
				continue
			}
			failure, verdict, isResolved := c.judge(r, a)
			finish(a, isResolved)
			switch verdict {
			case conclusive:
				if r.allowsEarlyAttempt {
					c.early.recordAnswer(c.now() - a.sentAt)
				}
				c.cluster.prefer(a.endpoint, moveCount)
				isForwarded := a.response != nil && a.response.Header.Get("Leasehold-Role") == "follower"
				if isForwarded && !strings.HasPrefix(r.path, "renew") && c.search.recordForwarded(c.now()) {
					go c.findLeader(a.endpoint)
				}
				c.endpoints[a.endpoint].isReported.Store(false)
				r.isAnswered, r.sentAt, r.endpoint = true, a.sentAt, a.endpoint
				return failure
			case refused:
				report(a, failure)
				if r.hasClaimList {
					c.cluster.recordFailure(a.endpoint) // The leases must not depend on one endpoint being right.
				}
				return failure
			}
			fail(a, failure)
			delay := retryAfter(failure, a.response)
			willPause := delay > 0 && r.onOverload != nil && r.onOverload(delay)
			if willPause && !r.isUnresolved && !slices.ContainsFunc(inFlight, (*attempt).isSent) {
				return failure
			}
			// Endpoints that have once led to a node only have an outage.
			if mistake := failures.mistake(c.config.hasDefaultEndpoints); mistake != nil && !c.hasReachedNode.Load() {
				return mistake
			}
			if c.hasLeftCluster(r) {
				return replacedError()
			}
			e := c.endpoints[a.endpoint]
			isLastPool := e.pool == loneEndpointPools-1
			outlastsElection := c.now()-began >= 2*r.silence
			switch {
			case verdict == unusable:
				e.replaceConnections() // The next connection reads the certificates again.
			case a.response == nil:
				e.book.moveOn(e.pool)
			case isLastPool && outlastsElection && (a.response.StatusCode >= 500 || failure.isLeaderless()):
				// A load balancer may have led all pools to one node. One new connection in each round finds another.
				isSuspect[a.endpoint] = true
			}
			if failures.isHopeless() {
				return failures.summary()
			}
			if verdict == unusable && !e.isReported.Swap(true) {
				c.log.warn("cannot use an endpoint", "endpoint", e.url.String(), "error", failure)
			}
			if a == latest {
				scheduleNext()
			}
		}
	}
	if failure := failures.summary(); failure != nil {
		return failure
	}
	if wasPausedAtDeadline(ctx) {
		return c.endpoints[first].pauseError()
	}
	return c.endpoints[first].silenceError()
}

// judge reads the result of an attempt. It is resolved if the client knows whether it has taken effect.
func (c *Client) judge(r *request, a *attempt) (failure *Error, v verdict, isResolved bool) {
	if a.failure != nil {
		// A node that refuses the TLS handshake reads no request, and neither does a wrong port.
		return a.failure, classify(a.failure, 0), a.failure.Code == ErrUnauthenticated || a.failure.rank == rankWrongPort
	}
	resp, endpoint := a.response, c.endpoints[a.endpoint]
	c.hasReachedNode.Store(true)
	c.log.relayWarning(resp.Header.Get("Leasehold-Warning"), c.now())
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusAccepted {
		if failure = parseError(resp); failure == nil {
			return endpoint.damageError(), transient, false
		}
		isResolved = failure.Class != ClassUnknown
	} else if r.path == "cluster" {
		failure = leaderError(resp)
	}
	if id := resp.Header.Get("Leasehold-Cluster"); id != "" {
		logTime, err := strconv.ParseUint(resp.Header.Get("Leasehold-Log-Time"), 10, 64)
		if err != nil || !isClusterID(id) {
			return endpoint.damageError(), transient, false
		}
		r.report = clusterReport{endpoint: a.endpoint, id: id, logTime: logTime, hasLeader: true}
		r.report.origin = origin{a.address, endpoint.book.all()}
		if failure != nil {
			isOutage := failure.Code == ErrUnreachable || failure.Code == ErrOutcomeUnknown || failure.isLeaderless()
			r.report.hasLeader, r.report.predecessor = !isOutage && leaderError(resp) == nil, failure.predecessor
		} else if r.path == "cluster" {
			r.report.predecessor = predecessorOf(resp)
		}
		isUndecided := r.adoptsNoCluster && c.cluster.current() == ""
		if !isUndecided && !c.cluster.recordReport(r.report, c.now()) {
			c.startSearch()
			failure = newError(ErrWrongCluster, "%s belongs to another cluster; check the endpoints", endpoint.url)
			return failure, unusable, isResolved
		}
		if r.cluster == "" {
			r.cluster = c.cluster.current()
		}
	}
	switch {
	case failure == nil && r.parse != nil && r.parse(resp) != nil:
		return endpoint.damageError(), transient, false
	case failure == nil:
		return nil, conclusive, true
	case failure.Code == ErrUnreachable || failure.Code == ErrOutcomeUnknown:
		// The message of the node advises callers that retry by hand.
		failure = unreachableError(rankNoLeader, "%s has no answer from a leader; run leasehold status", endpoint.url)
	case failure.Code == ErrTLSRequired && c.config.CredentialFile == "":
		// The node does not know the settings of the library. Its advice to revoke an exposed credential must stay.
		failure = endpoint.tlsRequiredError("%s accepts only TLS")
	case failure.Class == ClassUnknown:
		failure = unreachableError(rankNodeError, "%s fails with %s: %s", endpoint.url, failure.Code, failure.Message)
	}
	if v = classify(failure, resp.StatusCode); v == conclusive && r.hasClaimList {
		v = refused // The results of claims are in the list, so this error concerns the endpoint.
	}
	return failure, v, isResolved
}

// startSearch asks the endpoints for their cluster until the client's own shows a leader, even without a caller.
func (c *Client) startSearch() {
	if c.isSearching.Swap(true) {
		return
	}
	go func() {
		defer c.isSearching.Store(false)
		for end := c.now() + 2*replacementDelay; sleep(c.running, time.Second) == nil && c.now() < end && c.cluster.isInDoubt(); {
			// The TTL limits the backoff, so that silent endpoints do not keep the search from the others.
			probe := clusterRequest()
			probe.timeout, probe.ttl = replacementDelay/2, replacementDelay
			c.send(c.running, probe)
		}
	}()
}

// hasLeftCluster moves to a replacement of the cluster if that is due, and reports whether r was made for the old one.
func (c *Client) hasLeftCluster(r *request) bool {
	if c.renewer.leaseCount.Load() == 0 && c.cluster.moveIfReplaced(c.now()) {
		c.log.warn("another cluster has replaced the old one", "cluster", c.cluster.current())
	}
	return r.cluster != "" && r.cluster != c.cluster.current()
}
