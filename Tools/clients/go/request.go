package leasehold

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// A request is sent until it is answered, or its time has passed.
type request struct {
	message
	// parse reads a successful response. If it fails, the attempt counts as unanswered.
	parse func(*response) error
	// onFailure, if set, gets each attempt that fails or stays silent. It must not block.
	onFailure func(*FailedAttempt)
	// onOverload, if set, gets the time of Retry-After, and reports whether the caller pauses an acquire (rule 6).
	// The request then ends, unless an attempt may take effect.
	onOverload func(time.Duration) bool
	// slots limits the requests of this kind. It is nil if the caller does that.
	slots semaphore
	// timeout defaults to that of the client.
	timeout time.Duration
	// deadline is when the attempts end, because of the timeout or the context. It is set before the first one.
	deadline instant
	// silence is the time without a response after which the next attempt starts. The default is maxSilence.
	silence time.Duration
	// patience is the least time for which a renewal waits for a node, and 0 for other requests (rule 5).
	patience time.Duration
	// hasClaimList says that the response has a result for each claim, so that an error concerns only the endpoint.
	hasClaimList bool
	// allowsEarlyAttempt marks a request for which a caller waits, and which a node answers at once (rule 5).
	allowsEarlyAttempt bool
	// ttl is the shortest TTL of the claims that an attempt renews, or 0. Backoff stays within a tenth of it.
	ttl time.Duration
	// held, if set, is the first attempt, which the node may hold for the time hold. Retries are not held, so that a
	// second silent node is noticed quickly.
	held *message
	hold time.Duration
	// firstEndpoint, if set, gets the first attempt instead of the preferred endpoint.
	firstEndpoint *int
	// onlyCluster is the only cluster in which the request has a meaning, or "".
	onlyCluster string
	// nextRunAt, if set, is when the next run of a job is due. Each attempt states the time that is left (rule 31).
	nextRunAt *instant

	// isChange gives the request an ID, so that it takes effect at most once.
	isChange bool
	// isRepeatable says that a second execution does no harm, so that the request can always get a new ID.
	isRepeatable bool
	// keepsNumber leaves it to the caller to finish the ID, because a cancel may follow.
	keepsNumber bool
	// ids is the instance of the ID. The default is the client's current one.
	ids *requestIDs
	// adoptsNoCluster leaves it to the survey to choose the cluster of a client that has none.
	adoptsNoCluster bool

	// The fields below are set by send.

	number, logTime uint64
	// cluster is where the request was sent, or where it was answered.
	cluster string
	// report comes from the latest response that has named a cluster.
	report clusterReport
	// isUnresolved says that an attempt of a change may have taken effect without the client's knowledge.
	isUnresolved bool
	// isAnswered says that the result holds for all attempts.
	isAnswered bool
	// hasFailedAttempt is false after a timeout if the node was still allowed to be silent.
	hasFailedAttempt bool
	// sentAt and endpoint describe the attempt that was answered.
	sentAt   instant
	endpoint int
}

