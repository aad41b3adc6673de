package leasehold

import (
	"context"
	"time"
)

const (
	// maxHold is how long a node may hold the renewal of a waiter. A silent node is noticed only afterwards.
	maxHold = 3 * time.Second
	// sharedPollInterval is how often a waiter without a request of its own asks for its grant.
	sharedPollInterval = time.Second
	// settingRetries is how often a waiter tries again when its credentials stop working. They may be being replaced.
	settingRetries = 5
)

// A claimSpec says what to acquire, and how long to try.
type claimSpec struct {
	Options
	name string
	// waitUntil is when the wait in the queue ends, unless Wait is Forever.
	waitUntil time.Time
	// isStandby makes the acquire outlast every outage, also before the cluster has first answered.
	isStandby bool
	// wasAccepted says that the cluster has accepted an acquire of this call.
	wasAccepted bool
	// worker and partitionCount identify the worker of a partition group.
	worker         uint64
	partitionCount int
}

type acquireJSON struct {
	Name           string `json:"name"`
	TTL            string `json:"ttl"`
	Holder         string `json:"holder"`
	Wait           string `json:"wait"`
	Block          bool   `json:"block"`
	Capacity       any    `json:"capacity"`
	Value          []byte `json:"value_base64,omitempty"`
	LockDelay      string `json:"lock_delay,omitempty"`
	Worker         uint64 `json:"worker,string,omitempty"`
	PartitionCount int    `json:"partition_count,omitempty"`
}

func (s *claimSpec) toJSON(holder string) acquireJSON {
	body := acquireJSON{
		Name: s.name, TTL: formatDuration(s.TTL), Holder: holder, Wait: "forever", Capacity: s.Capacity, Value: s.Value,
		Worker: s.worker, PartitionCount: s.partitionCount,
	}
	if s.Wait != Forever {
		body.Wait = formatDuration(max(0, time.Until(s.waitUntil)))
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
	// claimID is 0 while there is no claim.
	claimID uint64
	cluster string
	mark    tokenMark // as of before the acquire
	// record is set once the claim is granted, and its record is known.
	record    *Record
	isGranted bool
	// giveUpAt applies unless Wait is Forever.
	giveUpAt time.Time
	// settingFailures counts those of the failures in a row that concern the credentials.
	failures, settingFailures int
	// cleanup is the latest release or cancel.
	cleanup *cleanup
}

// acquire returns a lease that is being renewed, and calls signal at its loss. After an error, it also returns the
// cleanup of its claim, or nil.
func (c *Client) acquire(ctx context.Context, spec *claimSpec, signal context.CancelCauseFunc) (*Lease, *cleanup, error) {
	a := &acquisition{claimSpec: spec, client: c, giveUpAt: spec.waitUntil}
	if time.Until(spec.waitUntil) <= 0 {
		a.giveUpAt = time.Now().Add(c.config.RequestTimeout)
	}
	status, err := a.awaitGrant(ctx)
	if err != nil {
		a.leaveQueue()
		return nil, a.cleanup, err
	}
	lease := &Lease{
		client: c, claim: a.claim(), cluster: a.cluster, token: status.token, ttl: a.TTL, isExclusive: a.Capacity == 1,
		signal: signal, lost: make(chan struct{}), turn: make(semaphore, 1),
		validUntil: min(status.validUntil, c.now()+a.TTL), record: *a.record,
	}
	lease.record.Name = a.name
	lease.startRenewing()
	return lease, nil, nil
}

func (a *acquisition) claim() claimJSON { return claimJSON{a.name, a.claimID} }

// timeLeft returns the time until the acquisition gives up.
func (a *acquisition) timeLeft() time.Duration {
	if a.Wait == Forever {
		return Forever
	}
	return time.Until(a.giveUpAt)
}

func (a *acquisition) awaitGrant(ctx context.Context) (claimStatus, error) {
	for {
		var status claimStatus
		isNew, began := a.claimID == 0, time.Now()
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
			a.client.log.warn("still waiting for a lease", "name", a.name, "error", status.err)
			pause, timeoutErr = backoff(a.failures, minPause, maxPause), status.err
			if endReason(status.err) != "" {
				timeoutErr = newError(ErrUnreachable, "the claim on %s has ended in an outage", a.name)
			}
		case status.token != 0 && status.validUntil-a.client.now() >= a.TTL/3:
			return status, nil
		case status.token != 0:
			// The response was delayed, or an earlier attempt got the grant. A renewal gives a whole TTL.
			timeoutErr = newError(ErrUnreachable, "the cluster is too slow for a TTL of %v", a.TTL)
		case callerHolds(ctx, a.cluster, a.name):
			err := newError(ErrDeadlock, "the caller holds %s, and would wait for itself; pass the lease on instead", a.name)
			err.Name = a.name
			return status, err
		default:
			timeoutErr = a.notGrantedError()
		}
		if status.err == nil {
			a.settingFailures = 0
		}
		if status.err == nil && !isNew {
			// A node may answer before the wait has passed.
			a.failures, pause = 0, a.hold()/10-time.Since(began)
		}
		if err := sleep(ctx, min(pause, a.timeLeft())); err != nil {
			return status, err
		}
		if a.timeLeft() <= 0 {
			return status, timeoutErr
		}
	}
}

