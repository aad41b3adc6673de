//go:build go1.25

package leasehold

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// lastRenewal returns when a name was last renewed, or 0.
func (f *fakeCluster) lastRenewal(name string) (at time.Duration) {
	for _, r := range f.received("renew") {
		if slices.ContainsFunc(r.Claims, func(claim claimJSON) bool { return claim.Name == name }) {
			at = r.at
		}
	}
	return at
}

func (f *fakeCluster) releasesOf(name string) []fakeRequest {
	return slices.DeleteFunc(f.received("release"), func(r fakeRequest) bool { return r.Name != name })
}

func (f *fakeCluster) loggedWith(text string) []string {
	return slices.DeleteFunc(slices.Clone(f.logged()), func(line string) bool { return !strings.Contains(line, text) })
}

func TestOverdueWorkKeepsItsLeaseAfterCloseUntilItReturns(t *testing.T) {
	type work = func(context.Context, Lease) error
	for kind, call := range map[string]func(context.Context, *Client, work) error{
		"block": func(ctx context.Context, c *Client, w work) error { return c.WithLease(ctx, "x/0", Options{}, w) },
		"lead":  func(ctx context.Context, c *Client, w work) error { return c.Lead(ctx, "x/0", LeadOptions{}, w) },
		"job": func(ctx context.Context, c *Client, w work) error {
			_, err := c.RunJob(ctx, "x/0", Job{OnceFor: "once"}, JobOptions{}, w)
			return err
		},
		"partition": func(ctx context.Context, c *Client, w work) error {
			return c.RunPartitions(ctx, "x", 1, PartitionOptions{}, func(ctx context.Context, p Partition) error { return w(ctx, p) })
		},
	} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			f.setRule(func(r fakeRequest) *fakeReply {
				return map[string]*fakeReply{"assignments": &assigned, "record": {200, `{"name": "x/0", "version": "8"}`, 0}}[r.route]
			})
			err := call(t.Context(), c, func(ctx context.Context, lease Lease) error {
				c.Close()
				expect(t, kind+": end of Close", f.elapsed().Truncate(time.Second), returnTimeout)
				expect(t, kind+": check", endReason(lease.Check()), "hung")
				expect(t, kind+": first save", lease.Save(context.WithoutCancel(ctx), nil), nil)
				expect(t, kind+": second save", endReason(lease.Save(context.WithoutCancel(ctx), nil)), "hung")
				<-lease.Lost()
				_, err := c.Get(t.Context(), "y")
				expectError(t, err, ErrStopped)
				time.Sleep(time.Minute)
				expect(t, kind+": is renewed", f.elapsed()-f.lastRenewal("x/0") <= defaultTTL/3, true)
				expect(t, kind+": early releases", len(f.releasesOf("x/0")), 0)
				return nil
			})
			expect(t, kind+": fails as hung", strings.Contains(fmt.Sprint(err), "hung"), kind == "block" || kind == "job")
			expect(t, kind+": releases", len(f.releasesOf("x/0")), 1)
			expect(t, kind+": is a success", f.releasesOf("x/0")[0].Succeeded, false)
			expect(t, kind+": has ended the goroutines", c.running.Err() != nil, true)
			expect(t, kind+": other warnings", len(f.logged()), len(f.loggedWith("overdue")))
		})
	}
}

func TestLastOverdueWorkEndsTheClientAndWaitsBrieflyForItsRelease(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("release", fakeReply{})
		sleeping := func(d time.Duration) func(context.Context, Lease) error {
			return func(context.Context, Lease) error { time.Sleep(d); return nil }
		}
		time.AfterFunc(time.Second, func() { c.Close() })
		go c.WithLease(t.Context(), "x", Options{}, sleeping(20*time.Second))
		expectError(t, c.WithLease(t.Context(), "y", Options{}, sleeping(61*time.Second)), ErrLost)
		expect(t, "last renewal", f.lastRenewal("y"), time.Minute)
		expect(t, "time", f.elapsed(), 61*time.Second+cleanupGrace)
		expect(t, "has ended the goroutines", c.running.Err() != nil, true)
	})
}

