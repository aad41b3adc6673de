//go:build go1.25

package leasehold

import (
	"context"
	"fmt"
	"testing"
	"time"
)

var overloadRefusal = fakeReply{status: 429, body: `{"error": "overloaded", "class": "unavailable", "message": "behind"}`}

func (f *fakeCluster) refuseAsOverloaded(route, retryAfter string) {
	f.header = "Retry-After: " + retryAfter + "\r\n"
	f.on(route, overloadRefusal)
}

func expectPauses(t *testing.T, sent []fakeRequest, least, most time.Duration) {
	t.Helper()
	if len(sent) < 3 {
		t.Fatalf("only %d attempts", len(sent))
	}
	for i := 1; i < len(sent); i++ {
		if pause := sent[i].at - sent[i-1].at; pause < least || pause > most {
			t.Errorf("a pause of %v is not between %v and %v", pause, least, most)
		}
	}
}

func TestOverloadedWaiterPausesForAValidAndBoundedTime(t *testing.T) {
	for text, seconds := range map[string][2]time.Duration{"4": {4, 5}, "3600": {8, 10}, "-4": {0, 2}, "4.5": {0, 2}, "soon": {0, 2}} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			f.refuseAsOverloaded("acquire", text)
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			c.WithLease(ctx, "x", Options{Wait: Forever}, noWork)
			expectPauses(t, f.received("acquire"), seconds[0]*time.Second, seconds[1]*time.Second)
			if f.elapsed() != 30*time.Second {
				t.Errorf("the cancelled call has ended after %v", f.elapsed())
			}
		})
	}
}

func TestOverloadedCallTriesEachNodeAndEndsInTime(t *testing.T) {
	for wait, end := range map[time.Duration]time.Duration{0: 10 * time.Second, 2 * time.Second: 2 * time.Second} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			f.refuseAsOverloaded("acquire", "4")
			expectError(t, c.WithLease(t.Context(), "x", Options{Wait: wait}, noWork), ErrOverloaded)
			sent, nodes := f.received("acquire"), map[string]bool{}
			for _, r := range sent {
				nodes[r.node] = true
			}
			if len(sent) != 3 || len(nodes) != 3 || f.elapsed() != end {
				t.Errorf("%d acquires at %d nodes in %v", len(sent), len(nodes), f.elapsed())
			}
		})
	}
}

func TestOverloadedAcquireWithAnUnknownOutcomeKeepsTheUsualBackoff(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.header = "Retry-After: 4\r\n"
		next := &fakeReply{}
		f.setRule(func(r fakeRequest) (reply *fakeReply) {
			if r.route == "acquire" {
				reply = next
				next = &overloadRefusal
			}
			return reply
		})
		expectError(t, c.WithLease(t.Context(), "x", Options{}, noWork), ErrOutcomeUnknown)
		expectPauses(t, f.received("acquire"), 0, 1500*time.Millisecond)
	})
}

func TestPausedAcquiresOccupyNoRequestSlots(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.refuseAsOverloaded("acquire", "4")
		for i := range maxRequests {
			go c.Lead(t.Context(), fmt.Sprint(i), LeadOptions{}, noWork)
		}
		time.Sleep(2 * time.Second)
		if used := len(c.requestSlots); used != 0 {
			t.Errorf("%d slots are in use", used)
		}
	})
}

func TestOverloadedReleaseDoesNotPause(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.refuseAsOverloaded("release", "4")
		c.WithLease(t.Context(), "x", Options{}, noWork)
		expectPauses(t, f.received("release"), 0, time.Second)
	})
}
