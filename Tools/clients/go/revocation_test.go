//go:build go1.25

package leasehold

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// revokeUntil lets the claims of one name end at a time. Their renewals report what remains until then.
func (f *fakeCluster) revokeUntil(name string, end time.Duration) {
	f.setRule(func(r fakeRequest) *fakeReply {
		if r.route == "record" {
			return &saved
		}
		if r.route != "renew" {
			return nil
		}
		var remaining string
		if r.at < end {
			remaining = fmt.Sprintf(`, "remaining_ms": %d`, (end - r.at).Milliseconds())
		}
		var results []string
		for _, claim := range r.Claims {
			if claim.Name == name {
				results = append(results, `{"error": "lost", "class": "ended", "reason": "revoked", "by": "ana"`+remaining+`}`)
			} else {
				results = append(results, grantTo(claim))
			}
		}
		return &fakeReply{status: 200, body: `{"claims": [` + strings.Join(results, ",") + `]}`}
	})
}

// revoke reports the claims of one name as ended at their next renewal.
func (f *fakeCluster) revoke(name string) { f.revokeUntil(name, 0) }

// The first renewal, at 5 s, finds 101 s remaining. These count as 98.99 s, and 10 s of validity are left.
const (
	claimEnd        = 106 * time.Second
	postponedLossAt = 93990 * time.Millisecond
)

func TestRevocationPostponesTheLossByTheAddedTime(t *testing.T) {
	for grace, interruptedAt := range map[time.Duration]time.Duration{
		0: 5 * time.Second, 20 * time.Second: 25 * time.Second, time.Hour: postponedLossAt,
	} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			f.revokeUntil("x", claimEnd)
			actions := make(chan time.Duration, 2)
			options := Options{Grace: grace, OnLoss: LossPolicy{Action: func(*Error) { actions <- f.elapsed() }}}
			err := c.WithLease(t.Context(), "x", options, func(ctx context.Context, lease Lease) error {
				<-lease.Stopping()
				expect(t, "time of the stop", f.elapsed(), 5*time.Second)
				f.revokeUntil("x", time.Hour) // Later responses do not postpone the loss.
				<-ctx.Done()
				expect(t, "time of the interruption", f.elapsed(), interruptedAt)
				expect(t, "cause", endReason(context.Cause(ctx)), "revoked")
				if interruptedAt < postponedLossAt {
					time.Sleep(postponedLossAt - time.Millisecond - f.elapsed())
					expect(t, "validity", lease.ValidFor(), time.Millisecond)
					expectError(t, lease.Save(context.WithoutCancel(ctx), nil), nil)
				}
				<-lease.Lost()
				expect(t, "time of the loss", f.elapsed(), postponedLossAt)
				expectError(t, lease.Save(context.WithoutCancel(ctx), nil), ErrLost)
				return ctx.Err()
			})
			expect(t, "author", err.(*Error).Revocation.By, "ana")
			expect(t, "time of the action", <-actions, postponedLossAt)
			expect(t, "warnings", len(f.logged()), 1)
		})
	}
}

func TestAddedTimeNeedsASecondAndTwoPercentOfTheTTL(t *testing.T) {
	for ttl, threshold := range map[time.Duration]time.Duration{
		15 * time.Second: 1300 * time.Millisecond, 3 * time.Minute: 4600 * time.Millisecond, time.Hour: 73 * time.Second,
	} {
		// The first renewal shows the revocation. The allowance for drift applies to the time after that renewal.
		validity := allowForDrift(ttl)
		renewalAt := nextRenewal(validity, 0, ttl)
		endThatAdds := func(added time.Duration) time.Duration {
			return renewalAt + (validity+added+validityMargin-renewalAt)/99*101
		}
		for end, wantsAddedTime := range map[time.Duration]bool{
			ttl: false, // A revocation without a grace.
			endThatAdds(threshold - 50*time.Millisecond): false,
			endThatAdds(threshold + 50*time.Millisecond): true,
		} {
			simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
				longGrant := strings.Replace(grant("x"), ": 15000,", fmt.Sprintf(": %d,", validity.Milliseconds()), 1)
				f.on("acquire", fakeReply{status: 200, body: longGrant})
				err := c.WithLease(t.Context(), "x", Options{TTL: ttl}, func(ctx context.Context, lease Lease) error {
					f.revokeUntil("x", end)
					<-ctx.Done()
					expect(t, fmt.Sprint("is usable with a TTL of ", ttl, " and an end at ", end), lease.Check() == nil, wantsAddedTime)
					return nil
				})
				expect(t, "reason", endReason(err), "revoked")
			})
		}
	}
}

