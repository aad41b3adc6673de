package leasehold

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	// maxHold is how long a node may hold the renewal of a waiter. A silent node is noticed only afterwards.
	maxHold = 3 * time.Second
	// sharedPollInterval is how often a waiter without a request of its own asks for its grant.
	sharedPollInterval = time.Second
	// maxWaitingTTL is how long a dead waiter can block a lease (rule 9).
	maxWaitingTTL = 15 * time.Second
	// holderReadTimeout limits the read of the holder and the pauses, after a wait or before a transfer.
	holderReadTimeout = time.Second
)

// A claimSpec says what to acquire, and how long to try.
type claimSpec struct {
	Options
	job jobJSON
	// nextRunAt, if set, is when the next run of the job is due.
	nextRunAt *instant
	// waitUntil is when the wait in the queue ends, unless Wait is Forever.
	waitUntil time.Time
	// wasAccepted says that the cluster has accepted an acquire of this call.
	wasAccepted bool
	// worker and partitionCount identify the worker of a partition group.
	worker         uint64
	partitionCount int
	// onPostponed, if set, gets the end of each pause after ErrOverloaded, which can outlast the call.
	onPostponed func(until time.Time)
	// onHang, if set, is called when the work hangs, with the first loss or nil. It must not block.
	onHang func(loss *Error)
}

// newClaimSpec checks the arguments of a call, and starts its wait.
func newClaimSpec(options Options, names ...string) (*claimSpec, error) {
	options, err := options.withDefaults(names...)
	return &claimSpec{Options: options, waitUntil: time.Now().Add(options.Wait)}, err
}

func (s *claimSpec) isWaiting() bool { return s.Wait == Forever || time.Until(s.waitUntil) > 0 }

type acquireJSON struct {
	jobJSON
	Name           string `json:"name"`
	TTL            string `json:"ttl"`
	WaitingTTLMS   int64  `json:"waiting_ttl_ms,omitempty"`
	Holder         string `json:"holder"`
	Wait           string `json:"wait"`
	Block          bool   `json:"block"`
	Nonce          uint64 `json:"nonce,string"`
	Capacity       any    `json:"capacity"`
	Value          []byte `json:"value_base64,omitempty"`
	LockDelay      string `json:"lock_delay,omitempty"`
	Worker         uint64 `json:"worker,string,omitempty"`
	PartitionCount int    `json:"partition_count,omitempty"`
}

func (s *claimSpec) toJSON(name, holder string) acquireJSON {
	body := acquireJSON{
		Name: name, TTL: formatDuration(s.TTL), Holder: holder, Wait: "forever", Capacity: s.Capacity, Value: s.Value,
		Worker: s.worker, PartitionCount: s.partitionCount, jobJSON: s.job, Nonce: randomID(),
	}
	if s.Wait != Forever {
		body.Wait = formatDuration(max(0, time.Until(s.waitUntil)))
	}
	if s.TTL > maxWaitingTTL && body.Wait != formatDuration(0) {
		body.WaitingTTLMS = maxWaitingTTL.Milliseconds()
	}
	if s.LockDelay > 0 {
		body.LockDelay = formatDuration(s.LockDelay)
	}
	switch s.Capacity {
	case Shared:
		body.Capacity = "shared"
	case Unlimited:
		body.Capacity = "unlimited"
	}
	return body
}

// An acquisition takes one claim from its acquire to its grant. It gets a new claim whenever it queues again.
type acquisition struct {
	*claimSpec
	client *Client
	name   string
	// claimID is 0 while there is no claim.
	claimID  ClaimID
	accepted *request // the acquire of the claim
	cluster  string
	mark     tokenMark // as of before the acquire
	// record is set once the claim is granted, and its record is known.
	record    *Record
	isGranted bool
	// hasWaitingTTL says that the claim may live for only maxWaitingTTL, until a renewal finds it holding.
	hasWaitingTTL bool
	// giveUpAt applies unless Wait is Forever.
	giveUpAt time.Time
	// hasWait says that a part of the wait was left at the start.
	hasWait  bool
	failures int
	log      standbyLog
	// overloadRefusals counts the acquires that got ErrOverloaded with Retry-After.
	overloadRefusals int
	// nextAcquireAt is the end of the pause after such a refusal.
	nextAcquireAt time.Time
	// queued is set while the claim is polled. hasPolled says that it has had a connection of its own.
	queued    *queuedClaim
	hasPolled bool
	// cleanup is the latest release or cancel.
	cleanup *cleanup
}

