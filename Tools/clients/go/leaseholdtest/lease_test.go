package leaseholdtest

import (
	"context"
	"errors"
	"testing"
	"time"

	"leasehold.invalid/leasehold"
)

// A subject is a fake or a real lease.
type subject struct {
	leasehold.Lease
	ctx        context.Context
	stop, lose func()
}

// graces has the rules that need a grace.
var graces = map[string]time.Duration{"a grace lets work finish": time.Minute}

// rules hold for both, so that the fake cannot drift from the library.
var rules = map[string]func(*testing.T, subject){
	"a stop without a grace interrupts": func(t *testing.T, s subject) {
		stopping := s.Stopping()
		s.stop()
		<-stopping
		expectError(t, s.Check(), nil)
		expectError(t, s.Save(s.ctx, nil), context.Canceled)
		expectError(t, s.Save(context.WithoutCancel(s.ctx), nil), nil)
	},
	"a grace lets work finish": func(t *testing.T, s subject) {
		stopping := s.Stopping()
		s.stop()
		<-stopping
		expectError(t, s.Update(s.ctx, []byte("value")), nil)
		expectError(t, s.Save(s.ctx, []byte("last")), nil)
		if record, err := s.Reload(s.ctx); string(record.Content) != "last" || record.Version == 0 {
			t.Errorf("got the record %v, %v", record, err)
		}
	},
	"a loss sets all signals": func(t *testing.T, s subject) {
		stopping := s.Stopping()
		s.lose()
		<-stopping
		<-s.Lost()
		for _, err := range []error{context.Cause(s.ctx), s.Check(), s.Save(s.ctx, []byte("late")), s.Transfer(1)} {
			expectError(t, err, leasehold.ErrLost)
		}
		if s.ValidFor() != 0 || s.Record().Version != 0 {
			t.Errorf("got the validity %v and the record %v", s.ValidFor(), s.Record())
		}
	},
}

func expectError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got the error %v, want %v", err, want)
	}
}

func TestFakeFollowsTheRules(t *testing.T) {
	for name, rule := range rules {
		t.Run(name, func(t *testing.T) {
			lease := NewLease(t, LeaseConfig{Grace: graces[name]})
			rule(t, subject{lease, lease.Context(), lease.Stop, lease.Lose})
		})
	}
}
