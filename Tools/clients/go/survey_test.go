//go:build go1.25

package leasehold

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestAcquiresShareOneSurveyThatEndsWhenMostEndpointsAgree(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply { return map[string]*fakeReply{"c": {}}[r.node] })
		go client.WithLease(t.Context(), "y", Options{}, noWork)
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		expect(t, "delay", f.received("acquire")[0].at, 0)
		time.Sleep(2 * time.Second)
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		expect(t, "two probes and one survey", len(f.received("cluster")) <= 2+3, true)
	})
}

func TestDifferentClustersStopAcquiresUntilTheOtherHasBeenGoneForTenSeconds(t *testing.T) {
	for _, endpoints := range [][]string{{"http://a", "http://b"}, {"http://a+b"}} {
		simulateAt(t, endpoints, func(t *testing.T, client *Client, f *fakeCluster) {
			f.clusters = map[string]int{"b": 2}
			f.setRule(func(r fakeRequest) *fakeReply {
				if r.node == "b" && r.at >= 2*time.Minute {
					return &fakeReply{}
				} else if r.node == "b" && r.at >= time.Minute {
					return &fakeReply{status: 200, body: `{"has_leader": false}`}
				}
				return nil
			})
			err := client.WithLease(t.Context(), "x", Options{}, noWork)
			if !errors.Is(err, ErrWrongCluster) || !strings.Contains(err.Error(), "different clusters") {
				t.Errorf("got %v", err)
			}
			expectError(t, client.Lead(t.Context(), "x", LeadOptions{}, noWork), nil)
			expect(t, "waited", f.received("acquire")[0].at >= 2*time.Minute+5*time.Second, true)
		})
	}
}

func TestSilentMajorityCostsTwoSecondsEvenWithAShortWait(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply { return map[string]*fakeReply{"b": {}, "c": {}}[r.node] })
		expectError(t, client.WithLease(t.Context(), "x", Options{Wait: time.Millisecond}, noWork), nil)
		expect(t, "delay", f.received("acquire")[0].at, surveySilence)
	})
}

func TestPredecessorStopsCountingAfterTenSecondsWithoutALeader(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.clusters = map[string]int{"a": 2}
		f.setRule(func(r fakeRequest) *fakeReply {
			if r.node != "a" {
				return &fakeReply{status: 200, body: `{"has_leader": false}`}
			} else if r.route == "cluster" {
				return &fakeReply{status: 200, body: `{"predecessor": "00000000000000000000000000000001"}`}
			}
			return nil
		})
		err := client.WithLease(t.Context(), "x", Options{}, noWork)
		if !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "different clusters") {
			t.Errorf("got %v", err)
		}
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		expect(t, "delay", f.received("acquire")[0].at, replacementDelay)
	})
}

func TestReusedRequestIDIsReplacedAndKeepsItsNonce(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		replies := []*fakeReply{{}, {status: 422, body: `{"error": "key_reused"}`}, nil, nil}
		f.setRule(func(r fakeRequest) (reply *fakeReply) {
			if r.route == "acquire" {
				reply, replies = replies[0], replies[1:]
			}
			return reply
		})
		for range 2 {
			expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		}
		sent := f.received("acquire")
		instance := func(i int) string { return sent[i].header.Get("Leasehold-Request")[:16] }
		expect(t, "instances", instance(0) == instance(1) && instance(1) != instance(2) && instance(2) == instance(3), true)
		expect(t, "nonces", sent[0].Nonce == sent[2].Nonce && sent[2].Nonce != sent[3].Nonce, true)
		expect(t, "cancels", len(f.received("cancel")), 0)
	})
}

func TestCancelHasTheNonceOfItsAcquire(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		replies := []*fakeReply{{}, {status: 410, body: `{"error": "request_expired", "class": "busy"}`}, nil}
		f.setRule(func(r fakeRequest) (reply *fakeReply) {
			if r.route == "acquire" {
				reply, replies = replies[0], replies[1:]
			}
			return reply
		})
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		expect(t, "nonce", f.received("cancel")[0].Nonce, f.received("acquire")[0].Nonce)
	})
}