func TestWarningOfOverdueWorkRepeatsAtGrowingIntervals(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		c.WithLease(endingAfter(t, time.Second), "x", Options{}, func(context.Context, Lease) error {
			time.Sleep(4 * time.Hour)
			return nil
		})
		pattern := regexp.MustCompile(`overdue: it has not returned (\w+) after .* set ProgressTimeout .* name=x`)
		var times []string
		for _, line := range f.logged() {
			times = append(times, pattern.FindStringSubmatch(line)[1])
		}
		expect(t, "times", strings.Join(times, " "), "10s 20s 40s 1m20s 2m40s 5m20s 10m40s 21m20s 42m40s 1h25m20s 2h25m20s 3h25m20s")
	})
}

func TestRenewalsOfOverdueWorkEndWithOneWarningAndNoSecondAction(t *testing.T) {
	for reason, test := range map[string]struct {
		progressTimeout time.Duration
		disturb         func(*fakeCluster)
	}{
		"hung":            {32 * time.Second, func(*fakeCluster) {}},
		"revoked":         {0, func(f *fakeCluster) { f.revoke("x") }},
		"expired_locally": {0, func(f *fakeCluster) { f.on("renew", fakeReply{}) }},
	} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			actions := make(chan string, 2)
			policy := LossPolicy{Action: func(loss *Error) { actions <- fmt.Sprint(loss.Reason, " at ", f.elapsed()) }}
			err := c.WithLease(t.Context(), "x", Options{ProgressTimeout: test.progressTimeout, OnLoss: policy}, func(ctx context.Context, lease Lease) error {
				c.Close()
				f.on("record", saved)
				expect(t, reason+": first save", lease.Save(context.WithoutCancel(ctx), nil), nil)
				test.disturb(f)
				// Neither that save nor calls that fail are progress.
				for f.elapsed() < 2*time.Minute {
					expect(t, reason+": check", endReason(lease.Check()), "hung")
					expect(t, reason+": save", endReason(lease.Save(context.WithoutCancel(ctx), nil)), "hung")
					time.Sleep(time.Second)
				}
				expect(t, reason+": early releases", len(f.received("release")), 0)
				return nil
			})
			expect(t, reason+": result", endReason(err), "hung")
			expect(t, reason+": renewals have ended", f.lastRenewal("x") <= 30*time.Second, true)
			expect(t, reason+": action", <-actions, "hung at 10s")
			expect(t, reason+": further actions", len(actions), 0)
			expect(t, reason+": losses", len(f.loggedWith("lost a lease")), 1)
			expect(t, reason+": cause", len(f.loggedWith("reason="+reason)), 1)
			expect(t, reason+": late warnings", len(f.loggedWith("returned 40s")), 0)
			expect(t, reason+": releases", len(f.received("release")), 1)
		})
	}
}

func TestFirstSaveAfterTheGraceSucceedsEvenIfTheWorkBecomesOverdueMeanwhile(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("record", noLeader)
		time.AfterFunc(5*time.Second, func() { f.on("record", saved) })
		c.WithLease(endingAfter(t, time.Second), "x", Options{Grace: time.Second}, func(ctx context.Context, lease Lease) error {
			detached := context.WithoutCancel(ctx)
			expect(t, "save in flight", endReason(lease.Save(detached, nil)), "hung")
			expect(t, "save with a cancelled context", endReason(lease.Save(ctx, nil)), "hung")
			expect(t, "update", endReason(lease.Update(detached, nil)), "hung")
			expectError(t, lease.Save(detached, []byte("done")), nil)
			expect(t, "warnings of overdue work", len(f.loggedWith("overdue")), 1)
			expect(t, "next save", endReason(lease.Save(detached, nil)), "hung")
			expect(t, "record", string(lease.Record().Content), "done")
			return nil
		})
	})
}

func TestEndOfTheRenewalsFailsTheSaveOfOverdueWork(t *testing.T) {
	// The work is overdue at 10 s, and its progress timeout ends at 12 s.
	for savesAt, failsAt := range map[time.Duration]time.Duration{11 * time.Second: 12 * time.Second, 13 * time.Second: 13 * time.Second} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			f.on("record", fakeReply{})
			c.WithLease(t.Context(), "x", Options{ProgressTimeout: 12 * time.Second}, func(ctx context.Context, lease Lease) error {
				go c.Close()
				time.Sleep(savesAt)
				expect(t, "reason", endReason(lease.Save(context.WithoutCancel(ctx), nil)), "hung")
				expect(t, "time", f.elapsed(), failsAt)
				expect(t, "was sent", len(f.received("record")) > 0, savesAt < failsAt)
				return nil
			})
		})
	}
}

