package leasehold

import (
	"cmp"
	"slices"
	"sync"
)

// waitQueues orders the waiting claims of a client as the cluster does, by their IDs. Only those that can be granted
// next get a connection. Otherwise later waiters would take all connections, and each grant would be noticed late.
type waitQueues struct {
	mu     sync.Mutex
	byName map[string][]*queuedClaim
}

type queuedClaim struct {
	claimJSON
	capacity int
	// front is closed when the claim can be the next of this client to get the lease.
	front     chan struct{}
	isInFront bool
}

func (q *waitQueues) add(claim claimJSON, capacity int) *queuedClaim {
	q.mu.Lock()
	defer q.mu.Unlock()
	entry, queue := &queuedClaim{claimJSON: claim, capacity: capacity, front: make(chan struct{})}, q.byName[claim.Name]
	index, _ := slices.BinarySearchFunc(queue, claim.Claim, func(other *queuedClaim, id ClaimID) int {
		return cmp.Compare(other.Claim, id)
	})
	q.storeLocked(claim.Name, slices.Insert(queue, index, entry))
	return entry
}

func (q *waitQueues) remove(entry *queuedClaim) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.byName[entry.Name]
	index := slices.Index(queue, entry)
	q.storeLocked(entry.Name, slices.Delete(queue, index, index+1))
}

func (q *waitQueues) storeLocked(name string, queue []*queuedClaim) {
	if len(queue) == 0 {
		delete(q.byName, name)
		return
	}
	q.byName[name] = queue
	for index, entry := range queue[:min(len(queue), maxPolls)] {
		if entry.capacity > 0 && index >= entry.capacity {
			return
		}
		if !entry.isInFront {
			entry.isInFront = true
			close(entry.front)
		}
	}
}
