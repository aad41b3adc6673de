//go:build go1.25

package leasehold

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

func noWork(context.Context, Lease) error { return nil }

func workUntilCancelled(ctx context.Context, _ Lease) error {
	<-ctx.Done()
	return ctx.Err()
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func expectError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got the error %v, want %v", err, want)
	}
}

func TestValidityCountsFromTheSendTime(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.on("acquire", fakeReply{200, grant("x"), 900 * time.Millisecond})
		err := client.WithLease(t.Context(), "x", Options{}, func(ctx context.Context, lease Lease) error {
			expect(t, "token", lease.Token()%2, 1)
			f.on("renew", fakeReply{})
			<-ctx.Done()
			expect(t, "time of the loss", f.elapsed(), 15*time.Second)
			expectError(t, context.Cause(ctx), ErrLost)
			return nil
		})
		expectError(t, err, ErrLost)
		expect(t, "releases", len(f.received("release")), 1)
	})
}

func TestLossIsSignalledSoonAfterASuspension(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		time.AfterFunc(time.Second+1, func() { f.suspended.Store(int64(time.Hour)) })
		expectError(t, client.WithLease(t.Context(), "x", Options{}, workUntilCancelled), ErrLost)
		expect(t, "time of the loss", f.elapsed(), time.Second+resumeCheckInterval)
	})
}

func TestCheckReadsTheClock(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		client.WithLease(t.Context(), "x", Options{}, func(ctx context.Context, lease Lease) error {
			f.suspended.Store(int64(15 * time.Second))
			expectError(t, lease.Check(), ErrLost)
			expectError(t, ctx.Err(), context.Canceled)
			return nil
		})
	})
}

func TestLeasesShareRenewalsAndPassASilentNode(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			if r.route == "renew" && r.node == "a" {
				return &fakeReply{}
			}
			return nil
		})
		var calls sync.WaitGroup
		for i := range 20 {
			calls.Go(func() {
				time.Sleep(time.Duration(i) * 10 * time.Millisecond)
				expectError(t, client.WithLease(t.Context(), fmt.Sprint(i), Options{}, func(context.Context, Lease) error {
					time.Sleep(20 * time.Second)
					return nil
				}), nil)
			})
		}
		calls.Wait()
		var got []string
		for _, r := range f.received("renew") {
			got = append(got, fmt.Sprint(r.node, " ", r.at, " ", len(r.Claims)))
		}
		expect(t, "renewals", fmt.Sprint(got), "[a 5s 20 b 8s 20 b 13s 20 b 18s 20]")
	})
}

func TestUnansweredAcquireHasAnUnknownOutcomeAndIsCancelled(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			switch {
			case r.route != "acquire":
				return nil
			case r.node == "a":
				return &fakeReply{}
			}
			return &fakeReply{status: 403, body: `{"error": "denied", "class": "access"}`}
		})
		expect(t, "code", codeOf(client.WithLease(t.Context(), "x", Options{}, noWork)), ErrOutcomeUnknown)
		client.Close()
		acquires, cancels := f.received("acquire"), f.received("cancel")
		expect(t, "ID of the retry", acquires[1].header.Get("Leasehold-Request"), acquires[0].header.Get("Leasehold-Request"))
		expect(t, "lowest unanswered of the cancel", cancels[0].header.Get("Leasehold-Lowest-Unanswered"), "1")
	})
}

func TestAcquireThatWasNeverSentIsUnreachable(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
		time.Sleep(time.Second)
		f.isDown.Store(true)
		client.endpoints[0].closeIdleConnections()
		expect(t, "code", codeOf(client.WithLease(t.Context(), "x", Options{}, noWork)), ErrUnreachable)
		expect(t, "time", f.elapsed(), time.Second+defaultTimeout)
	})
}

func TestDamagedResponsesGrantNothing(t *testing.T) {
	for _, body := range []string{"", "null", "[]", "{}", `{"name": "x", "claim": "c7"}`, `{"token": 1e99}`, grant("y")} {
		simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
			f.on("acquire", fakeReply{status: 200, body: body})
			expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), ErrOutcomeUnknown)
		})
	}
}

func TestPanicReleasesAndContinues(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		defer func() {
			expect(t, "panic", recover(), any("bug"))
			expect(t, "releases", len(f.received("release")), 1)
		}()
		client.WithLease(t.Context(), "x", Options{}, func(context.Context, Lease) error { panic("bug") })
	})
}

func TestCloseWaitsForTheWorkAndThenOneSecond(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.on("release", fakeReply{})
		go client.WithLease(t.Context(), "x", Options{Grace: Forever}, func(ctx context.Context, lease Lease) error {
			<-lease.Stopping()
			time.Sleep(time.Minute)
			expectError(t, lease.Check(), nil)
			return nil
		})
		time.Sleep(time.Second)
		client.Close()
		expect(t, "time", f.elapsed(), 62*time.Second)
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), ErrStopped)
	})
}

func TestReleaseCanRevealALoss(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.on("release", fakeReply{status: 200, body: `{"name": "x", "claim": "c7", "released": false, "reason": "revoked"}`})
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), ErrLost)
	})
}

