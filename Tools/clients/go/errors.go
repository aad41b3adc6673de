package leasehold

import (
	"context"
	"fmt"
	"time"
)

// A Code is the stable name of an error. Test for it with [errors.Is]. The page "Error codes" of the manual lists all
// codes. For one without a constant, write Code("disk_low").
type Code string

// Codes that the cluster reports.
const (
	ErrHeld                   Code = "held"                     // Another client holds the lease, or the wait has ended.
	ErrPaused                 Code = "paused"                   // An operator has paused the lease. [Error.Pause] says who and why.
	ErrVersionMismatch        Code = "version_mismatch"         // The record has another version. Read it again.
	ErrNotFound               Code = "not_found"                // There is no such record.
	ErrCapacityMismatch       Code = "capacity_mismatch"        // A service and a lease cannot have the same name.
	ErrPartitionCountMismatch Code = "partition_count_mismatch" // The group has another number of partitions.
	ErrQuotaExceeded          Code = "quota_exceeded"           // A quota is used up.
	ErrOverloaded             Code = "overloaded"               // A limit of the cluster is reached. Try again.
	ErrDenied                 Code = "denied"                   // No rule allows the request.
	ErrUnauthenticated        Code = "unauthenticated"          // The cluster refuses the certificate or the credential.
	ErrUsage                  Code = "usage"                    // An argument or a setting is invalid.
	ErrNameInvalid            Code = "name_invalid"             // A name or a label has 1 to 255 bytes of printable UTF-8.
	ErrTTLOutOfRange          Code = "ttl_out_of_range"         // The message names the range.
	ErrTooLarge               Code = "too_large"                // A value has at most 4 KiB, and a record 16 KiB.
	ErrTransferRefused        Code = "transfer_refused"         // The claim of a transfer does not wait, or cannot hold yet.
	ErrAttemptsExhausted      Code = "attempts_exhausted"       // The occurrence of a job has failed too often.

	errAlreadyDone    Code = "already_done"
	errKeyReused      Code = "key_reused"
	errNoQuorum       Code = "no_quorum"
	errNotReady       Code = "not_ready"
	errNotSupported   Code = "not_supported"
	errRequestExpired Code = "request_expired"
)

// Codes of the client.
const (
	ErrLost               Code = "lost"                // The lease was lost. [Error.Reason] says why.
	ErrUnreachable        Code = "unreachable"         // No leader was reached, and nothing has changed.
	ErrOutcomeUnknown     Code = "outcome_unknown"     // The request may have taken effect, or may still do so.
	ErrWrongCluster       Code = "wrong_cluster"       // The endpoints belong to different clusters, or to a new one.
	ErrClusterRolledBack  Code = "cluster_rolled_back" // The cluster has lost writes. An operator must restore it.
	ErrDeadlock           Code = "deadlock"            // The call would wait for a lease that its caller holds.
	ErrStaleToken         Code = "stale_token"         // The token of [Client.Check] belongs to no current holder.
	ErrStopped            Code = "stopped"             // The client was closed.
	ErrMoved              Code = "moved"               // The cause of a context: the partition goes to another worker.
	ErrTLSRequired        Code = "tls_required"        // The node or the credential needs TLS.
	ErrTLSNotEnabled      Code = "tls_not_enabled"     // The node does not use TLS.
	ErrUntrustedNode      Code = "untrusted_node"      // The certificate of the node is not trusted.
	ErrCertificateInvalid Code = "certificate_invalid" // The TLS folder or the file with the credential cannot be used.
)

// Error returns the code.
func (c Code) Error() string { return string(c) }

// A Class says what can help after an error. The cluster sends it, so it is also right for codes of later versions.
type Class string

// The classes of errors.
const (
	ClassFinal       Class = "final"       // No retry helps.
	ClassAccess      Class = "access"      // The identity or the settings of the client were refused.
	ClassBusy        Class = "busy"        // The request was refused, and waiting can cure that.
	ClassUnavailable Class = "unavailable" // Nothing has happened. Try again.
	ClassUnknown     Class = "unknown"     // The request may have taken effect.
	ClassEnded       Class = "ended"       // The claim is gone.
)

// orDefault replaces a missing or unknown class by that of the HTTP status.
func (c Class) orDefault(status int) Class {
	switch {
	case c.canPass() || c == ClassFinal || c == ClassAccess || c == ClassEnded:
		return c
	case status >= 500:
		return ClassUnknown
	}
	return ClassFinal
}

func (c Class) isOutage() bool { return c == ClassUnavailable || c == ClassUnknown }

func (c Class) canPass() bool { return c.isOutage() || c == ClassBusy }

// endsStandby reports whether a call stops waiting. Credentials that the cluster has once accepted can work again.
func (c Class) endsStandby(wasAccepted bool) bool {
	return c == ClassFinal || c == ClassAccess && !wasAccepted
}

// ownClass returns the class of an error that the client creates. It is never applied to an error of the cluster.
func ownClass(code Code) Class {
	switch code {
	case ErrTLSRequired, ErrTLSNotEnabled, ErrUntrustedNode, ErrCertificateInvalid, ErrUnauthenticated:
		return ClassAccess
	case ErrHeld, ErrPaused, ErrClusterRolledBack:
		return ClassBusy
	case ErrUnreachable, ErrWrongCluster, errNoQuorum:
		return ClassUnavailable
	case ErrOutcomeUnknown:
		return ClassUnknown
	case ErrLost, ErrStaleToken:
		return ClassEnded
	}
	return ClassFinal
}

