// Package leasehold is a client of Leasehold, a replicated store of leases.
//
// A lease lets one process at a time do a job, across machines. [Client.WithLease], [Client.Lead], [Client.RunJob] and
// [Client.RunPartitions] acquire a lease, run a function, renew the lease while that function runs, and release it
// afterwards. This package calls the function the work.
//
// # When work should finish
//
// The end of the caller's context, [Client.Close] and the move of a partition are orderly stops. They close the channel
// Stopping of the [Lease], and cancel the context of the work. With Options.Grace, they cancel it only after that time,
// so that the work can finish a step. The lease is held until the work returns. So the context of the work has the
// values of the caller's context, but not its deadline.
//
// # When a lease is lost
//
// The context of the work is cancelled at once, and [context.Cause] returns an [Error] with the code [ErrLost]. Go
// cannot stop a goroutine, so the work has to return by itself, and its call waits for that. Check the lease before
// each step that must not run twice. A process can be paused after any check, so also pass the token to the resource
// that the lease protects. A [LossPolicy] can end the process at the loss.
//
// "leasehold revoke --grace" postpones the loss by about that grace minus one TTL. The channel Stopping is closed as
// soon as the client learns of the revocation, and the context is cancelled after Options.Grace, with the loss as its
// cause. Check and Save work until the loss. The call fails with [ErrLost] even if the work has returned before it.
//
// # When work hangs
//
// Work is overdue if it has not returned 1 s after the end of its grace, or 10 s after an orderly stop without a grace.
// The work and its call then see a loss with the reason "hung", and the [LossPolicy] applies. But the client logs a
// warning and keeps renewing the lease, even after [Client.Close], so that no other holder starts beside the work.
//
// Only Options.ProgressTimeout gives up on running work. That is also a loss with the reason "hung", and it ends the
// renewals. In both cases, the lease is released when the work returns.
//
// # Errors
//
// Test for a [Code] with [errors.Is], and get the [Class] from an [Error] with [errors.As]. A request that fails has
// changed nothing, unless its code is [ErrOutcomeUnknown] or [ErrLost]: a write that was in flight at a loss may have
// taken effect before it. If a context ends a call, the error matches the error of that context.
package leasehold

// Version is the version of this library.
const Version = "0.4.0"
