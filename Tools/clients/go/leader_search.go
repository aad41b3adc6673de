package leasehold

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

const (
	// A client is busy while it averages one request in busyInterval. A burst counts for at most maxBusyCredit.
	busyInterval, maxBusyCredit = 50 * time.Millisecond, 500 * time.Millisecond
	// A client searches after it has been busy for a random time between these two.
	minBusyTime, maxBusyTime = time.Second, 3 * time.Second
	leaderSearchInterval     = time.Minute
)

// A leaderSearch decides when a client looks for the leader, which saves each request a round trip (rule 22).
type leaderSearch struct {
	mu                          sync.Mutex
	busyUntil, dueAt, notBefore instant
}

// recordForwarded counts a request that a follower has answered, and reports whether a search begins now.
func (s *leaderSearch) recordForwarded(now instant) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now >= s.busyUntil {
		s.busyUntil, s.dueAt = now, now+minBusyTime+rand.N(maxBusyTime-minBusyTime)
	}
	s.busyUntil = min(s.busyUntil+busyInterval, now+maxBusyCredit)
	if now < max(s.dueAt, s.notBefore) {
		return false
	}
	s.notBefore = now + leaderSearchInterval
	return true
}

// findLeader asks the other endpoints in turn, and moves the client to the first one that leads its cluster.
func (c *Client) findLeader(follower int) {
	for step := 1; step < len(c.endpoints); step++ {
		index := (follower + step) % len(c.endpoints)
		ctx, cancel := context.WithTimeout(c.open, maxSilence)
		resp, failure := c.endpoints[index].open(ctx, c.nextMessage(clusterRequest(), true))
		if failure == nil {
			_, failure = c.endpoints[index].read(resp)
		}
		cancel()
		if failure == nil && resp.StatusCode == http.StatusOK && resp.Header.Get("Leasehold-Role") == "leader" {
			c.cluster.moveToLeader(index)
			return
		}
	}
}
