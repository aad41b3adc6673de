//go:build go1.25

package leasehold

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

var (
	errWork  = errors.New("the work has failed")
	assigned = fakeReply{status: 200, body: `{"assigned": [0], "version": "1", "index": 7}`}
)

func endingAfter(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// A call copies its options field by field, so a new field is easy to forget.
func TestEachCallPassesOnItsOptions(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		ctx := t.Context()
		expectFieldsChecked(t, func(o Options) error { return c.WithLease(ctx, "x", o, nil) })
		expectFieldsChecked(t, func(o LeadOptions) error { return c.Lead(ctx, "x", o, nil) })
		expectFieldsChecked(t, func(o PartitionOptions) error { return c.RunPartitions(ctx, "x", 1, o, nil) })
		expectFieldsChecked(t, func(o RegisterOptions) error { return c.Register(ctx, "x", o, nil) })
		expectFieldsChecked(t, func(o AcquireOptions) error { _, err := c.Acquire(ctx, "x", o); return err })
		expectFieldsChecked(t, func(o JobOptions) error { _, err := c.RunJob(ctx, "x", Job{OnceFor: "once"}, o, nil); return err })
		expect(t, "acquires", len(f.received("acquire")), 0)
	})
}

// expectFieldsChecked makes one call for each field of T, with an invalid value in that field.
func expectFieldsChecked[T any](t *testing.T, call func(T) error) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		var options T
		want := ErrUsage
		switch value := reflect.ValueOf(&options).Elem().FieldByIndex(field.Index); field.Name {
		case "Value":
			value.SetBytes(make([]byte, maxValueBytes+1))
			want = ErrTooLarge
		case "OnLoss":
			value.Set(reflect.ValueOf(LossPolicy{After: -1}))
		default:
			value.SetInt(-3)
		}
		expect(t, fmt.Sprintf("%T.%s", options, field.Name), codeOf(call(options)), want)
	}
}

func TestReplacementTimeoutIsTheLockDelayOfAMember(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		expectError(t, c.Register(t.Context(), "x", RegisterOptions{ReplacementTimeout: time.Minute}, func(context.Context, *Registration) error {
			time.Sleep(time.Second)
			return nil
		}), nil)
		if sent := f.received("acquire")[0].LockDelay; sent != formatDuration(time.Minute) {
			t.Errorf("the lock-delay is %q", sent)
		}
	})
}

func TestDeadlineOfTheCallerIsReported(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		expectError(t, c.WithLease(endingAfter(t, time.Second), "x", Options{}, workUntilCancelled), context.DeadlineExceeded)
	})
}

func TestLossOfASurroundingLeaseGetsNoGrace(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		expectError(t, c.WithLease(t.Context(), "x", Options{ProgressTimeout: time.Second}, func(ctx context.Context, _ Lease) error {
			return c.WithLease(ctx, "y", Options{Grace: time.Minute}, func(ctx context.Context, lease Lease) error {
				<-lease.Stopping()
				return workUntilCancelled(ctx, lease)
			})
		}), ErrLost)
		expect(t, "time", f.elapsed(), time.Second)
	})
}

func TestOnlyTheGraceDelaysTheInterruption(t *testing.T) {
	for grace, hangsAfter := range map[time.Duration]time.Duration{0: 10 * time.Second, 20 * time.Second: 21 * time.Second} {
		for _, readsStopping := range []bool{false, true} {
			simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
				time.AfterFunc(time.Second, func() { c.Close() })
				hung := make(chan struct{})
				options := Options{Grace: grace, OnLoss: LossPolicy{Action: func(*Error) { close(hung) }}}
				err := c.WithLease(t.Context(), "x", options, func(ctx context.Context, lease Lease) error {
					if readsStopping {
						<-lease.Stopping()
						expect(t, "time of the stop", f.elapsed(), time.Second)
					}
					<-ctx.Done()
					expect(t, "time of the interruption", f.elapsed(), time.Second+grace)
					expect(t, "is an orderly stop", codeOf(context.Cause(ctx)) == ErrStopped, grace == 0)
					<-hung
					expect(t, "time of the hang", f.elapsed(), time.Second+hangsAfter)
					return nil
				})
				expect(t, "reason", endReason(err), "hung")
			})
		}
	}
}

