package leasehold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	reasonHung = "hung"
	// lostExitStatus is also the status of "leasehold run" after a loss.
	lostExitStatus = 79
	// actionTimeout limits the wait for the action of a loss policy, because that action may wait for the call.
	actionTimeout = time.Second
	// The range of times between two warnings of overdue work.
	minOverdueLogGap, maxOverdueLogGap = 10 * time.Second, time.Hour
)

// ExitProcess is an action for a [LossPolicy]. It ends the process with the status 79, and runs no deferred functions.
// It first writes the loss to standard error, unless that would block.
func ExitProcess(loss *Error) {
	if !isStderrFull() {
		// Another writer can still fill the pipe, or a disk can hang.
		time.AfterFunc(logFlushTimeout, func() { os.Exit(lostExitStatus) })
		signal.Ignore(syscall.SIGPIPE) // A pipe without a reader must not change the exit status.
		fmt.Fprintf(os.Stderr, "%v; exiting, as the loss policy requires\n", loss)
	}
	os.Exit(lostExitStatus)
}

// A supervisor has the two signals of one run of work, and notices when that work hangs.
type supervisor struct {
	client *Client
	spec   *claimSpec
	leases []*tenure
	// shutdown ends with the context of the caller, and at a loss. It starts the time after which the work is overdue.
	shutdown      context.Context
	beginShutdown context.CancelCauseFunc
	// stopping asks the work to finish, at a shutdown or a revocation. workCtx interrupts it.
	stopping, workCtx context.Context
	stop, cancelWork  context.CancelCauseFunc
	// losses carries the first loss to monitor.
	losses chan *Error
	// actionDone is closed when the action of the loss policy has returned, or has had its time.
	actionDone      chan struct{}
	hasCalledAction atomic.Bool
	progressAt      atomic.Int64
	// errorType is set if the work has failed. Only the goroutine of the work uses it.
	errorType string
}

func (c *Client) newSupervisor(ctx context.Context, spec *claimSpec) *supervisor {
	s := &supervisor{client: c, spec: spec, losses: make(chan *Error, 1), actionDone: make(chan struct{})}
	s.shutdown, s.beginShutdown = context.WithCancelCause(ctx)
	s.stopping, s.stop = context.WithCancelCause(s.shutdown)
	s.workCtx, s.cancelWork = context.WithCancelCause(context.WithoutCancel(ctx))
	return s
}

// interrupt sets both signals.
func (s *supervisor) interrupt(cause error) {
	s.cancelWork(cause)
	s.beginShutdown(cause)
}

func (s *supervisor) handleLoss(loss *Error) {
	s.interrupt(loss)
	select {
	case s.losses <- loss:
	default:
	}
}

func (s *supervisor) recordProgress() {
	if s.spec.ProgressTimeout > 0 {
		s.progressAt.Store(int64(s.client.now()))
	}
}

// repeatsSignal reports whether an error of the work says only that it was stopped.
func (s *supervisor) repeatsSignal(err error) bool {
	if s.stopping.Err() == nil {
		return false
	}
	isCause := errors.Is(err, context.Cause(s.stopping)) || errors.Is(err, context.Cause(s.workCtx))
	isFromLease := slices.ContainsFunc(s.leases, func(lease *tenure) bool { return errors.Is(err, lease.err()) })
	return errors.Is(err, context.Canceled) || isCause || isFromLease
}

// A workFunc is work under all leases of a call.
type workFunc func(context.Context, []*tenure) error

// run calls work on this goroutine.
func (s *supervisor) run(work workFunc) error {
	// The channel has no buffer, so no hang is reported after run has returned.
	returned := make(chan struct{})
	s.recordProgress()
	go s.monitor(returned)
	defer func() { returned <- struct{}{} }()
	outer, _ := s.workCtx.Value(heldLeasesKey{}).([]*tenure)
	return work(context.WithValue(s.workCtx, heldLeasesKey{}, slices.Concat(outer, s.leases)), s.leases)
}

