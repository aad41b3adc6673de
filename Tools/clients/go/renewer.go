package leasehold

import (
	"cmp"
	"container/heap"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The limits of one request. Its body has at most 64 KiB.
	maxRenewalClaims, maxRenewalBytes = 1000, 60_000
	// renewalTimeout limits one request, unless its four attempts take longer. The next follows while the claim is valid.
	renewalTimeout = 10 * time.Second
	// resumeCheckInterval is the longest sleep while there are claims. Timers do not count a suspension of the
	// machine, so a loss is signalled at most this long after it resumes.
	resumeCheckInterval = 100 * time.Millisecond
)

// A claimStatus is the result of an acquire or a renewal. The claim waits if it has neither a token nor an error.
type claimStatus struct {
	token      uint64
	validUntil instant
	// sentAt is when the attempt was sent that has reported err for this claim.
	sentAt instant
	// record is nil if the response does not include it.
	record *Record
	err    error
}

func (s *statusJSON) toStatus(sentAt instant) claimStatus {
	if err := s.toError(http.StatusOK); err != nil {
		return claimStatus{err: err, sentAt: sentAt}
	}
	if s.Token == 0 {
		return claimStatus{}
	}
	status := claimStatus{token: s.Token, validUntil: sentAt + milliseconds(s.ValidMS)}
	if s.Record.isKnown {
		record := s.Record.toRecord()
		status.record = &record
	}
	return status
}

// A renewal is the entry of one claim in the renewer.
type renewal struct {
	claim   claimJSON
	cluster string
	ttl     time.Duration
	// handle gets the result of each renewal, and expire is called at the deadline. Neither may block.
	handle func(claimStatus)
	expire func()
	// onFailure, if set, gets each failed attempt.
	onFailure func(*FailedAttempt)

	// The mutex of the renewer protects the fields below.

	// wakeAt is when the renewal is due, and while it is in flight, the deadline.
	wakeAt, deadline      instant
	isInFlight, isRemoved bool
	// isStopped says that the claim only waits for its deadline.
	isStopped bool
	index     int // in the queue, or -1
}

// A renewer renews the claims of a client together, and notices when they expire. Each event costs O(log n).
type renewer struct {
	client *Client
	wake   chan struct{}
	// leaseCount is the number of leases that are held.
	leaseCount atomic.Int64

	mu    sync.Mutex
	queue renewalQueue
	// sleepsUntil is 0 while run waits without a timer.
	sleepsUntil instant
}

// schedule asks for one renewal.
func (r *renewer) schedule(entry *renewal, dueAt, deadline instant) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if entry.isRemoved {
		return
	}
	if entry.isStopped {
		dueAt = deadline
	}
	entry.wakeAt, entry.deadline, entry.isInFlight = min(dueAt, deadline), deadline, false
	if entry.index < 0 {
		heap.Push(&r.queue, entry)
	} else {
		heap.Fix(&r.queue, entry.index)
	}
	if r.sleepsUntil == 0 || entry.wakeAt < r.sleepsUntil {
		notify(r.wake)
	}
}

// stopRenewing starts no further renewal of a claim, but still calls expire at the deadline.
func (r *renewer) stopRenewing(entry *renewal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	entry.isStopped = true
	if entry.index >= 0 {
		entry.wakeAt = entry.deadline
		heap.Fix(&r.queue, entry.index)
	}
}

// remove ends the renewals of a claim for good. The result of one in flight can still arrive.
func (r *renewer) remove(entry *renewal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	entry.isRemoved = true
	if entry.index >= 0 {
		heap.Remove(&r.queue, entry.index)
	}
}

func (r *renewer) run() {
	for {
		now := r.client.now()
		due, expired, deadline, sleepsUntil := r.takeDue(now)
		for _, entry := range expired {
			entry.expire()
		}
		if len(due) > 0 {
			r.client.spawn(func() { r.sendAll(due, deadline) })
		}
		var timer <-chan time.Time
		if sleepsUntil != 0 {
			timer = time.After(sleepsUntil - r.client.now())
		}
		select {
		case <-timer:
		case <-r.wake:
		case <-r.client.running.Done():
			return
		}
	}
}

