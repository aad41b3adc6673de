// Package leasehold is a client of Leasehold, a replicated store of leases.
//
// A lease lets one process at a time do a job, across machines. [Client.Hold] and [Client.Lead] acquire a lease, run a
// function, renew the lease while that function runs, and release it afterwards. This package calls the function the
// work.
//
// # When a lease is lost
//
// The context of the work is cancelled, and [context.Cause] returns an [Error] with the code [ErrLost]. Go cannot stop
// a goroutine, so the work has to return by itself. Call [Lease.Check] before each step that must not run twice. A
// process can be paused after any check, so also pass [Lease.Token] to the resource that the lease protects.
//
// # Errors
//
// Test for a [Code] with [errors.Is], and get the details from an [Error] with [errors.As]. A request that fails has
// changed nothing, unless its code is [ErrOutcomeUnknown]. If a context ends a call, the error matches the error of
// that context.
package leasehold

// Version is the version of this library.
const Version = "0.1.0"
