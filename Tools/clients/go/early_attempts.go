package leasehold

import (
	"sync"
	"time"
)

const (
	minEarlySilence = 250 * time.Millisecond
	// earlyAnswerDelay lets the first attempt win after a stall of the whole cluster. Otherwise the node that resumes
	// first would attract the clients.
	earlyAnswerDelay = 50 * time.Millisecond
	// An answered request earns one unit of the budget.
	earlyAttemptCost = 10
	maxEarlyBudget   = 10 * earlyAttemptCost
)

// earlyAttempts decides when a request may start its second attempt before the usual silence has passed (rule 5).
// The zero value has a full budget.
type earlyAttempts struct {
	mu               sync.Mutex
	hasSample        bool
	slowestRoundTrip time.Duration
	spent            int
}

func (e *earlyAttempts) recordAnswer(roundTrip time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.hasSample, e.slowestRoundTrip = true, max(roundTrip, e.slowestRoundTrip*7/8)
	e.spent = max(0, e.spent-1)
}

// firstSilence returns the time after which an early attempt is due. It is at most usual.
func (e *earlyAttempts) firstSilence(usual time.Duration) time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.hasSample {
		return usual
	}
	return min(usual, max(minEarlySilence, 3*e.slowestRoundTrip))
}

// spend pays for one early attempt, and reports whether the budget allows it.
func (e *earlyAttempts) spend() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.spent+earlyAttemptCost > maxEarlyBudget {
		return false
	}
	e.spent += earlyAttemptCost
	return true
}