// takeDue returns the claims to renew with the latest of their deadlines, the expired ones, and the next time to look.
func (r *renewer) takeDue(now instant) (due, expired []*renewal, deadline, sleepsUntil instant) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.queue) > 0 {
		entry := r.queue[0]
		// Claims that are due soon join in, so that many claims share few requests.
		joins := len(due) > 0 && !entry.isInFlight && !entry.isStopped && entry.wakeAt <= now+entry.ttl/12
		if entry.wakeAt > now && !joins {
			sleepsUntil = min(entry.wakeAt, now+resumeCheckInterval)
			break
		}
		if now >= entry.deadline {
			expired = append(expired, heap.Pop(&r.queue).(*renewal))
			continue
		}
		due, deadline = append(due, entry), max(deadline, entry.deadline)
		entry.wakeAt, entry.isInFlight = entry.deadline, true
		heap.Fix(&r.queue, 0)
	}
	r.sleepsUntil = sleepsUntil
	return due, expired, deadline, sleepsUntil
}

// sendAll divides claims into requests, and sends them together.
func (r *renewer) sendAll(entries []*renewal, deadline instant) {
	for len(entries) > 0 {
		claims := nextBatch(entries)
		batch := entries[:len(claims)]
		entries = entries[len(claims):]
		r.client.spawn(func() { r.send(batch, claims, deadline) })
	}
}

// nextBatch encodes as many of the first entries as fit into one request.
func nextBatch(entries []*renewal) []json.RawMessage {
	var claims []json.RawMessage
	size := len(`{"claims":[]}`)
	for _, entry := range entries[:min(len(entries), maxRenewalClaims)] {
		claim := encode(entry.claim)
		if size += len(claim) + 1; size > maxRenewalBytes || entry.cluster != entries[0].cluster {
			break
		}
		claims = append(claims, claim)
	}
	return claims
}

func (r *renewer) send(batch []*renewal, claims []json.RawMessage, deadline instant) {
	type resultJSON struct {
		Claims []statusJSON `json:"claims"`
	}
	var result resultJSON
	c := r.client
	ttl := slices.MinFunc(batch, func(a, b *renewal) int { return cmp.Compare(a.ttl, b.ttl) }).ttl
	req := &request{
		message:      post("renew-batch", map[string]any{"claims": claims}),
		timeout:      max(minSilence, min(max(renewalTimeout, 4*patienceFor(ttl)), deadline-c.now())),
		silence:      silenceFor(ttl),
		patience:     patienceFor(ttl),
		hasClaimList: true,
		ttl:          ttl,
		onlyCluster:  batch[0].cluster,
		parse: decodeInto(&result, func(result *resultJSON) bool {
			return slices.EqualFunc(result.Claims, batch, func(status statusJSON, entry *renewal) bool {
				return status.Code != "" || status.describes(entry.claim)
			})
		}),
	}
	req.onFailure = func(attempt *FailedAttempt) {
		for _, entry := range batch {
			if entry.onFailure != nil {
				entry.onFailure(attempt)
			}
		}
	}
	err := c.send(c.running, req)
	if c.running.Err() != nil {
		return
	}
	if half := len(batch) / 2; half > 0 && codeOf(err) == ErrDenied {
		// The refusal may concern only some of the claims.
		r.send(batch[:half], claims[:half], deadline)
		r.send(batch[half:], claims[half:], deadline)
		return
	}
	for i, entry := range batch {
		if err != nil {
			entry.handle(claimStatus{err: err})
		} else {
			entry.handle(result.Claims[i].toStatus(req.sentAt))
		}
	}
	// Only holders have onFailure. Waiters log their errors themselves, at a limited rate.
	if i := slices.IndexFunc(batch, func(entry *renewal) bool { return entry.onFailure != nil }); err != nil && i >= 0 {
		c.log.warn("cannot renew", "name", batch[i].claim.Name, "claims", len(batch), "error", err)
	}
}

// A renewalQueue is a heap in the order of wakeAt.
type renewalQueue []*renewal

func (q renewalQueue) Len() int           { return len(q) }
func (q renewalQueue) Less(i, j int) bool { return q[i].wakeAt < q[j].wakeAt }

func (q renewalQueue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

func (q *renewalQueue) Push(x any) {
	entry := x.(*renewal)
	entry.index = len(*q)
	*q = append(*q, entry)
}

func (q *renewalQueue) Pop() any {
	last := len(*q) - 1
	entry := (*q)[last]
	(*q)[last], *q, entry.index = nil, (*q)[:last], -1
	return entry
}