func TestNestedCallDoesNotWaitForItsCaller(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		expectError(t, client.WithLease(t.Context(), "x", Options{}, func(ctx context.Context, _ Lease) error {
			f.on("acquire", fakeReply{status: 202, body: `{"name": "x", "claim": "c7", "position": 1}`})
			return client.WithLease(ctx, "x", Options{Wait: Forever}, noWork)
		}), ErrDeadlock)
		expect(t, "releases", len(f.received("release")), 2)
	})
}

func TestOnlyHolderSavesAgainAfterAConflictWithItself(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			switch {
			case r.header.Get("If-None-Match") != "":
				return &fakeReply{status: 412, body: `{"error": "version_mismatch"}`}
			case r.header.Get("If-Match") == `"8"`:
				return &fakeReply{status: 200, body: `{"name": "x", "version": "9"}`}
			}
			return nil
		})
		client.WithLease(t.Context(), "x", Options{}, func(ctx context.Context, lease Lease) error {
			expectError(t, lease.Save(ctx, []byte("new")), nil)
			expect(t, "version", lease.Record().Version, 9)
			return nil
		})
	})
}

func TestWatchLeavesANodeThatIsCutOff(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			switch {
			case r.route != "watch":
				return nil
			case r.node == "a":
				return &fakeReply{status: 200, body: "id: 5\n\ndata: {\"error\": \"not_ready\", \"class\": \"unavailable\"}\n\n"}
			}
			return &fakeReply{status: 200, body: "data: {\"event\": \"granted\", \"position\": \"6\"}\n\n"}
		})
		// The node answers another request while the watch pauses.
		time.AfterFunc(time.Millisecond, func() { client.cluster.prefer(0, 0) })
		for event, err := range client.Watch(t.Context(), "", "") {
			expectError(t, err, nil)
			expect(t, "position", event.Position, "6")
			break
		}
		second := f.received("watch")[1]
		expect(t, "second stream", second.node+" after "+second.query.Get("after"), "b after 5")
	})
}

func TestValidityIsAtMostOneTTL(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		client.WithLease(t.Context(), "x", Options{TTL: 3 * time.Second}, func(_ context.Context, lease Lease) error {
			expect(t, "validity of the grant", lease.ValidFor(), 3*time.Second)
			time.Sleep(1500 * time.Millisecond)
			expect(t, "validity after a renewal", lease.ValidFor(), 2500*time.Millisecond)
			return nil
		})
	})
}

func TestSwitchOfProtocolsBlocksNothing(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.on("watch", fakeReply{status: 101})
		_, err := client.Position(t.Context(), "")
		expectError(t, err, ErrUnreachable)
		expect(t, "advice on the port", strings.Contains(fmt.Sprint(err), "7601 by default"), true)
	})
}

func TestRenewalsLeaveAnEndpointThatRefusesThem(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			if r.route == "renew" && r.node == "a" {
				return &fakeReply{status: 404, body: `{"error": "not_found"}`}
			}
			return nil
		})
		expectError(t, client.WithLease(t.Context(), "x", Options{}, func(context.Context, Lease) error {
			time.Sleep(time.Minute)
			return nil
		}), nil)
	})
}

func TestAcceptedStandbySurvivesAnOutageAndRefusedCredentials(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		const outage = 2 * time.Minute
		var refusedAt time.Duration
		f.setRule(func(r fakeRequest) *fakeReply {
			switch {
			case r.at == 0 && r.route == "acquire":
				return &fakeReply{202, `{"name": "x", "claim": "c7", "position": 1}`, time.Millisecond}
			case r.at == 0:
				return nil
			case r.at < outage:
				return &fakeReply{status: 503, body: `{"error": "unreachable", "class": "unavailable"}`}
			case refusedAt == 0 || refusedAt == r.at:
				refusedAt = r.at
				return &fakeReply{status: 401, body: `{"error": "unauthenticated", "class": "access"}`}
			}
			return nil
		})
		expectError(t, client.Lead(t.Context(), "x", LeadOptions{}, noWork), nil)
	})
}

func TestDurationsWithoutAUnitAreRefused(t *testing.T) {
	check := func(d time.Duration) []error {
		_, ttlErr := Options{TTL: d}.withDefaults()
		_, waitErr := Options{Wait: d}.withDefaults()
		_, timeoutErr := Config{RequestTimeout: d}.withDefaults(func(string) string { return "" })
		return []error{ttlErr, waitErr, timeoutErr}
	}
	for i, code := range []Code{ErrTTLOutOfRange, ErrUsage, ErrUsage} {
		expectError(t, check(0)[i], nil)
		expectError(t, check(time.Millisecond)[i], nil)
		expectError(t, check(time.Millisecond - 1)[i], code)
		message := fmt.Sprint(check(30)[i])
		expect(t, message, strings.Contains(message, "30ns") && strings.Contains(message, "time.Second"), true)
	}
}

func TestNoAcquireFollowsATokenThatIsNotAboveAnEarlierOne(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("acquire", fakeReply{status: 200, body: grant("x")})
		for _, code := range []Code{"", ErrClusterRolledBack, ErrClusterRolledBack} {
			err := c.WithLease(t.Context(), "x", Options{}, func(context.Context, Lease) error { return nil })
			expect(t, "code", codeOf(err), code)
		}
		time.Sleep(time.Second)
		expect(t, "acquires", len(f.received("acquire")), 2)
		expect(t, "releases", len(f.received("release")), 2)
	})
}
