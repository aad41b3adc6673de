// Package testservers lists the servers that package leaseholdtest runs in this process.
//
// A client that was created from the environment, for example in a package variable, may name a real cluster. A test
// that used it by mistake could complete a real job, so the client consults this list before each request.
package testservers

import "sync"

var (
	mu sync.RWMutex
	// running has the endpoints of each server, as "leasehold dev" has reported them.
	running = map[string]bool{}
)

// Add lists a server until remove is called.
func Add(endpoints string) (remove func()) {
	mu.Lock()
	defer mu.Unlock()
	running[endpoints] = true
	return func() {
		mu.Lock()
		defer mu.Unlock()
		delete(running, endpoints)
	}
}

// Excludes reports whether test servers are running, and none of them has these endpoints.
func Excludes(endpoints string) bool {
	mu.RLock()
	defer mu.RUnlock()
	return len(running) > 0 && !running[endpoints]
}