// An Error describes a failed request or a lost lease. Fields that do not apply to its code are zero.
type Error struct {
	Code  Code
	Class Class
	// Message says what has happened, for people. It can change between versions.
	Message string
	// Name is the lease, with [ErrLost], [ErrHeld] and [ErrDeadlock].
	Name string
	// Reason says why a claim has ended, with [ErrLost]. The cluster reports "expired", "revoked",
	// "transferred", "released", "cancelled" and "restored". The client adds "expired_locally",
	// "process_paused", "claim_unknown", "unauthorized", "stopped" and "hung".
	Reason string
	// LastAttempt says why the renewals have failed, with the reason "expired_locally". It can be nil.
	LastAttempt *FailedAttempt
	// Revocation says who has revoked the lease and why, with the reason "revoked". It can be nil.
	Revocation *Revocation
	// Pause is the pause that ends last, with [ErrPaused].
	Pause *Pause
	// Holder is the label of the present holder, with [ErrHeld]. It is empty if no holder is known.
	Holder string
	// Remaining is the time until the claim ends without a renewal, with [ErrHeld] and [ErrLost].
	Remaining time.Duration

	// lastCode is the last failure of a request whose outcome is unknown. It must not match in errors.Is, because it
	// says that nothing has changed.
	lastCode Code
	// predecessor can be set with ErrWrongCluster: see clusterReport.
	predecessor string
	// doneBy is set with errAlreadyDone.
	doneBy *JobRun
	// rank orders the failures of attempts.
	rank rank
	// contextErr is set if a context has ended a request whose outcome is unknown.
	contextErr error
}

// A Revocation says who has revoked a lease, and why.
type Revocation struct {
	// By is the verified identity of the administrator, or else the name that they have given.
	By string
	// Note is empty if they have given no reason.
	Note string
}

// Error returns the message and the code.
func (e *Error) Error() string { return fmt.Sprintf("leasehold: %s (%s)", e.Message, e.Code) }

// Is reports whether target is the code of e.
func (e *Error) Is(target error) bool { return target == error(e.Code) }

// Unwrap returns the error of the context that has ended a request whose outcome is unknown, or nil.
func (e *Error) Unwrap() error { return e.contextErr }

func newError(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Class: ownClass(code), Message: fmt.Sprintf(format, args...), rank: codeRanks[code]}
}

// unreachableError returns an error whose code does not determine its rank.
func unreachableError(r rank, format string, args ...any) *Error {
	err := newError(ErrUnreachable, format, args...)
	err.rank = r
	return err
}

// codeOf returns the code of err itself. It ignores wrapped errors, which can concern another lease.
func codeOf(err error) Code {
	if e, ok := err.(*Error); ok {
		return e.Code
	}
	return ""
}

// classOf is like codeOf.
func classOf(err error) Class {
	if e, ok := err.(*Error); ok {
		return e.Class
	}
	return ""
}

// isHang accepts nil.
func (e *Error) isHang() bool { return e != nil && e.Reason == reasonHung }

// endReason returns why a claim has ended, or "" if err says nothing about that.
func endReason(err error) string {
	e, ok := err.(*Error)
	switch {
	case !ok || e.Class != ClassEnded:
		return ""
	case e.Reason != "":
		return e.Reason
	}
	return string(e.Code)
}

var lossDescriptions = map[string]string{
	"expired_locally": "no renewal was confirmed before the TTL had passed",
	"process_paused":  "the process was paused, and could not renew it in time",
	"expired":         "the cluster received no renewal before the TTL had passed",
	"released":        "it was released",
	reasonRevoked:     "an administrator has revoked it",
	"transferred":     "its holder gave it up by starting a transfer, whatever the result",
	"restored":        "the cluster was restored from a backup",
	"claim_unknown":   "the cluster does not know the claim",
	"unauthorized":    "this client may no longer hold it",
	reasonStopped:     "its client was closed, and no longer renewed it",
	reasonHung:        "its work has hung beyond its grace or its progress timeout",
}

func lostError(name, reason string) *Error {
	description, ok := lossDescriptions[reason]
	if !ok {
		description = reason
	}
	err := newError(ErrLost, "the lease %s was lost: %s", name, description)
	err.Name, err.Reason = name, reason
	return err
}

// reportedLoss returns the loss that an error of the cluster reports, or nil.
func reportedLoss(name string, err error) *Error {
	reason := endReason(err)
	if reason == "" {
		return nil
	}
	loss := lostError(name, reason)
	if revocation := err.(*Error).Revocation; revocation != nil {
		loss.Revocation = revocation
		loss.Message = fmt.Sprintf("the lease %s was lost: it was revoked %s", name, attribution(revocation.By, revocation.Note))
	}
	return loss
}

func attribution(by, note string) string {
	if note == "" {
		return "by " + by
	}
	return "by " + by + ": " + note
}

// contextError returns the error of a call that ctx has ended. It includes only a loss or the closing of the client as
// the cause. Any other cause, such as the error of another goroutine, would look like the result of this call.
func contextError(ctx context.Context) error {
	if cause := context.Cause(ctx); codeOf(cause) == ErrLost || codeOf(cause) == ErrStopped {
		return fmt.Errorf("%w: %w", ctx.Err(), cause)
	}
	return ctx.Err()
}
