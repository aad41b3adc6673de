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
	leases []*leasehold.Lease
	offset int
}

func (t *tenure) emit(event string, keys object) {
	keys["id"], keys["name"] = t.ID, t.leases[0].Name()
	emit(event, keys)
}

// work is what hold, lead and partitions run.
func (c *command) work(ctx context.Context, leases []*leasehold.Lease) error {
	t := &tenure{command: c, leases: leases}
	t.offset, _ = strconv.Atoi(string(leases[0].Record().Content))
	c.lease.Store(leases[0])
	t.emit("started", object{
		"tokens": convert(leases, func(l *leasehold.Lease) any { return decimal(l.Token()) }),
		"records": convert(leases, func(l *leasehold.Lease) any {
			if record := l.Record(); record.Version != 0 {
				return string(record.Content)
			}
			return nil
		}),
	})
	defer t.emit("stopped", object{})

	var ticks <-chan time.Time
	if c.Steps {
		ticks = time.Tick(stepInterval)
	}
	for checks := c.Steps; ; {
		if checks {
			if err := t.step(ctx); err != nil {
				t.interrupt(ctx, "check", err)
				return nil
			}
		}
		select {
		case <-ticks:
		case <-ctx.Done():
			t.interrupt(ctx, "signal", context.Cause(ctx))
			return nil
		case order := <-c.orders:
			switch order.Op {
			case "finish":
				return nil
			case "fail":
				return errWorkFailed
			}
			time.Sleep(milliseconds(order.MS))
		}
		checks = true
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

func (t *tenure) interrupt(ctx context.Context, by string, cause error) {
	keys := object{"by": by, "reason": nil}
	var loss *leasehold.Error
	if errors.As(cause, &loss) && loss.Code == leasehold.ErrLost {
		keys["reason"] = loss.Reason
	}
	t.emit("interrupted", keys)
	time.Sleep(milliseconds(t.CleanupMS))
	if t.SaveAtEnd != nil {
		_ = t.leases[0].Save(context.WithoutCancel(ctx), []byte(*t.SaveAtEnd))
	}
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
