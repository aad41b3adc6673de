// Package leaseholdtest helps to test code that uses leases. [NewLease] returns a fake for a unit test of work, and
// [Start] runs the real server.
package leaseholdtest

import (
	"bytes"
	"cmp"
	"context"
	"sync"
	"testing"
	"time"

	"leasehold.invalid/leasehold"
)

// LeaseConfig describes a fake lease.
type LeaseConfig struct {
	// Name defaults to that of the test.
	Name string
	// Token defaults to a number that fits neither 32 bits nor a float64.
	Token uint64
	// Record is what an earlier holder has saved. With nil, there is no record.
	Record []byte
	// Occurrence is that of a job.
	Occurrence string
	// Grace is that of the options. If it is positive, Stop does not cancel the context. It never runs out.
	Grace time.Duration
}

// A Lease is a [leasehold.Lease] without a server. It has no timers and no limits, so it ends only when the test says so.
type Lease struct {
	config          LeaseConfig
	ctx, stopping   context.Context
	interrupt, stop context.CancelCauseFunc
	lost            chan struct{}

	mu     sync.Mutex
	ending error
	record leasehold.Record
	value  []byte
}

// NewLease returns a lease that is held until the end of the test. Pass it to the work, with [Lease.Context].
func NewLease(t testing.TB, config LeaseConfig) *Lease {
	config.Name, config.Token = cmp.Or(config.Name, t.Name()), cmp.Or(config.Token, 1<<53+1)
	l := &Lease{config: config, lost: make(chan struct{}), record: leasehold.Record{Name: config.Name}}
	if config.Record != nil {
		l.record.Content, l.record.Version = bytes.Clone(config.Record), 1
	}
	l.ctx, l.interrupt = context.WithCancelCause(context.Background())
	l.stopping, l.stop = context.WithCancelCause(l.ctx)
	t.Cleanup(func() { _ = l.end("released", false) })
	return l
}

// Context returns the context for the work.
func (l *Lease) Context() context.Context { return l.ctx }

// Partition returns a partition that is owned through this lease.
func (l *Lease) Partition(number int) leasehold.Partition {
	return leasehold.Partition{Lease: l, Number: number}
}

// Stop begins an orderly stop. As with a real lease, it cancels the context unless there is a grace.
func (l *Lease) Stop() {
	if l.config.Grace == 0 {
		l.interrupt(nil)
	}
	l.stop(nil)
}

// Lose ends the lease with the reason "revoked".
func (l *Lease) Lose() { _ = l.end("revoked", true) }

// Value returns the value of the last Update.
func (l *Lease) Value() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Clone(l.value)
}

// Name implements [leasehold.Lease].
func (l *Lease) Name() string { return l.config.Name }

// Token implements [leasehold.Lease].
func (l *Lease) Token() uint64 { return l.config.Token }

// Occurrence implements [leasehold.Lease].
func (l *Lease) Occurrence() string { return l.config.Occurrence }

// Check implements [leasehold.Lease].
func (l *Lease) Check() error { return l.whileHeld(context.Background(), func() {}) }

// ValidFor returns 15 s, or 0 if the lease has ended.
func (l *Lease) ValidFor() time.Duration {
	if l.Check() != nil {
		return 0
	}
	return 15 * time.Second
}

// Stopping implements [leasehold.Lease].
func (l *Lease) Stopping() <-chan struct{} { return l.stopping.Done() }

// Lost implements [leasehold.Lease].
func (l *Lease) Lost() <-chan struct{} { return l.lost }

// Record returns what the work has saved last, also after the lease has ended.
func (l *Lease) Record() leasehold.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	record := l.record
	record.Content = bytes.Clone(record.Content)
	return record
}

// Save implements [leasehold.Lease]. Like a real save, it fails if ctx has ended.
func (l *Lease) Save(ctx context.Context, content []byte) error {
	return l.whileHeld(ctx, func() { l.record.Content, l.record.Version = bytes.Clone(content), l.record.Version+1 })
}

// Reload implements [leasehold.Lease].
func (l *Lease) Reload(ctx context.Context) (leasehold.Record, error) {
	if err := cmp.Or(l.Check(), ctx.Err()); err != nil {
		return leasehold.Record{}, err
	}
	return l.Record(), nil
}

// Update implements [leasehold.Lease].
func (l *Lease) Update(ctx context.Context, value []byte) error {
	return l.whileHeld(ctx, func() { l.value = bytes.Clone(value) })
}

// Transfer ends the lease with the reason "transferred". It accepts any claim.
func (l *Lease) Transfer(leasehold.ClaimID) error { return l.end("transferred", false) }

func (l *Lease) end(reason string, isLoss bool) error {
	return l.whileHeld(context.Background(), func() {
		l.ending = &leasehold.Error{
			Code: leasehold.ErrLost, Class: leasehold.ClassEnded, Name: l.Name(), Reason: reason,
			Message: "the fake lease " + l.Name() + " was " + reason,
		}
		if isLoss {
			close(l.lost)
		}
		l.interrupt(l.ending)
	})
}

func (l *Lease) whileHeld(ctx context.Context, change func()) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := cmp.Or(l.ending, ctx.Err()); err != nil {
		return err
	}
	change()
	return nil
}
