//go:build go1.25

package leasehold

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func TestLossPolicyActsOnceAndOnlyAtALoss(t *testing.T) {
	type work = func(context.Context, Lease, *fakeCluster)
	sleeping := func(d time.Duration) work {
		return func(context.Context, Lease, *fakeCluster) { time.Sleep(d) }
	}
	for name, test := range map[string]struct {
		after time.Duration
		work  work
		want  string
	}{
		"work that goes on":   {0, sleeping(time.Minute), "[hung at 2s]"},
		"work that returns":   {0, func(ctx context.Context, _ Lease, _ *fakeCluster) { <-ctx.Done() }, "[hung at 2s]"},
		"a delay that passes": {3 * time.Second, sleeping(time.Minute), "[hung at 5s]"},
		"a return in time":    {3 * time.Second, sleeping(4 * time.Second), "[]"},
		"no loss":             {0, sleeping(time.Second), "[]"},
		"a transfer":          {0, func(_ context.Context, lease Lease, _ *fakeCluster) { lease.Transfer(8) }, "[]"},
		"a loss that the return reveals": {0, func(_ context.Context, _ Lease, f *fakeCluster) {
			f.suspended.Store(int64(time.Hour))
		}, "[process_paused at 0s]"},
		"a loss that the release reveals": {0, func(_ context.Context, _ Lease, f *fakeCluster) {
			f.on("release", fakeReply{status: 200, body: `{"name": "x", "claim": "c7", "reason": "revoked"}`})
		}, "[revoked at 0s]"},
	} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			calls := make(chan string, 2)
			policy := LossPolicy{After: test.after, Action: func(loss *Error) { calls <- fmt.Sprint(loss.Reason, " at ", f.elapsed()) }}
			c.WithLease(t.Context(), "x", Options{ProgressTimeout: 2 * time.Second, OnLoss: policy}, func(ctx context.Context, lease Lease) error {
				test.work(ctx, lease, f)
				return nil
			})
			var got []string
			for len(calls) > 0 {
				got = append(got, <-calls)
			}
			expect(t, name, fmt.Sprint(got), test.want)
			time.Sleep(time.Minute)
			expect(t, name+": later calls", len(calls), 0)
		})
	}
}

func TestReleaseWaitsForTheLossActionAndSurvivesItsPanic(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		options := Options{ProgressTimeout: time.Second, OnLoss: LossPolicy{Action: func(*Error) {
			time.Sleep(time.Second / 2)
			panic("bug")
		}}}
		expectError(t, c.WithLease(t.Context(), "x", options, func(ctx context.Context, _ Lease) error {
			<-ctx.Done()
			return nil
		}), ErrLost)
		expect(t, "time of the release", f.received("release")[0].at, 1500*time.Millisecond)
	})
}

func TestLossActionCanWaitForTheCall(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		closed := make(chan error)
		options := Options{ProgressTimeout: time.Second, OnLoss: LossPolicy{Action: func(*Error) { closed <- c.Close() }}}
		expectError(t, c.WithLease(t.Context(), "x", options, workUntilCancelled), ErrLost)
		<-closed
		expect(t, "time of the release", f.received("release")[0].at, time.Second+actionTimeout)
		expect(t, "end of Close", f.elapsed(), time.Second+actionTimeout)
	})
}

func TestLossBeforeTheWorkCallsNoAction(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			if r.route == "acquire" && r.Name == "y" {
				f.suspended.Store(int64(time.Hour))
			}
			return nil
		})
		options := Options{OnLoss: LossPolicy{Action: func(*Error) { t.Error("the action was called") }}}
		expectError(t, c.WithLeases(t.Context(), []string{"x", "y"}, options, func(context.Context, []Lease) error {
			t.Error("the work has run")
			return nil
		}), ErrLost)
	})
}

func TestEachCallInFlightAtALossFailsWithThatLoss(t *testing.T) {
	for name, call := range map[string]func(context.Context, Lease) error{
		"save":   func(ctx context.Context, lease Lease) error { return lease.Save(ctx, nil) },
		"update": func(ctx context.Context, lease Lease) error { return lease.Update(ctx, nil) },
		"reload": func(ctx context.Context, lease Lease) error { _, err := lease.Reload(ctx); return err },
	} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			c.WithLease(t.Context(), "x", Options{}, func(ctx context.Context, lease Lease) error {
				f.setRule(func(fakeRequest) *fakeReply { return &fakeReply{} })
				time.Sleep(defaultTTL - time.Second)
				expect(t, name, codeOf(call(ctx, lease)), ErrLost)
				return nil
			})
		})
	}
}

func TestTransferThatRevealsALossFailsLikeCheck(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("transfer", fakeReply{status: 410, body: `{"error": "claim_unknown", "class": "ended", "message": "no"}`})
		lease, err := c.Acquire(t.Context(), "x", AcquireOptions{})
		expectError(t, err, nil)
		expectError(t, lease.Transfer(8), ErrLost)
	})
}
