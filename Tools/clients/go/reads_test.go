//go:build go1.25

package leasehold

import (
	"testing"
	"time"
)

func TestWaitersShowHowLongTheyHaveWaited(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("lease", fakeReply{status: 200, body: `{"holders": [], "queue": [
			{"claim": "c1", "waited_ms": 1500}, {"claim": "c2", "waited_ms": null}, {"claim": "c3"}]}`})
		waiters, err := c.Waiters(t.Context(), "x")
		expectError(t, err, nil)
		for i, waited := range []time.Duration{1500 * time.Millisecond, 0, 0} {
			expect(t, "time in the queue", waiters[i].Waited, waited)
		}
	})
}
