package leasehold

import (
	"bytes"
	"cmp"
	"math"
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
	defaultReplacementTimeout = 10 * time.Minute
	// returnTimeout is how long interrupted work may take to return, unless the options have another time.
	returnTimeout = 10 * time.Second
	// returnTimeoutAfterGrace is how long work may take to return after the end of its grace has interrupted it.
	returnTimeoutAfterGrace = time.Second
)

// Options are for [Client.WithLease] and [Client.WithLeases]. The options of the other calls have some of these fields,
// with the same meaning. A zero field has its default.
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
	// Grace is how long work may run after an orderly stop before its context is cancelled. Then the lease allows
	// only one more Save, and the work is overdue unless it returns within 1 s. By default, there is no grace: the context
	// is cancelled at once, and the work is overdue after 10 s. Overdue work sees a loss, but its lease is still renewed.
	Grace time.Duration
	// ProgressTimeout is how long work may run without calling Check or Save on a usable lease. Then the lease is no
	// longer renewed, even if the work is overdue or the client is closed. By default, it is renewed until the work returns.
	ProgressTimeout time.Duration
	// OnLoss says what else happens at a loss. The context of the work is always cancelled.
	OnLoss LossPolicy
}

// AcquireOptions are for [Client.Acquire]. [Options] describes the fields.
type AcquireOptions struct {
	TTL, Wait, LockDelay time.Duration
	Capacity             int
	Value                []byte
}

// LeadOptions are for [Client.Lead]. [Options] and [ErrorPolicy] describe the fields.
type LeadOptions struct {
	TTL, LockDelay, Grace, ProgressTimeout time.Duration
	Capacity                               int
	Value                                  []byte
	OnLoss                                 LossPolicy
	OnError                                ErrorPolicy
}

// PartitionOptions are for [Client.RunPartitions]. [Options] and [ErrorPolicy] describe the fields.
type PartitionOptions struct {
	TTL, LockDelay, Grace, ProgressTimeout time.Duration
	Value                                  []byte
	OnLoss                                 LossPolicy
	OnError                                ErrorPolicy
}

// JobOptions are for [Client.RunJob]. [Options] describes the fields.
type JobOptions struct {
	TTL, Wait, LockDelay, Grace, ProgressTimeout time.Duration
	Value                                        []byte
	OnLoss                                       LossPolicy
}

// RegisterOptions are for [Client.Register]. [Options] describes TTL and Value.
type RegisterOptions struct {
	TTL   time.Duration
	Value []byte
	// ReplacementTimeout is how long a disruption budget counts a lost member as unavailable. The default is 10 minutes.
	ReplacementTimeout time.Duration
}

// An ErrorPolicy says what follows when the work of a leader or a partition fails, panics or hangs.
type ErrorPolicy int

const (
	// RetryOnError releases the lease, pauses, and acquires it again. The pause grows from 200 ms to 30 s.
	RetryOnError ErrorPolicy = iota
	// StopOnError ends the call with the error of the work.
	StopOnError
)

// A LossPolicy keeps work from running beside the next holder. The zero value only logs a warning if the work has not
// returned 10 s after a loss.
type LossPolicy struct {
	// After delays Action, and skips it if the work has returned by then. With zero, Action is called at the loss, even
	// if the work has returned, and the call gives Action up to 1 s before it releases or returns. That is enough for
	// [ExitProcess].
	After time.Duration
	// Action is called at most once for each run of the work, and can run concurrently with it. It can close a
	// connection on which the work is blocked, close the client, or be [ExitProcess]. A panic is only logged. A loss
	// before the work has started does not call it.
	Action func(loss *Error)
}

func (p ErrorPolicy) check() error {
	if p != RetryOnError && p != StopOnError {
		return newError(ErrUsage, "OnError must be RetryOnError or StopOnError")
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
	if min(o.TTL, o.Wait, o.LockDelay, o.Grace, o.ProgressTimeout, o.OnLoss.After) < 0 || o.Capacity < Unlimited {
		return o, newError(ErrUsage, "the durations and the capacity in the options must not be negative")
	}
	o.TTL, o.Capacity, o.Value = cmp.Or(o.TTL, defaultTTL), cmp.Or(o.Capacity, 1), bytes.Clone(o.Value)
	return o, cmp.Or(
		checkUnit("TTL", o.TTL, ErrTTLOutOfRange),
		checkUnit("Wait", o.Wait, ErrUsage),
		checkUnit("LockDelay", o.LockDelay, ErrUsage),
		checkUnit("Grace", o.Grace, ErrUsage),
		checkUnit("ProgressTimeout", o.ProgressTimeout, ErrUsage),
		checkUnit("OnLoss.After", o.OnLoss.After, ErrUsage),
		checkValue(o.Value),
	)
}

// stopTimeout returns the time from a stop until the work is overdue.
func (o Options) stopTimeout() time.Duration {
	if o.Grace == 0 {
		return returnTimeout
	}
	return min(o.Grace, Forever-returnTimeoutAfterGrace) + returnTimeoutAfterGrace // The sum must not overflow.
}

// checkUnit refuses a positive duration below 1 ms. It is a number without a unit, such as "Wait: 30".
func checkUnit(field string, d time.Duration, code Code) error {
	if 0 < d && d < time.Millisecond {
		return newError(code, "%s is %v, which is below 1ms; for seconds, multiply by time.Second", field, d)
	}
	return nil
}
