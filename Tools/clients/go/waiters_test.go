//go:build go1.25

package leasehold

import (
	"context"
	"fmt"
	"strings"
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

func TestOnlyAWaiterWithALongTTLSendsAWaitingTTL(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		for _, options := range []Options{
			{Wait: Forever}, {TTL: 30 * time.Second}, {TTL: 30 * time.Second, Wait: time.Second}, {TTL: 30 * time.Second, Wait: Forever},
		} {
			expectError(t, c.WithLease(t.Context(), "x", options, noWork), nil)
		}
		for i, want := range []int{0, 0, 15000, 15000} {
			expect(t, fmt.Sprint("acquire ", i), f.received("acquire")[i].WaitingTTLMS, want)
		}
	})
}

func TestShortGrantOfAWaiterIsRenewedOnceBeforeTheWork(t *testing.T) {
	// Each test has the validity in milliseconds that the acquire and the renewals report. With 0, the claim waits.
	for name, test := range map[string]struct {
		ttl     time.Duration
		validMS []int
	}{
		"an immediate grant":           {time.Minute, []int{59000}},
		"a repeated acquire":           {20 * time.Second, []int{15000, 19000}},
		"a grant during a poll":        {20 * time.Second, []int{0, 15000, 19000}},
		"a renewal of a holder":        {time.Minute, []int{0, 59000}},
		"half of the TTL":              {time.Minute, []int{0, 30000, 59000}},
		"a TTL just above the limit":   {15100 * time.Millisecond, []int{0, 14900, 14950}},
		"a grant with the default TTL": {defaultTTL, []int{0, 6000}},
	} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			responses := 0
			f.setRule(func(r fakeRequest) *fakeReply {
				if r.route != "acquire" && r.route != "renew" {
					return nil
				}
				valid := test.validMS[min(responses, len(test.validMS)-1)]
				if responses++; valid == 0 {
					return &fakeReply{status: 202, body: waitingClaim("x", 7)}
				}
				return &fakeReply{status: 200, body: strings.Replace(grant("x"), ": 15000", fmt.Sprint(": ", valid), 1)}
			})
			expectError(t, c.WithLease(t.Context(), "x", Options{TTL: test.ttl, Wait: time.Minute}, func(_ context.Context, lease Lease) error {
				expect(t, name+": renewals", len(f.received("renew")), len(test.validMS)-1)
				expect(t, name+": validity", int(lease.ValidFor().Milliseconds()), test.validMS[len(test.validMS)-1])
				expect(t, name+": time", f.elapsed(), 0)
				return nil
			}), nil)
		})
	}
}

func TestWaiterWithALongTTLRetriesAtThePaceOfItsWaitingTTL(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			switch r.route {
			case "acquire":
				return &fakeReply{status: 202, body: waitingClaim("x", 7)}
			case "renew":
				return &fakeReply{}
			}
			return nil
		})
		c.WithLease(t.Context(), "x", Options{TTL: time.Hour, Wait: 12 * time.Second}, noWork)
		for _, gap := range gaps(f.received("renew"))[1:] {
			expect(t, fmt.Sprint("a gap of ", gap), gap <= maxWaitingTTL/5, true)
		}
	})
}
