package leasehold

import (
	"bytes"
	"cmp"
	"math"
	"reflect"
	"time"
)

// Waits other than a length of time.
const (
	// Forever is a wait without a limit.
	Forever time.Duration = math.MaxInt64
	// NoWait fails at once if the lease is held. It is the default of all calls but [Client.RunJob].
	NoWait time.Duration = math.MinInt64
)

// Capacities other than a number of holders.
const (
	// Shared is the capacity of a reader. Any number of readers hold a lease together, but none beside a writer.
	Shared = -1
	// Unlimited is the capacity of a service member. All holders of the name must have it.
	Unlimited = -2
)

const (
	defaultTTL                = 15 * time.Second
	defaultGrace              = 10 * time.Second
	defaultLossDelay          = 10 * time.Second
	defaultReplacementTimeout = 10 * time.Minute
)

// Options describe a claim on a lease, and its work. A zero field has its default. A call fails with [ErrUsage] if a
// field is set that does not apply to it.
type Options struct {
	// TTL is how long the lease outlives its last renewal, from 500 ms to 24 h. The default is 15 s. A shorter TTL
	// replaces a dead holder sooner, and a longer one outlasts longer outages.
	TTL time.Duration
	// Wait is how long a call waits for the lease, in the queue and through outages. It is at least 1 ms, [Forever]
	// or [NoWait].
	Wait time.Duration
	// Capacity is how many holders the claim allows at once: 1 by default, the size of a semaphore, [Shared] or
	// [Unlimited].
	Capacity int
	// Value is data that others can read, such as an address. It has at most 4 KiB.
	Value []byte
	// LockDelay is how long the lease stays blocked for others after it has expired. It is at most 24 h.
	LockDelay time.Duration
	// ReplacementTimeout is how long a disruption budget counts a lost member of a service as unavailable. It applies
	// only to [Client.Register]. The default is 10 minutes.
	ReplacementTimeout time.Duration
	// Grace is how long work may run after it was asked to stop. Then it hangs. The default is 10 s.
	Grace time.Duration
	// ProgressTimeout is how long work may run without calling Check or Save on its lease. Then it hangs. By default,
	// there is no limit.
	ProgressTimeout time.Duration
	// OnLoss applies to work that does not return after a loss.
	OnLoss LossPolicy
	// OnError applies to work of [Client.Lead] and [Client.RunPartitions] that fails, panics or hangs.
	OnError ErrorPolicy
}

// An ErrorPolicy says what follows a failure of work.
type ErrorPolicy int

const (
	// RetryOnError releases the lease, pauses, and acquires it again. The pause grows from 200 ms to 30 s.
	RetryOnError ErrorPolicy = iota
	// StopOnError ends the call with the error of the work.
	StopOnError
)

// A LossPolicy limits how long work can run beside the next holder. The zero value only logs a warning.
type LossPolicy struct {
	// After is how long the work may run after the loss. The default is 10 s.
	After time.Duration
	// Action is then called once, on a goroutine of its own. It can close a connection on which the work is blocked,
	// or be [ExitProcess].
	Action func(loss *Error)
}

// refuse returns an error if one of the fields is set.
func (o Options) refuse(call string, fields ...string) error {
	for _, field := range fields {
		if !reflect.ValueOf(o).FieldByName(field).IsZero() {
			return newError(ErrUsage, "Options.%s does not apply to %s; leave it out", field, call)
		}
	}
	return nil
}

// withDefaults checks the options for a claim on these names, and fills in missing ones.
func (o Options) withDefaults(names ...string) (Options, error) {
	for _, name := range names {
		if err := checkName(name); err != nil {
			return o, err
		}
	}
	if o.Wait == NoWait {
		o.Wait = 0
	}
	if min(o.TTL, o.Wait, o.LockDelay, o.ReplacementTimeout, o.Grace, o.ProgressTimeout, o.OnLoss.After) < 0 || o.Capacity < Unlimited {
		return o, newError(ErrUsage, "the durations and the capacity in the options must not be negative")
	}
	if o.OnError != RetryOnError && o.OnError != StopOnError {
		return o, newError(ErrUsage, "Options.OnError must be RetryOnError or StopOnError")
	}
	o.TTL, o.Capacity, o.Value = cmp.Or(o.TTL, defaultTTL), cmp.Or(o.Capacity, 1), bytes.Clone(o.Value)
	o.Grace, o.OnLoss.After = cmp.Or(o.Grace, defaultGrace), cmp.Or(o.OnLoss.After, defaultLossDelay)
	return o, cmp.Or(
		checkUnit("TTL", o.TTL, ErrTTLOutOfRange),
		checkUnit("Wait", o.Wait, ErrUsage),
		checkUnit("LockDelay", o.LockDelay, ErrUsage),
		checkUnit("ReplacementTimeout", o.ReplacementTimeout, ErrUsage),
		checkUnit("Grace", o.Grace, ErrUsage),
		checkUnit("ProgressTimeout", o.ProgressTimeout, ErrUsage),
		checkUnit("OnLoss.After", o.OnLoss.After, ErrUsage),
		checkValue(o.Value),
	)
}

// checkUnit refuses a positive duration below 1 ms. It is a number without a unit, such as "Wait: 30".
func checkUnit(field string, d time.Duration, code Code) error {
	if 0 < d && d < time.Millisecond {
		return newError(code, "%s is %v, which is below 1ms; for seconds, multiply by time.Second", field, d)
	}
	return nil
}
