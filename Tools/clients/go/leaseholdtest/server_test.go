//go:build unix && server

// These tests need the program "leasehold" in PATH: go test -tags server ./leaseholdtest

package leaseholdtest

import (
	"context"
	"fmt"
	"strings"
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
	_, err = server.Client.Acquire(ctx, "x", leasehold.AcquireOptions{Wait: time.Minute})
	expectError(t, err, nil)
}

func TestLeaseIsTransferredToAListedWaiter(t *testing.T) {
	client, ctx, granted := Start(t).Client, context.Background(), make(chan error)
	expectError(t, client.WithLease(ctx, "x", leasehold.Options{}, func(workCtx context.Context, lease leasehold.Lease) error {
		go func() {
			_, err := client.Acquire(ctx, "x", leasehold.AcquireOptions{Wait: time.Minute})
			granted <- err
		}()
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