// acquire adds a lease that is being renewed. After an error, it returns the cleanup to wait for, or nil.
func (s *supervisor) acquire(ctx context.Context, name string) (*cleanup, error) {
	c := s.client
	a := &acquisition{claimSpec: s.spec, client: c, name: name, giveUpAt: s.spec.waitUntil, hasWait: s.spec.isWaiting()}
	if !a.hasWait {
		a.giveUpAt = time.Now().Add(c.config.RequestTimeout)
	}
	status, err := a.awaitGrant(ctx)
	if err != nil {
		own := a.claimID
		a.leaveQueue()
		if ctx.Err() == nil && classOf(status.err).isOutage() {
			return nil, err // The cleanup goes on in the background, so that the call ends in time.
		}
		if codeOf(err) == ErrHeld && codeOf(status.err) != ErrHeld {
			err = a.explainWait(ctx, err.(*Error), own)
		}
		return a.cleanup, err
	}
	lease := &tenure{
		client: c, claim: a.claim(), cluster: a.cluster, token: status.token, ttl: a.TTL, isExclusive: a.Capacity == 1,
		supervisor: s, lost: make(chan struct{}), saveTurn: make(semaphore, 1), updateTurn: make(semaphore, 1),
		validUntil: min(status.validUntil, c.now()+a.TTL), record: *a.record,
	}
	a.forgetClaim()
	lease.record.Name = name
	lease.held, lease.cancelHeld = context.WithCancelCause(context.Background())
	lease.usable, lease.cancelUsable = context.WithCancelCause(lease.held)
	lease.startRenewing()
	s.leases = append(s.leases, lease)
	return nil, nil
}

// explainWait returns the error of a wait with the pause or the holder, if they can be read. The own claim may have been
// granted too late.
func (a *acquisition) explainWait(ctx context.Context, err *Error, own ClaimID) *Error {
	lease := a.client.peek(ctx, a.name)
	if paused := pausedError(lease.toInfo().Pauses); paused != nil {
		return paused
	}
	for _, holder := range lease.Holders {
		if holder.Claim != own {
			err.Holder, err.Remaining = holder.Label, milliseconds(holder.RemainingMS)
			err.Message = fmt.Sprintf("%s is still held by %s after %v; try again later, or wait longer", a.name, holder.Label, a.Wait)
			break
		}
	}
	return err
}

func (a *acquisition) claim() claimJSON { return claimJSON{a.name, a.claimID} }

// timeLeft returns the time until the acquisition gives up.
func (a *acquisition) timeLeft() time.Duration {
	if a.Wait == Forever {
		return Forever
	}
	return time.Until(a.giveUpAt)
}

// requestTimeout keeps a short wait short in an outage too.
func (a *acquisition) requestTimeout() time.Duration {
	limit := a.client.config.RequestTimeout
	if !a.hasWait && a.overloadRefusals > 0 {
		return min(limit, max(a.timeLeft(), maxSilence))
	}
	if a.Wait == 0 || a.Wait == Forever {
		return limit
	}
	return min(limit, max(time.Until(a.waitUntil), maxSilence))
}