// monitor applies the grace, the progress timeout and the loss policy until the work has returned.
func (s *supervisor) monitor(returned <-chan struct{}) {
	var (
		shutdown, losses                             = s.shutdown.Done(), s.losses
		grace, hang, progress, policyDelay, reminder <-chan time.Time
		loss                                         *Error
		stoppedAt                                    time.Time
		reminderGap                                  = minOverdueLogGap
		// isInLastSecond lasts from the end of the grace until the work hangs.
		isInLastSecond bool
		// isOverdue says that the work has hung with a lease that was still renewed.
		isOverdue bool
	)
	if s.spec.ProgressTimeout > 0 {
		progress = time.After(s.spec.ProgressTimeout)
	}
	for {
		select {
		case <-returned:
			return
		case <-shutdown:
			shutdown = nil
			stoppedAt = time.Now()
			if s.spec.Grace > 0 {
				grace = time.After(s.spec.Grace)
			} else {
				hang = time.After(returnTimeout)
			}
			// The lost lease can be that of a surrounding call.
			if cause := context.Cause(s.shutdown); s.spec.Grace == 0 || codeOf(cause) == ErrLost {
				s.cancelWork(cause)
			}
		case <-grace:
			for _, lease := range s.leases {
				lease.interrupt()
			}
			isInLastSecond = true
			hang = time.After(returnTimeoutAfterGrace)
		case <-hang:
			isInLastSecond = false
			for _, lease := range s.leases {
				s.reportHang(lease.markOverdue())
			}
			if isOverdue = s.warnOfOverdueWork(stoppedAt); isOverdue {
				reminder = time.After(reminderGap)
			}
		case <-reminder:
			if s.warnOfOverdueWork(stoppedAt) {
				reminderGap = min(2*reminderGap, maxOverdueLogGap)
				reminder = time.After(reminderGap)
			}
		case <-progress:
			if idle := s.client.now() - instant(s.progressAt.Load()); idle < s.spec.ProgressTimeout {
				progress = time.After(s.spec.ProgressTimeout - idle)
			} else {
				s.handleProgressTimeout(isInLastSecond)
			}
		case loss = <-losses:
			losses = nil
			policyDelay = time.After(cmp.Or(s.spec.OnLoss.After, returnTimeout))
			go s.applyImmediatePolicy(loss)
		case <-policyDelay:
			go s.callLossAction(loss)
			if hasOwnWarning := isOverdue && loss.isHang(); !hasOwnWarning {
				s.client.log.warn("the work is still running after a loss", "name", loss.Name, "reason", loss.Reason)
			}
		}
	}
}

// applyImmediatePolicy calls the action of a policy without a delay. The loss can be nil.
func (s *supervisor) applyImmediatePolicy(loss *Error) {
	if loss != nil && s.spec.OnLoss.After == 0 {
		s.callLossAction(loss)
	}
}

// callLossAction calls the action once. It returns when the action has returned, or has run for actionTimeout.
func (s *supervisor) callLossAction(loss *Error) {
	if s.spec.OnLoss.Action == nil {
		return
	}
	if s.hasCalledAction.Swap(true) {
		<-s.actionDone
		return
	}
	defer close(s.actionDone)
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		if err := recovering(func() error { s.spec.OnLoss.Action(loss); return nil }); err != nil {
			s.client.log.warn("the action of the loss policy has failed", "name", loss.Name, "error", err)
		}
	}()
	// Short steps keep a pause of the whole process from using up the time that ExitProcess needs.
	for range actionTimeout / logFlushTimeout {
		select {
		case <-returned:
			return
		case <-time.After(logFlushTimeout):
		}
	}
}

// handleProgressTimeout ends the renewals. The leases are released only when the work has returned.
func (s *supervisor) handleProgressTimeout(isInLastSecond bool) {
	if isInLastSecond {
		// The work still has that second to return without a hang.
		for _, lease := range s.leases {
			lease.giveUp(reasonHung)
		}
		return
	}
	// After a loss, only a late return counts as a hang, because the whole process may have been paused.
	hasEnded := slices.ContainsFunc(s.leases, func(lease *tenure) bool { return lease.err() != nil })
	for _, lease := range s.leases {
		if loss := lease.end(reasonHung, true); !hasEnded {
			s.reportHang(loss)
		}
	}
}

func (s *supervisor) reportHang(loss *Error) {
	if s.spec.onHang != nil {
		s.spec.onHang(loss)
	}
}

// warnOfOverdueWork logs a warning for each lease that is still renewed, and reports whether there is one.
func (s *supervisor) warnOfOverdueWork(stoppedAt time.Time) (hasWarned bool) {
	advice := "; set ProgressTimeout to give up on such work"
	if s.spec.ProgressTimeout > 0 {
		advice = " or its ProgressTimeout ends"
	}
	message := fmt.Sprintf("the work is overdue: it has not returned %v after it was asked to stop; "+
		"the lease is renewed until it returns%s", time.Since(stoppedAt).Round(time.Second), advice)
	for _, lease := range s.leases {
		if lease.isHeld() {
			s.client.log.warn(message, "name", lease.Name(), "token", lease.token)
			hasWarned = true
		}
	}
	return hasWarned
}

// heldLeasesKey is the key under which the context of work has its leases, and those of all surrounding calls.
type heldLeasesKey struct{}

// callerHolds ignores capacities, because even a reader can wait for its own read, behind a writer.
func callerHolds(ctx context.Context, cluster, name string) bool {
	held, _ := ctx.Value(heldLeasesKey{}).([]*tenure)
	return slices.ContainsFunc(held, func(lease *tenure) bool {
		return lease.cluster == cluster && lease.Name() == name && lease.isHeld()
	})
}
