package leasehold

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync"
)

// sequenceWindow is the server's limit on the distance from a request to the lowest unanswered one.
const sequenceWindow = 1 << 20

// requestIDs numbers the changes of a client, so that the cluster executes each at most once.
type requestIDs struct {
	instance uint64

	mu           sync.Mutex
	last, lowest uint64
	unanswered   map[uint64]bool
}

// randomID returns a number from 1 to 2^63 - 1. It asks the operating system each time, because the state of a
// generator in this process would be part of a memory snapshot.
func randomID() uint64 {
	var bytes [8]byte
	rand.Read(bytes[:])
	return max(1, binary.BigEndian.Uint64(bytes[:])>>1)
}

func newRequestIDs() *requestIDs {
	return &requestIDs{instance: randomID(), lowest: 1, unanswered: map[uint64]bool{}}
}

func (r *requestIDs) next() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last++
	r.unanswered[r.last] = true
	return r.last
}

// finish lets the cluster forget a request. It then refuses delayed attempts.
func (r *requestIDs) finish(number uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.unanswered, number)
	for r.lowest <= r.last && !r.unanswered[r.lowest] {
		r.lowest++
	}
}

// lowestUnanswered returns the value to send with a request. It gives up requests that have left the window.
func (r *requestIDs) lowestUnanswered(number uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if number-r.lowest >= sequenceWindow {
		return number - sequenceWindow + 1
	}
	return r.lowest
}

func (r *requestIDs) format(number uint64) string {
	return fmt.Sprintf("%016x-%d", r.instance, number)
}