func TestWorkThatReturnsWithinASecondAfterItsGraceHasNotHung(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("record", fakeReply{})
		options := JobOptions{Grace: 4500 * time.Millisecond, OnLoss: LossPolicy{Action: func(*Error) { t.Error("the action was called") }}}
		_, err := c.RunJob(t.Context(), "x", Job{OnceFor: "once"}, options, func(ctx context.Context, lease Lease) error {
			go c.Close()
			expectError(t, lease.Save(context.WithoutCancel(ctx), nil), ErrLost)
			expect(t, "end of the save", f.elapsed(), options.Grace)
			expect(t, "reason", endReason(lease.Check()), "hung")
			<-lease.Lost()
			time.Sleep(999 * time.Millisecond)
			expect(t, "renewals", len(f.received("renew")), 1)
			return nil
		})
		expectError(t, err, ErrStopped)
		expect(t, "is a loss", errors.Is(err, ErrLost), false)
		expect(t, "is a success", f.received("release")[0].Succeeded, false)
		expect(t, "warnings", len(f.logged()), 0)
	})
}

func TestBlockThatPassesOnTheErrorOfItsLastCheckIsStoppedAndNotLost(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		err := c.WithLease(t.Context(), "x", Options{Grace: time.Second}, func(ctx context.Context, lease Lease) error {
			go c.Close()
			<-ctx.Done()
			return lease.Check()
		})
		expectError(t, err, ErrStopped)
		expect(t, "is a loss", errors.Is(err, ErrLost), false)
	})
}

func TestEndOfTheValidityInTheSecondAfterTheGraceIsALossAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("renew", fakeReply{})
		lost := make(chan struct{})
		options := Options{Grace: 13500 * time.Millisecond, OnLoss: LossPolicy{Action: func(*Error) { close(lost) }}}
		err := c.WithLease(endingAfter(t, time.Second), "x", options, func(context.Context, Lease) error {
			<-lost
			expect(t, "time of the loss", f.elapsed(), defaultTTL)
			return nil
		})
		expect(t, "reason", endReason(err), "expired_locally")
	})
}

func TestPauseOfALeaderIsLimitedAndStartsAgainAfterALongRun(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		runs := 0
		expectError(t, c.Lead(t.Context(), "x", LeadOptions{}, func(context.Context, Lease) error {
			if runs++; runs == 13 {
				return nil
			} else if runs == 12 {
				time.Sleep(30 * time.Second)
			}
			panic("bad message")
		}), nil)
		if got := gaps(f.received("acquire")); got[10] < 15*time.Second || got[10] > 30*time.Second || got[11] > 30200*time.Millisecond {
			t.Errorf("times between runs: %v", got)
		}
	})
}

func TestPanicOfAPartitionIsAFailureWithItsStack(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("assignments", assigned)
		err := c.RunPartitions(t.Context(), "x", 1, PartitionOptions{OnError: StopOnError}, func(context.Context, Partition) error { panic("bug") })
		expect(t, "has the stack", strings.Contains(fmt.Sprint(err), "work_test.go"), true)
		expect(t, "releases", len(f.received("release")), 2)
	})
}

func TestMoveHasACauseAndItsErrorEndsNoWorker(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("assignments", assigned)
		var cause error
		err := c.RunPartitions(endingAfter(t, 5*time.Second), "x", 1, PartitionOptions{OnError: StopOnError}, func(ctx context.Context, _ Partition) error {
			f.on("assignments", fakeReply{status: 200, body: `{"assigned": [], "version": "2", "index": 8}`})
			<-ctx.Done()
			cause = context.Cause(ctx)
			return errWork
		})
		expectError(t, err, nil)
		expectError(t, cause, ErrMoved)
	})
}

func TestSaveRetriesForOneTTLUnderOneID(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("record", noLeader)
		save := func(ctx context.Context, lease Lease) error { return lease.Save(ctx, nil) }
		expect(t, "is an outage", classOf(c.WithLease(t.Context(), "x", Options{}, save)).isOutage(), true)
		expect(t, "time", f.elapsed(), defaultTTL)
		saves := f.received("record")
		expect(t, "last ID", saves[len(saves)-1].header.Get("Leasehold-Request"), saves[0].header.Get("Leasehold-Request"))
	})
}