func (a *acquisition) awaitGrant(ctx context.Context) (claimStatus, error) {
	for {
		var status claimStatus
		isNew, wasGranted := a.claimID == 0, a.isGranted
		if isNew {
			status = a.sendAcquire(ctx)
		} else {
			status = a.poll(ctx)
		}
		if status.token != 0 {
			status.err = a.handleGrant(ctx, status)
		}

		var pause time.Duration
		var timeoutErr error
		switch {
		case ctx.Err() != nil && codeOf(status.err) == ErrOutcomeUnknown:
			return status, status.err
		case ctx.Err() != nil:
			return status, contextError(ctx)
		case status.err != nil:
			if err := a.handleError(status.err); err != nil {
				return status, err
			}
			a.failures++
			if codeOf(status.err) != ErrHeld {
				a.log.warn(a.client.log, "still waiting for a lease", a.name, status.err)
			}
			pause, timeoutErr = max(backoff(a.failures, minPause, maxPause), a.overloadPause()), status.err
			if hasEnded := endReason(status.err) != ""; a.hasWait && (hasEnded || a.claimID != 0 && !a.isGranted) {
				timeoutErr = a.notGrantedError()
			} else if hasEnded {
				timeoutErr = newError(ErrUnreachable, "the claim on %s has ended in an outage", a.name)
			}
		case status.token != 0 && a.canStartWork(status, wasGranted):
			return status, nil
		case status.token != 0:
			// The response was delayed, or the grant is older or has the TTL of a waiter. A renewal gives a whole TTL.
			timeoutErr = newError(ErrUnreachable, "the cluster is too slow for a TTL of %v", a.TTL)
			if wasGranted {
				pause = minSilence
			}
		case callerHolds(ctx, a.cluster, a.name):
			err := newError(ErrDeadlock, "the caller holds %s, and would wait for itself; pass the lease on instead", a.name)
			err.Name = a.name
			return status, err
		default:
			timeoutErr = a.notGrantedError()
		}
		if status.err == nil && !isNew {
			a.failures = 0
			a.log.recordSuccess()
		}
		if err := sleep(ctx, min(pause, a.timeLeft())); err != nil {
			return status, err
		}
		if err := a.awaitCleanup(ctx); err != nil {
			return status, err
		}
		if a.timeLeft() <= 0 {
			return status, timeoutErr
		}
	}
}

// awaitCleanup waits until the previous claim is given up, or the acquisition's time is over. A new claim would queue
// behind that claim, and its requests would add to the load of a slow cluster (rule 6).
func (a *acquisition) awaitCleanup(ctx context.Context) error {
	if a.cleanup == nil {
		return nil
	}
	timer := time.NewTimer(a.timeLeft())
	defer timer.Stop()
	select {
	case <-a.cleanup.done:
	case <-timer.C:
	case <-ctx.Done():
		return contextError(ctx)
	}
	return nil
}

// canStartWork reports whether a grant needs no renewal first. wasGranted says that it was known before the request.
func (a *acquisition) canStartWork(status claimStatus, wasGranted bool) bool {
	remaining := status.validUntil - a.client.now()
	if a.hasWaitingTTL && !wasGranted {
		return remaining > max(a.TTL/2, maxWaitingTTL)
	}
	return remaining >= a.TTL/3
}

// claimTTL returns the TTL that sets the pace of renewals and retries until the work starts.
func (a *acquisition) claimTTL() time.Duration {
	if a.hasWaitingTTL {
		return maxWaitingTTL
	}
	return a.TTL
}

func (a *acquisition) sendAcquire(ctx context.Context) claimStatus {
	var result statusJSON
	c := a.client
	if _, rollback := c.cluster.mark(); rollback != nil {
		// This read finds the restored cluster.
		probe := clusterRequest()
		probe.slots, probe.timeout = c.requestSlots, a.requestTimeout()
		if err := c.send(ctx, probe); err != nil {
			return claimStatus{err: err}
		}
	}
	var rollback *Error
	if a.mark, rollback = c.cluster.mark(); rollback != nil {
		return claimStatus{err: rollback}
	}
	body := a.toJSON(a.name, c.config.Holder)
	a.hasWaitingTTL = body.WaitingTTLMS != 0
	r := &request{
		message:  post("acquire", body),
		parse:    decodeInto(&result, func(s *statusJSON) bool { return s.describes(a.claim()) }),
		slots:    c.requestSlots,
		timeout:  a.requestTimeout(),
		silence:  silenceFor(a.claimTTL()),
		ttl:      a.claimTTL(),
		isChange: true, keepsNumber: true, allowsEarlyAttempt: true,
		onOverload: a.postponeAcquire,
		nextRunAt:  a.nextRunAt,
	}
	err := c.send(ctx, r)
	// A grant that an administrator is ending blocks the lease until it is given up.
	if failure, ok := err.(*Error); ok && (failure.Code == ErrOutcomeUnknown || failure.Class == ClassEnded && failure.Remaining > 0) {
		a.cleanup = c.cancelAcquire(r, a.name, body.Nonce, a.TTL)
	} else {
		r.finishNumber()
	}
	if err != nil {
		return claimStatus{err: err}
	}
	a.claimID, a.cluster, a.accepted, a.wasAccepted = result.Claim, r.cluster, r, true
	return result.toStatus(r.sentAt)
}

