package leasehold

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime/debug"
	"strconv"
	"sync"
	"time"
)

const (
	maxPartitions = 4096
	// assignmentHold is how long a node may hold the read of an assignment. A silent node is noticed only afterwards.
	assignmentHold = 5 * time.Second
	// leaveTimeout is how long a worker that stops waits for its deregistration before it gives up its partitions.
	leaveTimeout = 250 * time.Millisecond
)

// A Partition is one part of a group, with the lease that makes this worker its owner.
type Partition struct {
	*Lease
	// Number counts from 0.
	Number int
}

// Partitions joins a group of workers that share count partitions, from 1 to 4,096. It runs work on a goroutine of its
// own for each partition that this worker owns. It ignores options.Wait and options.Capacity.
//
// The context of work is cancelled when the partition moves or its lease is lost. The partition moves only after work
// has returned, so work can still call [Lease.Save]. If work returns nil or loses its lease, it runs again after a
// pause of at most 5 s.
//
// Partitions runs until ctx ends, work fails, or the cluster refuses the worker for good, as with
// [ErrPartitionCountMismatch]. It then leaves the group, waits for all work, and returns that error. If work panics,
// Partitions does the same, and then panics with the value and its stack.
func (c *Client) Partitions(ctx context.Context, group string, count int, options Options, work func(context.Context, Partition) error) error {
	options.Capacity, options.Wait = 0, 0
	options, err := options.withDefaults(group, group+"/members")
	if err != nil {
		return err
	}
	if count < 1 || count > maxPartitions {
		return newError(ErrUsage, "a group has 1 to %d partitions, not %d", maxPartitions, count)
	}
	ctx, end, err := c.begin(ctx)
	if err != nil {
		return err
	}
	defer end()

	w := &worker{
		client: c, group: group, work: work, plan: newPartitionPlan(count),
		spec:    claimSpec{Options: options, worker: 1 + rand.Uint64N(math.MaxUint64), partitionCount: count},
		cancels: make([]context.CancelCauseFunc, count),
		wake:    make(chan struct{}, 1), failed: make(chan struct{}), registered: make(chan struct{}),
	}
	return w.run(ctx)
}

// A worker carries out a partitionPlan.
type worker struct {
	client *Client
	group  string
	spec   claimSpec
	work   func(context.Context, Partition) error
	// cancels has the function that ends the latest acquire or work of each partition. Only run uses it.
	cancels []context.CancelCauseFunc
	tasks   sync.WaitGroup
	wake    chan struct{}
	// failed is closed at the first failure, and registered at the first registration.
	failed, registered chan struct{}

	mu   sync.Mutex
	plan *partitionPlan
	// minIndex keeps nodes from answering with an older state than the worker has seen.
	minIndex   uint64
	isStopping bool
	failure    error
	panicText  string
}

func (w *worker) run(ctx context.Context) error {
	// The worker ends its tasks itself, in the right order.
	detached := context.WithoutCancel(ctx)
	memberCtx, leave := context.WithCancel(detached)
	partitionsCtx, giveUp := context.WithCancelCause(detached)
	left := make(chan struct{})
	w.start(func() { defer close(left); w.stayRegistered(memberCtx) })
	w.start(func() { w.followAssignment(memberCtx) })

	for isRunning := true; isRunning; {
		timer := w.applyPlan(partitionsCtx)
		select {
		case <-timer:
		case <-w.wake:
		case <-w.failed:
			isRunning = false
		case <-ctx.Done():
			isRunning = false
		}
	}

	// The others learn of the departure first, so that they wait in the queues when the partitions are released.
	w.update(func() { w.isStopping = true })
	leave()
	select {
	case <-left:
	case <-time.After(leaveTimeout):
	}
	giveUp(context.Cause(ctx))
	w.tasks.Wait()
	if w.panicText != "" {
		panic(w.panicText)
	}
	if w.failure != nil {
		return w.failure
	}
	return contextError(ctx)
}

// applyPlan starts and stops partitions. It returns the timer of the plan, or nil.
func (w *worker) applyPlan(ctx context.Context) <-chan time.Time {
	w.mu.Lock()
	acquire, stop := w.plan.actions(time.Now())
	wakeAt := w.plan.wakeAt
	w.mu.Unlock()
	for _, number := range stop {
		w.cancels[number](nil)
	}
	for _, number := range acquire {
		ctx, cancel := context.WithCancelCause(ctx)
		w.cancels[number] = cancel
		w.start(func() { defer cancel(nil); w.runPartition(ctx, number) })
	}
	if wakeAt.IsZero() {
		return nil
	}
	return time.After(time.Until(wakeAt))
}

func (w *worker) start(task func()) {
	w.tasks.Add(1)
	go func() {
		defer w.tasks.Done()
		task()
	}()
}

// update changes the state under the mutex, and lets run apply the plan.
func (w *worker) update(change func()) {
	w.mu.Lock()
	change()
	w.mu.Unlock()
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// fail ends the worker. The first error counts.
func (w *worker) fail(err error) {
	w.update(func() {
		if w.failure == nil {
			w.failure = err
			close(w.failed)
		}
	})
}

// handleRequestError ends the worker if a request is invalid. Everything else is retried.
func (w *worker) handleRequestError(name string, err error) {
	if code := codeOf(err); isInvalid(code) || code == ErrDeadlock {
		w.fail(err)
	} else {
		w.client.log.warn("a request of a partition worker has failed", "name", name, "error", err)
	}
}

func (w *worker) runPartition(ctx context.Context, number int) {
	name := w.group + "/" + strconv.Itoa(number)
	defer func() {
		if value := recover(); value != nil {
			text := fmt.Sprintf("%v\n\nin the work of %s: %s", value, name, debug.Stack())
			w.update(func() { w.panicText = text })
			w.fail(errors.New(text))
		}
		w.update(func() { w.plan.handleEnd(number, time.Now()) })
	}()

	spec := w.spec
	spec.Capacity, spec.Wait = 1, Forever
	result := w.client.runTenure(ctx, []string{name}, &spec, func(ctx context.Context, leases []*Lease) error {
		var starts bool
		w.update(func() { starts = !w.isStopping && w.plan.handleGrant(number, time.Now()) })
		if !starts {
			return nil
		}
		err := w.work(ctx, Partition{leases[0], number})
		// The worker fails before the release, so that it does not get further partitions in the meantime.
		if err != nil && !isCancellation(ctx, err) && leases[0].Check() == nil {
			w.fail(err)
		}
		return err
	})
	if result.err != nil && !result.hasRun && ctx.Err() == nil {
		w.handleRequestError(name, result.err)
	} else if result.err != nil && result.loss != nil {
		w.client.log.warn("the work has failed after a loss", "name", name, "error", result.err)
	}
}
