//go:build linux

package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"leasehold.invalid/leasehold"
)

const stepInterval = 10 * time.Millisecond

// A tenure is one run of the work.
type tenure struct {
	*command
	leases []leasehold.Lease
	offset int
	// interrupted is nil for a lease without work.
	interrupted <-chan struct{}
	ownOrders   chan *command
}

func (t *tenure) emit(event string, keys object) {
	keys["id"], keys["name"] = t.ID, t.leases[0].Name()
	emit(event, keys)
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

func (t *tenure) inspect() object {
	lease := t.leases[0]
	keys := object{
		"is_valid": lease.Check() == nil, "valid_for_ms": lease.ValidFor().Milliseconds(),
		"stopping": isClosed(lease.Stopping()), "interrupted": nil,
	}
	if t.interrupted != nil {
		keys["interrupted"] = isClosed(t.interrupted)
	}
	return keys
}

func (c *command) workOnOne(ctx context.Context, lease leasehold.Lease) error {
	return c.work(ctx, []leasehold.Lease{lease})
}

// work is what hold, lead, job and partitions run.
func (c *command) work(ctx context.Context, leases []leasehold.Lease) error {
	t := &tenure{command: c, leases: leases, interrupted: ctx.Done(), ownOrders: make(chan *command, 16)}
	t.offset, _ = strconv.Atoi(string(leases[0].Record().Content))
	c.latest.Store(t)
	c.tenures.Store(leases[0].Name(), t)
	var stopping <-chan struct{}
	if c.FinishMS != nil {
		stopping = leases[0].Stopping()
	}
	t.emit("started", object{
		"tokens": convert(leases, func(l leasehold.Lease) any { return decimal(l.Token()) }),
		"records": convert(leases, func(l leasehold.Lease) any {
			if record := l.Record(); record.Version != 0 {
				return string(record.Content)
			}
			return nil
		}),
	})
	defer t.emit("stopped", object{})
	if slices.Contains(c.FailNames, leases[0].Name()) && !c.hasRecovered.Load() {
		return errWorkFailed
	}
	if c.SleepMS != nil {
		select {
		case <-leases[0].Stopping():
		case <-time.After(milliseconds(*c.SleepMS)):
		}
		return t.finish(ctx)
	}
	return t.loop(ctx, stopping)
}

func (t *tenure) loop(ctx context.Context, stopping <-chan struct{}) error {
	var ticks, finished <-chan time.Time
	if t.Steps {
		ticks = time.Tick(stepInterval)
	}
	for checks := t.Steps; ; {
		if checks {
			if err := t.step(ctx); err != nil {
				return t.interrupt(ctx, "check", err)
			}
		}
		var order *command
		select {
		case <-ticks:
		case <-stopping:
			if stopping = nil; ctx.Err() == nil {
				t.emit("stopping", object{})
				finished = time.After(milliseconds(*t.FinishMS))
			}
		case <-finished:
			return t.finish(ctx)
		case <-ctx.Done():
			return t.interrupt(ctx, "signal", context.Cause(ctx))
		case order = <-t.orders:
		case order = <-t.ownOrders:
		}
		switch {
		case order == nil:
			checks = ticks != nil
		case order.Op == "finish":
			return nil
		case order.Op == "fail":
			return errWorkFailed
		case order.Op == "stall":
			ticks, checks = nil, false
		default:
			time.Sleep(milliseconds(order.MS))
			checks = true
		}
	}
}

func (t *tenure) step(ctx context.Context) error {
	now := monotonicMicroseconds()
	for _, lease := range t.leases {
		if err := lease.Check(); err != nil {
			return err
		}
	}
	t.emit("valid", object{"time_us": now})
	if len(t.Program) == 0 {
		return nil
	}
	lease := t.leases[0]
	arguments := slices.Concat(t.Program[1:], []string{lease.Name(), decimal(lease.Token()), strconv.Itoa(t.offset)})
	program := exec.Command(t.Program[0], arguments...)
	program.Stderr = os.Stderr
	if program.Run() == nil {
		t.offset++
		_ = lease.Save(context.WithoutCancel(ctx), []byte(strconv.Itoa(t.offset)))
	}
	return nil
}

func (t *tenure) interrupt(ctx context.Context, by string, cause error) error {
	keys := object{"by": by, "reason": nil}
	var loss *leasehold.Error
	isLost := slices.ContainsFunc(t.leases, func(l leasehold.Lease) bool { return isClosed(l.Lost()) })
	// In the added time of a revocation, the interruption comes before the loss.
	if errors.As(cause, &loss) && (isLost || loss.Reason == "revoked") {
		keys["reason"] = loss.Reason
	}
	t.emit("interrupted", keys)
	time.Sleep(milliseconds(t.CleanupMS))
	return t.finish(ctx)
}

func (t *tenure) finish(ctx context.Context) error {
	if t.SaveAtEnd != nil {
		_ = t.leases[0].Save(context.WithoutCancel(ctx), []byte(*t.SaveAtEnd))
	}
	if t.FailAtEnd {
		return errWorkFailed
	}
	return nil
}

// serve is the work of a service member.
func (c *command) serve(ctx context.Context, registration *leasehold.Registration) error {
	c.registration.Store(registration)
	emit("started", object{"id": c.ID, "name": c.Name})
	select {
	case <-ctx.Done():
	case order := <-c.orders:
		if order.Op == "fail" {
			return errWorkFailed
		}
	}
	return nil
}
