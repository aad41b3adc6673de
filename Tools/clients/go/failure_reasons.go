package leasehold

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

const (
	// maxReasonBytes is what the cluster keeps of the reason of a failure.
	maxReasonBytes = 128
	reasonPanic    = "panic"
)

// A panicError is a panic that the client has recovered from.
type panicError struct{ error }

// errorType names an error without its message, which can hold secrets. It looks through the wrappers of the packages
// fmt and errors, and prefers any other type to that of errors.New.
func errorType(err error) string {
	var wrapped []error
	name := fmt.Sprintf("%T", err)
	switch name {
	case "*fmt.wrapError":
		wrapped = []error{errors.Unwrap(err)}
	case "*fmt.wrapErrors", "*errors.joinError":
		wrapped = err.(interface{ Unwrap() []error }).Unwrap()
	}
	if _, isPanic := err.(panicError); isPanic {
		return reasonPanic
	}
	for _, inner := range wrapped {
		if inner == nil {
			continue
		}
		if name = errorType(inner); name != "*errors.errorString" {
			break
		}
	}
	return name
}

// handleReturn keeps the type of an error of the work, unless the error says only that the work was stopped.
func (s *supervisor) handleReturn(caller context.Context, err error) {
	if caller.Err() != nil {
		// Work that uses the context of the caller itself can return before the stop has reached its lease.
		s.stop(context.Cause(caller))
	}
	s.errorType = ""
	if err != nil && !s.repeatsSignal(err) && !errors.Is(err, caller.Err()) {
		s.errorType = errorType(err)
	}
}

// failureReason returns "" unless the work has failed or hung, or is a job that was stopped (rule 12). The loss can be nil.
func (s *supervisor) failureReason(loss *Error) string {
	switch {
	case loss.isHang():
		return "the work has hung"
	case s.errorType != "":
		return s.errorType
	case s.spec.job.Occurrence == "":
		return ""
	}
	// Any other cause of the context is an error of the program, whose message must not be sent.
	cause := loss
	if cause == nil && !errors.As(contextError(s.stopping), &cause) {
		return "stopped: the call was cancelled"
	}
	switch {
	case cause.Code == ErrStopped:
		return "stopped: the client was closed"
	case cause.Reason == reasonRevoked, cause.Reason == "transferred":
		return "stopped: the lease was " + cause.Reason
	}
	return "stopped: the lease was lost"
}

// reasonHeader returns the header for the reason of a failure, or nil. Any node and any proxy accepts its value.
func reasonHeader(reason string) http.Header {
	if reason == "" {
		return nil
	}
	printable := strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, reason)
	return http.Header{"Leasehold-Failure-Reason": {printable[:min(len(printable), maxReasonBytes)]}}
}
