package leasehold

import (
	"context"
	"time"
)

// A Lease is one tenure of a lease, from its grant until its work returns or it is lost. It is safe for concurrent use.
//
// Package leaseholdtest has a fake. Later versions can add methods, so other implementations should embed a Lease.
type Lease interface {
	// Name returns the name of the lease.
	Name() string

	// Token returns the fencing token. Each grant has a higher one than all grants before it. Pass it to the resource
	// that the lease protects, which refuses tokens below the highest that it has seen.
	Token() uint64

	// Occurrence returns the occurrence of a job, or "" for other leases.
	Occurrence() string

	// Check returns nil while the lease is held, also in an orderly stop and in the time that a revocation has added.
	// Afterwards it returns an [Error] with the code [ErrLost]. It reads the clock and sends no request, so it is cheap,
	// and notices at once that the process was paused. If it succeeds, it counts as progress of the work.
	Check() error

	// ValidFor returns how long the lease stays valid without another renewal, or 0 if it has ended.
	ValidFor() time.Duration

	// Stopping returns a channel that is closed when the work should finish, and at every end of the lease.
	// With Options.Grace, the context of the work outlasts an orderly stop or a revocation with a grace by that time.
	//
	// To sleep between two polls, select on this channel and on [time.After]. That does not count as progress.
	Stopping() <-chan struct{}

	// Lost returns a channel that is closed at a loss, at the end of a grace, and when the work is overdue. A release or
	// a transfer is no loss.
	Lost() <-chan struct{}

	// Record returns the record as of the grant, or of the last Save or Reload. It sends no request.
	Record() Record

	// Save writes the record of the lease. It fails with [ErrLost] if the lease has ended, so it never overwrites the
	// record of a later holder. It retries through an outage while the lease is valid, for one TTL at most. Concurrent
	// saves take turns. It counts as progress, as Check does. After [ErrLost], the next holder may find either record.
	//
	// To save after the work was interrupted, pass [context.WithoutCancel]. After the end of a grace, or if the work is
	// overdue, one more such save succeeds while the lease is held, although Check fails. It does not count as progress.
	//
	// If the lease has several holders, Save fails with [ErrVersionMismatch] after another one has written: call Reload,
	// and save again.
	Save(ctx context.Context, content []byte) error

	// Reload reads the record again, and returns it. The next Save replaces that version.
	Reload(ctx context.Context) (Record, error)

	// Update changes the value of the lease, which has at most 4 KiB. It fails with [ErrLost] if the lease has ended.
	// Concurrent updates take turns, and a delayed one never replaces a later one.
	Update(ctx context.Context, value []byte) error

	// Transfer passes the lease to a claim from [Client.Waiters]. Stop using the resource first. If the lease is
	// paused, Transfer fails with [ErrPaused], and the lease stays held. Otherwise the lease ends and its work is
	// interrupted before the request is sent, even if that fails. So Transfer takes no context, and the request timeout
	// limits it.
	Transfer(claim ClaimID) error
}
