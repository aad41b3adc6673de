package leasehold

import (
	"context"
	"sync"
	"time"
)

// An instant is a time on a clock that includes suspension, measured from an arbitrary start. The validity of leases
// uses it. Timeouts use package time, whose monotonic clock can stop while the machine sleeps.
type instant = time.Duration

// clockJitter is the largest step of the wall clock that does not count as a suspension. The two clocks are not read
// together, and on Windows they advance in steps of up to 16 ms.
const clockJitter = 20 * time.Millisecond

// A portableClock adds to the monotonic clock each time by which the wall clock has run ahead of it. Setting the wall
// clock forward therefore ends leases early, which is safe.
type portableClock struct {
	offset    time.Duration // the wall clock minus the monotonic clock, at the last reading
	suspended time.Duration
}

func (c *portableClock) advance(monotonic, wall time.Duration) instant {
	if step := wall - monotonic - c.offset; step > clockJitter {
		c.suspended += step
	}
	c.offset = wall - monotonic
	return monotonic + c.suspended
}

func newPortableClock() func() instant {
	var (
		mu    sync.Mutex
		clock portableClock
		start = time.Now()
	)
	return func() instant {
		mu.Lock()
		defer mu.Unlock()
		now := time.Now()
		// Round(0) removes the monotonic reading.
		return clock.advance(now.Sub(start), now.Round(0).Sub(start))
	}
}

// timeoutUntil never returns 0, which is the default timeout of a request.
func timeoutUntil(deadline time.Time) time.Duration {
	return max(time.Millisecond, time.Until(deadline))
}

// sleep waits for d, or returns the error of ctx.
func sleep(ctx context.Context, d time.Duration) error {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return contextError(ctx)
}
