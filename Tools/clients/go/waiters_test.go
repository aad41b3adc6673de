//go:build go1.25

package leasehold

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

func waitingClaim(name string, claim ClaimID) string {
	return fmt.Sprintf(`{"name": %q, "claim": "c%d", "position": 1}`, name, claim)
}

func TestContendedLeaseIsGrantedWithoutDelayBesideManyStandbys(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		// The claims on "hot" are granted in order, each 1 ms after its own poll. All others wait.
		var last, granted ClaimID
		f.setRule(func(r fakeRequest) *fakeReply {
			switch {
			case r.route == "acquire" && r.Name == "hot":
				last++
				return &fakeReply{202, waitingClaim(r.Name, last), time.Duration(last)}
			case r.route == "acquire":
				return &fakeReply{status: 202, body: waitingClaim(r.Name, 7)}
			case r.route != "renew":
				return nil
			case r.Claims != nil:
				return &fakeReply{}
			case r.Name == "hot" && r.Claim == granted+1:
				granted++
				return &fakeReply{200, grantTo(r.claimJSON), time.Millisecond}
			}
			return &fakeReply{202, waitingClaim(r.Name, r.Claim), maxHold}
		})
		for i := range maxPolls + maxFirstPolls {
			go c.Lead(t.Context(), fmt.Sprint(i), LeadOptions{}, noWork)
		}
		time.Sleep(4 * time.Second)
		var calls sync.WaitGroup
		for range 200 {
			calls.Go(func() { expectError(t, c.WithLease(t.Context(), "hot", Options{Wait: time.Minute}, noWork), nil) })
		}
		calls.Wait()
		expect(t, "time", f.elapsed().Truncate(time.Millisecond), 4200*time.Millisecond)
	})
}

func TestWaitersBehindTheCapacityShareRequests(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		// Only the shared request gets grants.
		f.setRule(func(r fakeRequest) *fakeReply {
			switch {
			case r.route == "acquire":
				return &fakeReply{status: 202, body: waitingClaim("x", ClaimID(len(f.requests)))}
			case r.route == "renew" && r.Claims == nil:
				return &fakeReply{202, waitingClaim("x", r.Claim), maxHold}
			}
			return nil
		})
		results := make([]Code, 5)
		var calls sync.WaitGroup
		for i := range results {
			calls.Go(func() {
				results[i] = codeOf(c.WithLease(t.Context(), "x", Options{Wait: 2 * time.Second, Capacity: 2}, noWork))
			})
			time.Sleep(time.Millisecond)
		}
		calls.Wait()
		expect(t, "results", fmt.Sprintf("%q", results), `["held" "held" "" "" ""]`)
		expect(t, "renewals", len(f.received("renew")), 3)
		expect(t, "remaining queues", len(c.waiters.byName), 0)
	})
}

func TestShortWaitIsShortInAnOutage(t *testing.T) {
	for wait, want := range map[time.Duration]time.Duration{
		200 * time.Millisecond: time.Second, 3 * time.Second: 3 * time.Second, NoWait: 10 * time.Second,
	} {
		for _, silentRoute := range []string{"cluster", "acquire"} {
			simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
				f.setRule(func(r fakeRequest) *fakeReply {
					if r.route == silentRoute || r.route == "cancel" {
						return &fakeReply{}
					}
					return nil
				})
				expect(t, "is an outage", classOf(c.WithLease(t.Context(), "x", Options{Wait: wait}, noWork)).isOutage(), true)
				expect(t, "time", f.elapsed(), want)
			})
		}
	}
}

func TestSixtyFourReadersLearnOfTheirGrantAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		const grantedAt = 7500 * time.Millisecond
		f.setRule(func(r fakeRequest) *fakeReply {
			switch {
			case r.route == "acquire":
				return &fakeReply{status: 202, body: waitingClaim("x", ClaimID(len(f.requests)))}
			case r.route != "renew":
				return nil
			case r.Claims != nil:
				return &fakeReply{}
			case r.at+maxHold < grantedAt:
				return &fakeReply{202, waitingClaim("x", r.Claim), maxHold}
			}
			return &fakeReply{200, grantTo(r.claimJSON), grantedAt - r.at}
		})
		var calls sync.WaitGroup
		for range 64 {
			calls.Go(func() {
				expectError(t, c.WithLease(t.Context(), "x", Options{Wait: time.Minute, Capacity: Shared}, noWork), nil)
			})
		}
		calls.Wait()
		expect(t, "time", f.elapsed(), grantedAt)
	})
}