func (a *acquisition) sendAcquire(ctx context.Context) claimStatus {
	var result statusJSON
	c := a.client
	if _, rollback := c.cluster.mark(); rollback != nil {
		// This read finds the restored cluster.
		probe := clusterRequest()
		probe.slots = c.requestSlots
		if err := c.send(ctx, probe); err != nil {
			return claimStatus{err: err}
		}
	}
	var rollback *Error
	if a.mark, rollback = c.cluster.mark(); rollback != nil {
		return claimStatus{err: rollback}
	}
	r := &request{
		message:  post("acquire", a.toJSON(c.config.Holder)),
		parse:    decodeInto(&result, func(s *statusJSON) bool { return s.describes(a.claim()) }),
		slots:    c.requestSlots,
		silence:  silenceFor(a.TTL),
		ttl:      a.TTL,
		isChange: true, keepsNumber: true,
	}
	if a.wasAccepted && a.Wait > 0 {
		r.timeout = min(c.config.RequestTimeout, max(a.timeLeft(), maxSilence))
	}
	err := c.send(ctx, r)
	// A grant that an administrator is ending blocks the lease until it is given up.
	if failure, ok := err.(*Error); ok && (failure.Code == ErrOutcomeUnknown || failure.Code == ErrEnded && failure.Remaining > 0) {
		a.cleanup = c.cancelAcquire(r, a.name, a.TTL)
	} else {
		c.ids.finish(r.number)
	}
	if err != nil {
		return claimStatus{err: err}
	}
	a.claimID, a.cluster, a.wasAccepted = result.Claim, r.cluster, true
	return result.toStatus(r.sentAt)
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
		record, err := a.client.readLeaseRecord(ctx, a.name, a.cluster, a.TTL)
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
	if reason != "" && failure.Remaining == 0 || a.cluster != a.client.cluster.current() {
		a.forgetClaim()
	}
	switch {
	case reason == "cancelled" && a.Wait != Forever:
		return a.notGrantedError()
	case reason == "expired", reason == "claim_unknown", reason == "restored", reason != "" && a.isStandby:
		a.leaveQueue()
	case failure.Code == ErrClusterRolledBack && !a.isStandby:
		return err
	case failure.lastCode == "request_expired":
		// The log time came from a node that was cut off for long. The cluster has now reported a fresh one.
	case isOutage(failure.Code) && (a.wasAccepted || a.isStandby):
	case isSettingError(failure.Code) && a.wasAccepted && a.settingFailures < settingRetries:
		a.settingFailures++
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
	if a.claimID != 0 {
		a.cleanup = a.client.release(a.claim(), a.cluster, a.TTL)
		a.forgetClaim()
	}
}

func (a *acquisition) forgetClaim() { a.claimID, a.record, a.isGranted = 0, nil, false }