// send performs a request. Its error is an *Error, or the result of contextError.
func (c *Client) send(ctx context.Context, r *request) error {
	timeout := cmp.Or(r.timeout, c.config.RequestTimeout)
	r.silence = max(minSilence, min(cmp.Or(r.silence, maxSilence), timeout/4))
	r.patience = min(r.patience, max(minSilence, timeout/3))
	if r.path == "acquire" && !c.survey.hasPassed.Load() {
		timeLeft, failure := c.awaitSurvey(ctx, r, timeout)
		if ctx.Err() != nil {
			return contextError(ctx)
		} else if failure != nil {
			return failure
		}
		timeout = timeLeft
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	failure := c.sendInTurn(limited, r)
	if !r.keepsNumber {
		r.finishNumber()
	}
	switch {
	case failure == nil:
		return nil
	case r.isAnswered:
		return failure
	case r.isUnresolved:
		operation, _, _ := strings.Cut(r.path, "?")
		reason := failure.Message
		if ctx.Err() != nil {
			reason = ctx.Err().Error()
		}
		unknown := newError(ErrOutcomeUnknown, "the request %q may have taken effect, or may still do so: %s", operation, reason)
		unknown.lastCode, unknown.contextErr = failure.Code, contextError(ctx)
		return unknown
	case ctx.Err() != nil:
		return contextError(ctx)
	}
	return failure
}

// allowedSilence returns how long the next attempt may be silent, after so many others were.
func (r *request) allowedSilence(silentAttempts int, now instant) time.Duration {
	return max(min(r.patience, (r.deadline-now)/2), nextSilence(r.silence, r.ttl, silentAttempts))
}

// timeToFinish returns for how much longer an attempt may stay open. With a TTL of 15 s, both kinds of request allow 7.5 s.
func (r *request) timeToFinish(a *attempt, now instant) time.Duration {
	if r.patience > 0 {
		return a.sentAt + r.patience*5/2 - now
	}
	// The connection may be dead, so a new one needs a part of the timeout.
	return a.sentAt + min(r.silence*15/2, (r.deadline-a.sentAt)/4*3) - now
}

// finishNumber lets the cluster forget the request, if it has an ID.
func (r *request) finishNumber() {
	if r.number != 0 {
		r.ids.finish(r.number)
	}
}

// sendInTurn waits for a slot, and sends the request. It starts over once if the request has had no effect, and either
// its ID was refused or the client has moved to another cluster.
func (c *Client) sendInTurn(ctx context.Context, r *request) *Error {
	if r.slots != nil {
		select {
		case r.slots <- struct{}{}:
			defer func() { <-r.slots }()
		case <-ctx.Done():
			return newError(ErrUnreachable, "the request was not sent, because the cluster is slow to answer earlier ones")
		}
	}
	for isFirst := true; ; isFirst = false {
		if failure := c.prepare(ctx, r); failure != nil {
			return failure
		}
		failure := c.sendAttempts(ctx, r)
		if failure == nil {
			return nil
		}
		isRefused := r.isChange && (failure.Code == errKeyReused || failure.Code == errRequestExpired)
		if isRefused {
			c.ids.CompareAndSwap(r.ids, newRequestIDs())
		}
		if failure.Code == errKeyReused {
			r.isUnresolved = false // An ID that belongs to other content has never executed this request, and never will.
		}
		hasMoved := failure.Code == ErrWrongCluster && r.cluster != c.cluster.current()
		if !isFirst || r.isUnresolved && !r.isRepeatable || !isRefused && !hasMoved {
			return failure
		}
		r.finishNumber()
		r.ids, r.number, r.isAnswered = nil, 0, false
	}
}

// prepare chooses the cluster of a request, and gives a change its ID.
func (c *Client) prepare(ctx context.Context, r *request) *Error {
	id, logTime, isFresh := c.cluster.newestLogTime(c.now())
	if r.isChange && !isFresh {
		probe := clusterRequest()
		probe.silence, probe.allowsEarlyAttempt = r.silence, r.allowsEarlyAttempt
		if failure := c.sendInTurn(ctx, probe); failure != nil {
			return failure
		}
		id, logTime, _ = c.cluster.newestLogTime(c.now())
	}
	if r.onlyCluster != "" && r.onlyCluster != id {
		return replacedError()
	}
	r.cluster = id
	if r.isChange {
		r.ids = cmp.Or(r.ids, c.ids.Load())
		r.number, r.logTime = r.ids.next(), logTime
	}
	return nil
}

// clusterRequest reads the cluster ID and the log time, which are in the header of each response. A node without a
// leader counts as a failure.
func clusterRequest() *request {
	return &request{message: get("cluster"), parse: func(resp *response) error {
		if resp.Header.Get("Leasehold-Cluster") == "" {
			return errDamaged
		}
		return nil
	}}
}

func replacedError() *Error {
	return newError(ErrWrongCluster, "another cluster has replaced the one that this request was made for")
}

// nextMessage returns the content of an attempt.
func (c *Client) nextMessage(r *request, isFirst bool) message {
	m := r.message
	if isFirst && r.held != nil {
		m = *r.held
	}
	if m.header = m.header.Clone(); m.header == nil {
		m.header = make(http.Header, 8)
	}
	if m.method == http.MethodPost {
		m.header.Set("Content-Type", "application/json")
	}
	if id := cmp.Or(r.cluster, c.cluster.current()); id != "" {
		m.header.Set("Leasehold-Cluster", id)
	}
	if r.nextRunAt != nil {
		m.header.Set("Leasehold-Next-Run", formatDuration(max(0, *r.nextRunAt-c.now())))
	}
	if r.isChange {
		m.header.Set("Leasehold-Request", r.ids.format(r.number))
		m.header.Set("Leasehold-Lowest-Unanswered", strconv.FormatUint(r.ids.lowestUnanswered(r.number), 10))
		m.header.Set("Leasehold-Log-Time", strconv.FormatUint(r.logTime, 10))
	}
	return m
}
