package leasehold

import (
	"context"
	"time"
)

func (a *acquisition) hold() time.Duration { return min(maxHold, a.claimTTL()/3) }

// poll keeps a waiting claim alive. Until it is in front and gets a connection, it is renewed together with others,
// which notices a grant later.
func (a *acquisition) poll(ctx context.Context) claimStatus {
	c := a.client
	if a.queued == nil {
		a.queued = c.waiters.add(a.claim(), a.Capacity)
	}
	entry, results := a.scheduleRenewal()
	defer c.renewer.remove(entry)
	var slots, firstSlots semaphore
	for front, timeout := a.queued.front, time.After(a.timeLeft()); ; {
		select {
		case <-front:
			if front, slots = nil, c.pollSlots; !a.hasPolled {
				firstSlots = c.firstPollSlots
			}
			continue
		case slots <- struct{}{}:
		case firstSlots <- struct{}{}:
			slots = firstSlots
		case status := <-results:
			return status
		case <-timeout:
			return claimStatus{}
		case <-ctx.Done():
			return claimStatus{}
		}
		c.renewer.remove(entry)
		return a.pollAlone(ctx, slots)
	}
}

// pollAlone lets the node hold the response until the grant. Then it frees its slot.
func (a *acquisition) pollAlone(ctx context.Context, slots semaphore) claimStatus {
	defer func() { <-slots }()
	c, began := a.client, time.Now()
	a.hasPolled = true
	// With any wait, a grant has its record.
	renew := func(wait time.Duration) message {
		return post("renew", struct {
			claimJSON
			Wait string `json:"wait"`
		}{a.claim(), formatDuration(wait)})
	}
	var result statusJSON
	r := &request{
		message:     renew(time.Millisecond),
		parse:       decodeInto(&result, func(s *statusJSON) bool { return s.describes(a.claim()) }),
		timeout:     max(time.Millisecond, min(a.hold()+renewalTimeout, a.timeLeft())),
		silence:     silenceFor(a.claimTTL()),
		ttl:         a.claimTTL(),
		onlyCluster: a.cluster,
	}
	if !a.isGranted {
		held := renew(a.hold())
		r.held, r.hold = &held, a.hold()
		r.patience = patienceFor(a.claimTTL())
	}
	err := c.send(ctx, r)
	switch {
	case err == nil:
		if result.Token == 0 {
			// A node may answer before the wait has passed.
			_ = sleep(ctx, min(a.hold()/10-time.Since(began), a.timeLeft()))
		}
		return result.toStatus(r.sentAt)
	case codeOf(err) == ErrUnreachable && !r.hasFailedAttempt && !a.isGranted:
		return claimStatus{} // The wait has ended while the node held the request.
	}
	return claimStatus{err: err}
}

func (a *acquisition) scheduleRenewal() (*renewal, <-chan claimStatus) {
	// The result and the deadline can both arrive.
	results := make(chan claimStatus, 2)
	entry := &renewal{
		claim: a.claim(), cluster: a.cluster, ttl: a.claimTTL(), index: -1,
		handle: func(status claimStatus) { results <- status },
		expire: func() { results <- claimStatus{err: newError(ErrUnreachable, "no node has answered in time")} },
	}
	delay := min(sharedPollInterval, a.hold())
	if a.isGranted {
		delay = minSilence
	}
	now := a.client.now()
	a.client.renewer.schedule(entry, now+delay, now+delay+renewalTimeout)
	return entry, results
}
