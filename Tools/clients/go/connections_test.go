//go:build go1.25

package leasehold

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

var noLeader = fakeReply{status: 503, body: `{"error": "unreachable", "class": "unavailable"}`}

func gaps(requests []fakeRequest) (gaps []time.Duration) {
	for i, r := range requests[1:] {
		gaps = append(gaps, r.at-requests[i].at)
	}
	return gaps
}

func TestNodeWithoutALeaderKeepsItsConnection(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.on("cluster", noLeader)
		expectError(t, client.call(t.Context(), clusterRequest()), ErrUnreachable)
		expect(t, "connections", f.dials.Load(), 3)
	})
}

func TestLastingErrorsOfALoneEndpointCostOneNewConnectionInEachRound(t *testing.T) {
	simulateAt(t, []string{"a"}, func(t *testing.T, client *Client, f *fakeCluster) {
		f.on("cluster", noLeader)
		time.AfterFunc(2*time.Second, func() { expect(t, "connections in an election", f.dials.Load(), loneEndpointPools) })
		expectError(t, client.call(t.Context(), clusterRequest()), ErrUnreachable)
		further, rounds := int(f.dials.Load())-loneEndpointPools, len(f.received("cluster"))/loneEndpointPools
		if further == 0 || further > rounds {
			t.Errorf("%d further connections in %d rounds", further, rounds)
		}
	})
}

func TestFirstRenewalUsesTheConnectionOfTheAcquire(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		client.WithLease(t.Context(), "x", Options{}, func(context.Context, Lease) error {
			time.Sleep(time.Second) // The survey may still be dialing.
			dials := f.dials.Load()
			time.Sleep(6 * time.Second)
			expect(t, "renewals", len(f.received("renew")), 1)
			expect(t, "connections", f.dials.Load(), dials)
			return nil
		})
	})
}

func TestRenewalWaitsForEachSilentNodeForAFifthOfTheTTL(t *testing.T) {
	for _, endpoints := range [][]string{{"a"}, {"a", "b", "c"}} {
		simulateAt(t, endpoints, func(t *testing.T, client *Client, f *fakeCluster) {
			f.on("renew", fakeReply{})
			expectError(t, client.WithLease(t.Context(), "x", Options{}, workUntilCancelled), ErrLost)
			// The third wait is half of the validity that is left.
			want := []time.Duration{3 * time.Second, 3 * time.Second, 2 * time.Second}
			if got := gaps(f.received("renew")); len(got) < 3 || len(got) > 4 || !slices.Equal(got[:3], want) {
				t.Errorf("times between attempts: %v", got)
			}
		})
	}
}

func TestAbandonedHandshakesEndAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.dialsHang.Store(true)
		time.AfterFunc(9*time.Second, func() {
			synctest.Wait()
			expect(t, "handshakes during the request", f.pendingDials.Load(), maxAttemptsInFlight)
		})
		expectError(t, client.call(t.Context(), clusterRequest()), ErrUnreachable)
		synctest.Wait()
		expect(t, "handshakes after the request", f.pendingDials.Load(), 0)
	})
}

func TestAttemptsAtSilentNodesBackOffWithJitter(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.on("cluster", fakeReply{})
		r := clusterRequest()
		r.timeout = time.Minute
		client.call(t.Context(), r)
		got := gaps(f.received("cluster"))
		shortest, longest := slices.Min(got[3:]), slices.Max(got[3:])
		if got[0] != time.Second || got[1] != time.Second || shortest < 2*time.Second || longest > 4*time.Second || shortest == longest {
			t.Errorf("times between attempts: %v", got)
		}
	})
}

func TestBackoffOfARenewalStaysWithinATenthOfTheTTL(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.on("renew", noLeader)
		expectError(t, client.WithLease(t.Context(), "x", Options{}, workUntilCancelled), ErrLost)
		if longest := slices.Max(gaps(f.received("renew"))); longest > 1500*time.Millisecond {
			t.Errorf("two attempts are %v apart", longest)
		}
	})
}

func TestCandidateWaitsThroughLastingErrorsOfTheServers(t *testing.T) {
	for _, code := range []string{"internal", "tls_unavailable", "of_a_later_version"} {
		simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
			f.setRule(func(r fakeRequest) *fakeReply {
				switch {
				case r.route == "acquire":
					return &fakeReply{status: 202, body: `{"name": "x", "claim": "c7", "position": 1}`}
				case r.route == "renew" && r.at < time.Minute:
					return &fakeReply{status: 500, body: `{"error": "` + code + `"}`}
				}
				return nil
			})
			expectError(t, client.Lead(t.Context(), "x", LeadOptions{}, noWork), nil)
		})
	}
}