// postponeAcquire returns false if the call has no time for the pause, and another node may still accept it (rule 6).
func (a *acquisition) postponeAcquire(delay time.Duration) bool {
	a.overloadRefusals++
	pause := delay + rand.N(delay/4)
	if pause >= a.timeLeft() && a.overloadRefusals < len(a.client.endpoints) {
		return false
	}
	a.nextAcquireAt = time.Now().Add(pause)
	if a.onPostponed != nil {
		a.onPostponed(a.nextAcquireAt)
	}
	return true
}

// overloadPause returns the rest of the pause before the next acquire. The renewals of a claim do not pause.
func (a *acquisition) overloadPause() time.Duration {
	if a.claimID != 0 {
		return 0
	}
	return max(0, time.Until(a.nextAcquireAt))
}

// handleGrant checks the token of a claim that holds its lease, and gets its record.
func (a *acquisition) handleGrant(ctx context.Context, status claimStatus) error {
	if err := a.client.cluster.recordGrant(a.cluster, status.token, a.mark); err != nil {
		a.leaveQueue()
		return err
	}
	if !a.isGranted {
		// A grant at the end of the wait still gets the time for its renewal.
		a.isGranted = true
		if limit := a.client.config.RequestTimeout; a.Wait > 0 && a.timeLeft() < limit {
			a.giveUpAt = a.waitUntil.Add(limit)
		}
	}
	if status.record != nil {
		a.record = status.record
	} else if a.record == nil {
		record, err := a.client.readLeaseRecord(ctx, a.name, a.cluster, a.TTL, a.client.config.RequestTimeout)
		if err != nil {
			return err
		}
		a.record = &record
	}
	return nil
}

// handleError prepares the next request, or returns the error that ends the acquisition.
func (a *acquisition) handleError(err error) error {
	failure, ok := err.(*Error)
	if !ok {
		return err
	}
	reason := endReason(err)
	isJobOver := failure.Code == errAlreadyDone || failure.Code == ErrAttemptsExhausted
	if reason != "" && failure.Remaining == 0 || isJobOver || a.cluster != a.client.cluster.current() {
		a.forgetClaim()
	}
	switch {
	case reason == "cancelled" && a.Wait != Forever:
		return a.notGrantedError()
	case reason == "expired", reason == "claim_unknown", reason == "restored", reason != "" && a.hasWait:
		a.leaveQueue()
	case failure.lastCode == errRequestExpired:
		// The log time came from a node that was cut off for long. The cluster has now reported a fresh one.
	case failure.Code == ErrOverloaded && a.overloadPause() > 0:
		// Even a call without a wait retries until its timeout.
	case a.hasWait && !failure.Class.endsStandby(a.wasAccepted):
	case a.claimID != 0 && failure.Class.isOutage():
	default:
		return err
	}
	return nil
}

func (a *acquisition) notGrantedError() *Error {
	err := newError(ErrHeld, "%s was not granted within %v; try again later, or wait longer", a.name, a.Wait)
	err.Name = a.name
	return err
}

func (a *acquisition) leaveQueue() {
	if a.claimID != 0 && a.job.Occurrence != "" {
		// The release of an unused grant would count as a failed attempt.
		a.cleanup = a.client.cancelAcquire(a.accepted, a.name, 0, a.TTL)
	} else if a.claimID != 0 {
		a.cleanup = a.client.release(a.claim(), a.cluster, a.TTL, workReport{})
	}
	a.forgetClaim()
}

func (a *acquisition) forgetClaim() {
	if a.queued != nil {
		a.client.waiters.remove(a.queued)
	}
	a.claimID, a.record, a.isGranted, a.queued, a.hasPolled = 0, nil, false, nil, false
}