func TestAddedTimeEndsEarly(t *testing.T) {
	for name, test := range map[string]struct {
		disturb func(*fakeCluster)
		lostAt  time.Duration
	}{
		"revoke --now": {func(f *fakeCluster) { f.revoke("x") }, 9 * time.Second},
		"an outage":    {func(f *fakeCluster) { f.on("renew", fakeReply{}) }, 19 * time.Second},
		"a suspension": {func(f *fakeCluster) { f.suspended.Store(int64(time.Minute)) }, 5 * time.Second},
	} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			f.revokeUntil("x", claimEnd)
			err := c.WithLease(t.Context(), "x", Options{}, func(ctx context.Context, lease Lease) error {
				<-ctx.Done()
				test.disturb(f)
				<-lease.Lost()
				expect(t, name+": time", f.elapsed().Truncate(time.Second), test.lostAt)
				return nil
			})
			expect(t, name+": reason", endReason(err), "revoked")
		})
	}
}

func TestLateRevocationRevivesNoLease(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			if r.route != "renew" {
				return nil
			}
			f.suspended.Store(int64(time.Minute))
			return &fakeReply{status: 200, body: `{"claims": [{"error": "lost", "class": "ended", "reason": "revoked", "remaining_ms": 600000}]}`}
		})
		// The loss can be joined with the error of the work.
		loss := &Error{}
		errors.As(c.WithLease(t.Context(), "x", Options{}, workUntilCancelled), &loss)
		expect(t, "reason", endReason(loss), "process_paused")
	})
}

func TestJobThatReturnsInTheAddedTimeGetsItsActionAndFails(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.revokeUntil("x", claimEnd)
		losses := make(chan *Error, 1)
		options := JobOptions{OnLoss: LossPolicy{Action: func(loss *Error) { losses <- loss }}}
		_, err := c.RunJob(t.Context(), "x", Job{OnceFor: "once"}, options, func(ctx context.Context, _ Lease) error {
			<-ctx.Done()
			return nil
		})
		expect(t, "reason", endReason(err), "revoked")
		expect(t, "reason of the action", endReason(<-losses), "revoked")
		expect(t, "is a success", f.received("release")[0].Succeeded, false)
	})
}

func TestLeaderThatReturnsInTheAddedTimeCampaignsAgain(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.revokeUntil("x", claimEnd)
		runs := 0
		expectError(t, c.Lead(t.Context(), "x", LeadOptions{OnError: StopOnError}, func(ctx context.Context, lease Lease) error {
			if runs++; runs == 2 {
				return nil
			}
			return workUntilCancelled(ctx, lease)
		}), nil)
		expect(t, "runs", runs, 2)
	})
}

func TestShutdownInTheAddedTimeHasItsOwnGrace(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.revokeUntil("x", claimEnd)
		time.AfterFunc(30*time.Second, func() { c.Close() })
		c.WithLease(t.Context(), "x", Options{Grace: 3 * time.Second}, func(_ context.Context, lease Lease) error {
			<-lease.Lost()
			expect(t, "end of the grace", f.elapsed(), 33*time.Second)
			time.Sleep(2 * time.Second)
			expect(t, "warnings of overdue work", len(f.loggedWith("overdue")), 1)
			return nil
		})
	})
}
