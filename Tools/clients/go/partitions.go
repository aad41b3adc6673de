package leasehold

import (
	"cmp"
	"context"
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
	// declineInterval is the shortest time between two updates of a registration.
	declineInterval = time.Second
)

// A Partition is one part of a group, with the lease that makes this worker its owner.
type Partition struct {
	Lease
	// Number counts from 0.
	Number int
}

// RunPartitions joins a group of workers that share count partitions, from 1 to 4,096. It runs work on a goroutine of
// its own for each partition that this worker owns.
//
// A move stops the work in order, with the cause [ErrMoved]. If work returns nil or loses its lease, it runs again after
// a pause of at most 5 s. If it fails, panics or hangs, RunPartitions logs a warning and follows options.OnError. By
// default, only that partition pauses. After a hang, or three failures in a row, it is offered to other workers.
//
// When ctx ends or the client is closed, RunPartitions leaves the group, stops all work in order, waits for it, and
// returns nil. It does the same, but fails, if the cluster refuses the worker, as with [ErrPartitionCountMismatch].
func (c *Client) RunPartitions(ctx context.Context, group string, count int, options PartitionOptions, work func(context.Context, Partition) error) error {
	spec, err := newClaimSpec(Options{
		TTL: options.TTL, Wait: Forever, Value: options.Value, LockDelay: options.LockDelay,
		Grace: options.Grace, ProgressTimeout: options.ProgressTimeout, OnLoss: options.OnLoss,
	}, group, group+"/workers")
	if err = cmp.Or(err, options.OnError.check()); err != nil {
		return err
	}
	if count < 1 || count > maxPartitions {
		return newError(ErrUsage, "a group has 1 to %d partitions, not %d", maxPartitions, count)
	}
	caller := ctx
	ctx, end, err := c.beginWork(ctx, spec)
	if err != nil {
		return err
	}
	defer end()

	spec.worker, spec.partitionCount = randomID(), count
	w := &worker{
		client: c, caller: caller, group: group, spec: *spec, work: work, onError: options.OnError, plan: newPartitionPlan(count),
		cancels: make([]context.CancelCauseFunc, count), wakePublisher: make(chan struct{}, 1),
		wake: make(chan struct{}, 1), failed: make(chan struct{}), registered: make(chan struct{}),
	}
	return w.run(ctx)
}

// A worker carries out a partitionPlan.
type worker struct {
	client  *Client
	caller  context.Context
	group   string
	spec    claimSpec
	onError ErrorPolicy
	work    func(context.Context, Partition) error
	// cancels has the function that ends the latest acquire or work of each partition. Only run uses it.
	cancels []context.CancelCauseFunc
	tasks   sync.WaitGroup
	// These tell run and publishDeclines that the plan has changed.
	wake, wakePublisher chan struct{}
	// failed is closed at the first failure, and registered at the first registration.
	failed, registered chan struct{}

	mu   sync.Mutex
	plan *partitionPlan
	// registration is the latest one, which may have ended.
	registration *tenure
	// minIndex keeps nodes from answering with an older state than the worker has seen.
	minIndex   uint64
	isStopping bool
	failure    error
}

func (w *worker) run(ctx context.Context) error {
	// The worker ends its tasks itself, in the right order.
	detached := context.WithoutCancel(ctx)
	registrationCtx, leave := context.WithCancel(detached)
	partitionsCtx, giveUp := context.WithCancelCause(detached)
	left := make(chan struct{})
	w.start(func() { defer close(left); w.stayRegistered(registrationCtx) })
	w.start(func() { w.followAssignment(registrationCtx) })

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
	if codeOf(context.Cause(ctx)) == ErrLost {
		giveUp(context.Cause(ctx)) // The loss of a surrounding lease cannot wait.
	}
	leave()
	select {
	case <-left:
	case <-time.After(leaveTimeout):
	}
	giveUp(context.Cause(ctx))
	w.tasks.Wait()
	return w.failure
}

// applyPlan starts and stops partitions. It returns the timer of the plan, or nil.
func (w *worker) applyPlan(ctx context.Context) <-chan time.Time {
	w.mu.Lock()
	acquire, stop := w.plan.actions(time.Now())
	wakeAt := w.plan.wakeAt
	w.mu.Unlock()
	for _, number := range stop {
		w.cancels[number](newError(ErrMoved, "the partition %s/%d moves to another worker", w.group, number))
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
	notify(w.wake)
	notify(w.wakePublisher)
}

// fail ends the worker, unless it is already stopping.
func (w *worker) fail(err error) {
	w.update(func() {
		if !w.isStopping {
			w.isStopping, w.failure = true, err
			close(w.failed)
		}
	})
}

func (w *worker) handleRequestError(log *standbyLog, name string, err error, isFatal bool) {
	if isFatal {
		w.fail(err)
	} else {
		log.warn(w.client.log, "a request of a partition worker has failed", name, err)
	}
}

func (w *worker) runPartition(ctx context.Context, number int) {
	name, outcome := w.group+"/"+strconv.Itoa(number), workStopped
	defer w.update(func() { w.plan.handleEnd(number, outcome, time.Now()) })

	spec := w.spec
	spec.wasAccepted = true
	spec.onHang = func(loss *Error) {
		w.update(func() { w.plan.handleHang(number, time.Now()) })
		if w.onError == StopOnError && loss.isHang() {
			w.fail(loss)
		}
	}
	result := w.client.runTenure(ctx, []string{name}, &spec, func(ctx context.Context, leases []*tenure) error {
		outcome = w.runWork(ctx, leases[0], number)
		return nil
	})
	if err := result.err; err != nil && ctx.Err() == nil {
		// Another use of one partition's name must not stop the other partitions.
		w.handleRequestError(new(standbyLog), name, err, classOf(err).endsStandby(true) && codeOf(err) != ErrCapacityMismatch)
	}
}

func (w *worker) runWork(ctx context.Context, lease *tenure, number int) workOutcome {
	var starts bool
	w.update(func() { starts = !w.isStopping && w.plan.handleGrant(number, time.Now()) })
	if !starts {
		return workStopped
	}
	if err := lease.runLogged(w.caller, func() error { return w.work(ctx, Partition{lease, number}) }); err != nil {
		if w.onError == StopOnError {
			w.fail(err) // Before the release, so that the worker starts no further partitions.
		}
		return workFailed
	}
	if lease.supervisor.stopping.Err() != nil {
		return workStopped
	}
	return workSucceeded
}
