//go:build unix && server

// These tests need the program "leasehold" in PATH: go test -tags server ./leaseholdtest

package leaseholdtest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"leasehold.invalid/leasehold"
)

func TestRealLeaseFollowsTheRules(t *testing.T) {
	t.Setenv("LEASEHOLD_TLS", "/of/another/cluster")
	for name, rule := range rules {
		t.Run(name, func(t *testing.T) {
			server, options, hasRun := Start(t), leasehold.Options{TTL: 6 * time.Second, Grace: graces[name]}, false
			ctx, stop := context.WithCancel(context.Background())
			defer stop()
			err := server.Client.WithLease(ctx, "x", options, func(ctx context.Context, lease leasehold.Lease) error {
				rule(t, subject{lease, ctx, stop, func() { server.Revoke("x") }})
				hasRun = true
				return nil
			})
			if !hasRun {
				t.Fatal(err)
			}
		})
	}
}

func awaitLease(client *leasehold.Client, name string) error {
	work := func(context.Context, leasehold.Lease) error { return nil }
	return client.WithLease(context.Background(), name, leasehold.Options{Wait: time.Minute}, work)
}

func TestOutageEndsALeaseAndPasses(t *testing.T) {
	server, ctx := Start(t), context.Background()
	lease, err := server.Client.Acquire(ctx, "x", leasehold.AcquireOptions{TTL: time.Second, Wait: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	server.Pause()
	<-lease.Lost()
	server.Resume()
	expectError(t, lease.Release(ctx), leasehold.ErrLost)
	expectError(t, awaitLease(server.Client, "x"), nil)
}

func TestLeaseIsTransferredToAListedWaiter(t *testing.T) {
	client, ctx, granted := Start(t).Client, context.Background(), make(chan error)
	expectError(t, client.WithLease(ctx, "x", leasehold.Options{}, func(workCtx context.Context, lease leasehold.Lease) error {
		go func() { granted <- awaitLease(client, "x") }()
		for ; ; time.Sleep(10 * time.Millisecond) {
			if waiters, err := client.Waiters(workCtx, "x"); err != nil {
				return err
			} else if len(waiters) > 0 {
				return lease.Transfer(waiters[0].ClaimID)
			}
		}
	}), nil)
	expectError(t, <-granted, nil)
}

func TestClientOfTheEnvironmentReachesNoOtherClusterDuringATest(t *testing.T) {
	var requests atomic.Int64
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer other.Close()
	newClient := func(t *testing.T, endpoints string) *leasehold.Client {
		t.Setenv("LEASEHOLD_ENDPOINTS", endpoints)
		client, err := leasehold.New(leasehold.Config{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		return client
	}
	runJob := func(client *leasehold.Client) error {
		work := func(context.Context, leasehold.Lease) error { return nil }
		_, err := client.RunJob(context.Background(), "x", leasehold.Job{OnceFor: "today"}, leasehold.JobOptions{}, work)
		return err
	}
	earlier := newClient(t, other.URL)
	t.Run("with a server", func(t *testing.T) {
		server := Start(t)
		expectError(t, runJob(earlier), leasehold.ErrUsage)
		expectError(t, runJob(newClient(t, other.URL)), leasehold.ErrUsage)
		expectError(t, runJob(newClient(t, strings.Join(server.Config.Endpoints, ","))), nil)
	})
	if count := requests.Load(); count != 0 {
		t.Fatalf("the other cluster has got %d requests", count)
	}

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go earlier.Get(ctx, "x")
	for deadline := time.Now().Add(serverTimeout); requests.Load() == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the client is still blocked after the test")
		}
	}
}

func TestPausedServerEndsWithItsTest(t *testing.T) {
	var server *Server
	t.Run("owner", func(t *testing.T) {
		server = Start(t)
		server.Pause()
	})
	expectError(t, syscall.Kill(server.pids[0], 0), syscall.ESRCH)
}

type panickingTest struct{ testing.TB }

func (panickingTest) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func TestFailedStartIsExplained(t *testing.T) {
	for program, words := range map[string]string{"/missing": "install leasehold-server", "false": "exit status 1"} {
		t.Run(words, func(t *testing.T) {
			defer func() {
				if message := fmt.Sprint(recover()); !strings.Contains(message, words) {
					t.Errorf("got %q", message)
				}
			}()
			StartProgram(panickingTest{t}, program)
		})
	}
}
