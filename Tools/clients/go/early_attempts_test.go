//go:build go1.25

package leasehold

import (
	"context"
	"testing"
	"time"
)

func TestFirstSilenceFollowsTheSlowestRecentRoundTrip(t *testing.T) {
	var early earlyAttempts
	expect(t, "without a sample", early.firstSilence(time.Second), time.Second)
	for _, step := range [][2]time.Duration{{1, 250}, {160, 480}, {1, 420}, {400, 1000}} {
		early.recordAnswer(step[0] * time.Millisecond)
		expect(t, "silence", early.firstSilence(time.Second), step[1]*time.Millisecond)
	}
	expect(t, "with a short TTL", early.firstSilence(minSilence), minSilence)
}

func TestTenAnswersEarnOneEarlyAttempt(t *testing.T) {
	var early earlyAttempts
	for _, step := range [][2]int{{0, 10}, {9, 0}, {1, 1}, {500, 10}} {
		for range step[0] {
			early.recordAnswer(0)
		}
		count := 0
		for early.spend() {
			count++
		}
		expect(t, "early attempts", count, step[1])
	}
}

func TestEarlyAttemptPassesASilentNodeWithoutAWarning(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		f.setRule(func(r fakeRequest) *fakeReply {
			if r.node == "a" {
				return &fakeReply{}
			}
			return nil
		})
		began := f.elapsed()
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		expect(t, "time", f.elapsed()-began, minEarlySilence+earlyAnswerDelay)
		expect(t, "warnings", len(f.logged()), 0)
	})
}

func TestClientStaysAtItsNodeAfterAStallOfTheCluster(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		delays := map[string]time.Duration{"a": 410 * time.Millisecond, "b": 400*time.Millisecond - minEarlySilence}
		f.setRule(func(r fakeRequest) *fakeReply { return &fakeReply{200, grant("x"), delays[r.node]} })
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		expect(t, "acquires", len(f.received("acquire")), 3)
		expect(t, "node of the release", f.received("release")[1].node, "a")
	})
}

func TestOnlyTheFirstSilenceIsShortAndOnlyWithSeveralEndpoints(t *testing.T) {
	for first, endpoints := range map[time.Duration][]string{minEarlySilence: {"a", "b", "c"}, time.Second: {"a"}} {
		simulateAt(t, endpoints, func(t *testing.T, client *Client, f *fakeCluster) {
			client.WithLease(t.Context(), "x", Options{}, func(ctx context.Context, lease Lease) error {
				f.on("update", fakeReply{})
				expectError(t, lease.Update(ctx, nil), ErrOutcomeUnknown)
				return nil
			})
			expect(t, "silences", [2]time.Duration(gaps(f.received("update"))), [2]time.Duration{first, time.Second})
		})
	}
}