func TestOnlyAnUndisturbedJobIsASuccess(t *testing.T) {
	for name, disturb := range map[string]func(Lease){
		"undisturbed": func(Lease) {},
		"stopped":     func(lease Lease) { <-lease.Stopping() },
		"transferred": func(lease Lease) { lease.Transfer(8) },
		"panicked":    func(Lease) { panic("bug") },
	} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			err := recovering(func() error {
				_, err := c.RunJob(endingAfter(t, time.Second), "x", Job{OnceFor: "once"}, JobOptions{}, func(_ context.Context, lease Lease) error {
					disturb(lease)
					return nil
				})
				return err
			})
			expect(t, name+": result", err == nil, name == "undisturbed")
			expect(t, name+": release", f.received("release")[0].Succeeded, name == "undisturbed")
		})
	}
}

// succeedInOutage runs a job with a TTL of an hour, whose releases fail until the outage ends.
func succeedInOutage(ctx context.Context, t *testing.T, c *Client, f *fakeCluster, outage time.Duration) {
	f.setRule(func(r fakeRequest) *fakeReply {
		switch {
		case r.route == "acquire":
			return &fakeReply{status: 200, body: strings.Replace(grant("x"), ": 15000", ": 3600000", 1)}
		case r.route == "release" && r.at < outage:
			return &noLeader
		}
		return nil
	})
	_, err := c.RunJob(ctx, "x", Job{OnceFor: "once"}, JobOptions{TTL: time.Hour}, noWork)
	expectError(t, err, nil)
}

func TestSuccessIsRetriedUnderOneIDWhileTheLeaseIsValid(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		succeedInOutage(t.Context(), t, c, f, 90*time.Second)
		releases := f.received("release")
		last := releases[len(releases)-1]
		expect(t, "has outlasted the outage", last.at >= 90*time.Second, true)
		expect(t, "last ID", last.header.Get("Leasehold-Request"), releases[0].header.Get("Leasehold-Request"))
		expect(t, "warnings", len(f.logged()), 1)
		expect(t, "says that it is slow", strings.Contains(f.logged()[0], "still trying"), true)
	})
}

func TestSuccessIsGivenUpWithAWarningAfterFiveMinutesOrAtACancellation(t *testing.T) {
	for cancelledAt, want := range map[time.Duration]time.Duration{time.Hour: 5 * time.Minute, 20 * time.Second: 20 * time.Second} {
		simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
			succeedInOutage(endingAfter(t, cancelledAt), t, c, f, time.Hour)
			// Unlike f.logged, this does not wait for the log.
			f.mu.Lock()
			defer f.mu.Unlock()
			expect(t, "has warned", strings.Contains(fmt.Sprint(f.warnings), "may run again"), true)
			expect(t, "time", f.elapsed(), want)
		})
	}
}

func TestRefusedTransferIsNotDescribedAsDone(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("transfer", fakeReply{409, `{"error": "transfer_refused", "class": "final", "message": "no"}`, 0})
		lease, err := c.Acquire(t.Context(), "x", AcquireOptions{})
		expectError(t, err, nil)
		expect(t, "code", codeOf(lease.Transfer(8)), "transfer_refused")
		expect(t, "explanation", strings.Contains(lease.Check().Error(), "by starting a transfer"), true)
	})
}

func TestReleaseWaitsForATransferInFlight(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			return map[string]*fakeReply{
				"lease":    {200, `{"holders": []}`, 0},
				"transfer": {200, grant("x"), time.Millisecond},
			}[r.route]
		})
		expectError(t, c.Lead(t.Context(), "x", LeadOptions{}, func(ctx context.Context, lease Lease) error {
			go lease.Transfer(8)
			return workUntilCancelled(ctx, lease)
		}), nil)
		expect(t, "time of the release", f.received("release")[0].at, time.Millisecond)
	})
}

func TestWorkThatUsesTheContextOfItsCallerDoesNotFailAtItsEnd(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("assignments", assigned)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		expectError(t, c.RunPartitions(ctx, "x", 1, PartitionOptions{OnError: StopOnError}, func(context.Context, Partition) error {
			cancel()
			return ctx.Err()
		}), nil)
	})
}
