package leasehold

import (
	"cmp"
	"math"
	"time"
)

// Forever is a wait without a limit.
const Forever time.Duration = math.MaxInt64

// Capacities other than a number of holders.
const (
	// Shared is the capacity of a reader. Any number of readers hold a lease together, but none beside a writer.
	Shared = -1
	// Unlimited is the capacity of a service member. Only [Client.Register] uses it.
	Unlimited = -2
)

const defaultTTL = 15 * time.Second

// Options describe a claim on a lease. The zero value asks for an exclusive lease with a TTL of 15 s, without waiting.
type Options struct {
	// TTL is how long the lease outlives its last renewal, from 500 ms to 24 h. The default is 15 s. A shorter TTL
	// replaces a dead holder sooner, and a longer one outlasts longer outages.
	TTL time.Duration
	// Wait is how long [Client.Hold] and [Client.HoldAll] wait in the queue. It is 0, at least 1 ms, or [Forever].
	Wait time.Duration
	// Capacity is how many holders the claim allows at once: 1 by default, the size of a semaphore, or [Shared].
	// [Client.Register] and [Client.Partitions] ignore it.
	Capacity int
	// Value is data that others can read, such as an address. It has at most 4 KiB.
	Value []byte
	// LockDelay is how long the lease stays blocked for others after it has expired. It is at most 24 h.
	LockDelay time.Duration
}

// withDefaults checks the options for a claim on these names, and fills in missing ones.
func (o Options) withDefaults(names ...string) (Options, error) {
	for _, name := range names {
		if err := checkName(name); err != nil {
			return o, err
		}
	}
	if o.TTL < 0 || o.Wait < 0 || o.LockDelay < 0 || o.Capacity < Shared {
		return o, newError(ErrUsage, "the TTL, the wait, the capacity and the lock-delay must not be negative")
	}
	if err := cmp.Or(checkUnit("TTL", o.TTL, ErrTTLOutOfRange), checkUnit("Wait", o.Wait, ErrUsage)); err != nil {
		return o, err
	}
	o.TTL, o.Capacity = cmp.Or(o.TTL, defaultTTL), cmp.Or(o.Capacity, 1)
	return o, checkValue(o.Value)
}

// checkUnit refuses a positive duration below 1 ms. It is a number without a unit, such as "Wait: 30".
func checkUnit(field string, d time.Duration, code Code) error {
	if 0 < d && d < time.Millisecond {
		return newError(code, "%s is %v, which is below 1ms; for seconds, multiply by time.Second", field, d)
	}
	return nil
}