func TestStartAndEndOfASaveInAnOutageAreProgress(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("record", fakeReply{})
		err := c.WithLease(t.Context(), "x", Options{ProgressTimeout: 3 * time.Second}, func(_ context.Context, lease Lease) error {
			time.Sleep(2 * time.Second)
			expectError(t, lease.Save(endingAfter(t, 2*time.Second), nil), context.DeadlineExceeded)
			time.Sleep(2 * time.Second)
			return nil
		})
		expectError(t, err, nil)
	})
}

func TestProgressTimeoutInTheSecondAfterTheGraceEndsOnlyTheRenewals(t *testing.T) {
	// The grace ends at 4.5 s, the progress timeout at 4.8 s, and a renewal is due at 5 s.
	for returnsAt, want := range map[time.Duration]string{5400 * time.Millisecond: "[]", time.Minute: "[hung at 5.5s]"} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			actions := make(chan string, 2)
			options := Options{Grace: 3500 * time.Millisecond, ProgressTimeout: 4800 * time.Millisecond}
			options.OnLoss.Action = func(loss *Error) { actions <- fmt.Sprint(loss.Reason, " at ", f.elapsed()) }
			c.WithLease(endingAfter(t, time.Second), "x", options, func(context.Context, Lease) error {
				time.Sleep(returnsAt)
				return nil
			})
			var got []string
			for len(actions) > 0 {
				got = append(got, <-actions)
			}
			expect(t, "actions", fmt.Sprint(got), want)
			expect(t, "renewals", len(f.received("renew")), 0)
			expect(t, "warnings of overdue work", len(f.loggedWith("overdue")), 0)
			expect(t, "time of the release", f.received("release")[0].at, returnsAt)
		})
	}
}

func TestLeaseThatWasGivenUpIsLostAtTheEndOfItsValidity(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("renew", fakeReply{})
		lost := make(chan struct{})
		options := Options{Grace: 13500 * time.Millisecond, ProgressTimeout: 14700 * time.Millisecond}
		options.OnLoss.Action = func(*Error) { close(lost) }
		err := c.WithLease(endingAfter(t, time.Second), "x", options, func(context.Context, Lease) error {
			<-lost
			expect(t, "time of the loss", f.elapsed(), defaultTTL)
			return nil
		})
		expect(t, "reason", endReason(err), "hung")
	})
}

func TestLossOfOneLeaseLeavesTheOthersRenewedUntilTheProgressTimeout(t *testing.T) {
	for progressTimeout, want := range map[time.Duration]time.Duration{0: time.Minute, 7 * time.Second: 5 * time.Second, 32 * time.Second: 30 * time.Second} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			f.revoke("x")
			err := c.WithLeases(t.Context(), []string{"x", "y"}, Options{ProgressTimeout: progressTimeout}, func(context.Context, []Lease) error {
				time.Sleep(61 * time.Second)
				return nil
			})
			expect(t, "reason", endReason(err), "revoked")
			expect(t, "last renewal of the revoked lease", f.lastRenewal("x"), 5*time.Second)
			expect(t, "last renewal of the other lease", f.lastRenewal("y"), want)
			expect(t, "warnings of the loss", len(f.loggedWith("still running")), 1)
		})
	}
}

func TestOverduePartitionIsRenewedAndCountsAsAHang(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("assignments", assigned)
		err := c.RunPartitions(t.Context(), "x", 1, PartitionOptions{OnError: StopOnError}, func(context.Context, Partition) error {
			f.on("assignments", fakeReply{status: 200, body: `{"assigned": [], "version": "2", "index": 8}`})
			time.Sleep(time.Minute)
			return nil
		})
		expect(t, "reason", endReason(err), "hung")
		expect(t, "is renewed", f.elapsed()-f.lastRenewal("x/0") <= defaultTTL/3, true)
		expect(t, "time of the release", f.releasesOf("x/0")[0].at, time.Minute)
	})
}
