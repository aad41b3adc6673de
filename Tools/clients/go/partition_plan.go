package leasehold

import (
	"math/big"
	"slices"
	"time"
)

const (
	// quietPeriod is how long the workers must be unchanged before an owner gives up a partition. So workers that start
	// together cause one round of moves.
	quietPeriod = time.Second
	// maxMoveDelay limits the delay of a move while the workers keep changing.
	maxMoveDelay = 5 * time.Second
	// maxWorkerPause is the longest pause before a worker tries something again.
	maxWorkerPause = 5 * time.Second
	// minShiftPause is the first pause of acquires after the assignment has changed although the workers have not.
	minShiftPause = 20 * time.Millisecond
	// After declineThreshold failures in a row, a worker declines a partition for declineStep times their number.
	declineThreshold        = 3
	declineStep, maxDecline = 20 * time.Second, 3 * time.Minute
)

type partitionPhase int

const (
	partitionIdle partitionPhase = iota
	partitionAcquiring
	partitionRunning
	// partitionEnding lasts until the work has returned and the claim is released.
	partitionEnding
)

type partitionState struct {
	phase      partitionPhase
	isAssigned bool
	startedAt  time.Time
	retryAt    time.Time
	// failures counts the runs in a row that have failed or hung, and restarts the other unplanned ends.
	failures, restarts int
	// The partition is declined while its work hangs, and before declinedUntil.
	isHung        bool
	declinedUntil time.Time
}

// A workOutcome says how the claim on a partition has ended.
type workOutcome int

const (
	// workStopped includes a move, a loss, and work that has never started.
	workStopped workOutcome = iota
	workSucceeded
	workFailed
)

// A partitionPlan makes the decisions of one worker: what to acquire, what to give up, and when to retry. It has no
// clock and does no I/O. It decides nothing about safety, which comes from the lease of each partition.
type partitionPlan struct {
	partitions []partitionState
	// changed lists the partitions to look at in the next call of actions.
	changed []int
	// wakeAt is when actions must look at all partitions, or zero.
	wakeAt time.Time

	hasAssignment  bool
	workersVersion uint64
	// changedSince is when the workers first changed after the last round of moves, and movesAt begins the next round.
	changedSince, movesAt time.Time
	// No partition is acquired before acquiresAt. pauseCount is how many such pauses have followed each other.
	acquiresAt time.Time
	pauseCount int
}

func newPartitionPlan(count int) *partitionPlan {
	return &partitionPlan{partitions: make([]partitionState, count)}
}

// handleAssignment records an assignment that differs from the one before.
func (p *partitionPlan) handleAssignment(assigned []int, workersVersion uint64, now time.Time) {
	hasChanged := false
	assigned = slices.Sorted(slices.Values(assigned))
	for number := range p.partitions {
		if _, isAssigned := slices.BinarySearch(assigned, number); isAssigned != p.partitions[number].isAssigned {
			p.partitions[number].isAssigned, hasChanged = isAssigned, true
			p.changed = append(p.changed, number)
		}
	}
	if !p.hasAssignment || workersVersion != p.workersVersion {
		p.hasAssignment, p.workersVersion = true, workersVersion
		if !now.Before(p.movesAt) {
			p.changedSince = now
		}
		p.movesAt = now.Add(min(quietPeriod, maxMoveDelay-now.Sub(p.changedSince)))
	} else if hasChanged && !now.Before(p.acquiresAt) {
		// A grant under an older assignment has changed this one. Workers that followed at once would cause the next
		// change with their own acquires and cancels, without end.
		if now.Sub(p.acquiresAt) > maxWorkerPause {
			p.pauseCount = 0
		}
		p.pauseCount++
		p.acquiresAt = now.Add(backoff(p.pauseCount, minShiftPause, maxWorkerPause))
	}
}

// handleGrant reports whether the work of a partition starts. If not, the worker releases the lease.
func (p *partitionPlan) handleGrant(number int, now time.Time) bool {
	state := &p.partitions[number]
	if state.phase != partitionAcquiring || !state.isAssigned {
		state.phase = partitionEnding
		return false
	}
	state.phase, state.startedAt = partitionRunning, now
	if now.Before(state.declinedUntil) {
		state.declinedUntil = now.Add(stableRun)
	}
	return true
}

// handleHang declines a partition until its work has returned. It can be repeated.
func (p *partitionPlan) handleHang(number int, now time.Time) {
	if state := &p.partitions[number]; !state.isHung {
		state.endRun(now)
		state.isHung, state.failures = true, max(state.failures+1, declineThreshold)
	}
}

// endRun forgets the failures before a long run.
func (s *partitionState) endRun(now time.Time) {
	if s.startedAt.IsZero() {
		return
	}
	if now.Sub(s.startedAt) > maxWorkerPause {
		s.restarts = 0
	}
	if now.Sub(s.startedAt) >= stableRun {
		s.failures = 0
	}
	s.startedAt = time.Time{}
}

// handleEnd records that the worker has neither a claim nor work for a partition. An end that the worker has not asked
// for delays the next acquire.
func (p *partitionPlan) handleEnd(number int, outcome workOutcome, now time.Time) {
	state := &p.partitions[number]
	state.endRun(now)
	switch {
	case state.isHung:
	case outcome == workFailed:
		state.failures++
	case outcome == workSucceeded:
		state.failures = 0
	}
	if state.isHung || outcome == workFailed {
		state.retryAt = now.Add(backoff(state.failures, minWorkPause, maxWorkPause))
		if state.failures >= declineThreshold {
			state.declinedUntil = now.Add(min(declineStep*time.Duration(state.failures), maxDecline))
		}
	} else if state.phase != partitionEnding {
		state.restarts++
		state.retryAt = now.Add(backoff(state.restarts, minPause, maxWorkerPause))
	}
	state.phase, state.isHung = partitionIdle, false
	p.changed = append(p.changed, number)
}

// declined returns the value of the registration, which is a hexadecimal mask of partitions, and how long it lasts.
func (p *partitionPlan) declined(now time.Time) (value string, lasts time.Duration) {
	var mask big.Int
	lasts = Forever
	for number := range p.partitions {
		if state := &p.partitions[number]; state.isHung {
			mask.SetBit(&mask, number, 1)
		} else if now.Before(state.declinedUntil) {
			mask.SetBit(&mask, number, 1)
			lasts = min(lasts, state.declinedUntil.Sub(now))
		}
	}
	return mask.Text(16), lasts
}

// actions returns the partitions to acquire, and those whose acquire or work must be cancelled. Call it after each
// event, and at wakeAt.
func (p *partitionPlan) actions(now time.Time) (acquire, stop []int) {
	if !p.wakeAt.IsZero() && !now.Before(p.wakeAt) {
		p.wakeAt, p.changed = time.Time{}, p.changed[:0]
		for number := range p.partitions {
			p.changed = append(p.changed, number)
		}
	}
	for _, number := range p.changed {
		switch state := &p.partitions[number]; {
		case state.isAssigned:
			if state.phase == partitionIdle && p.isDue(p.acquiresAt, now) && p.isDue(state.retryAt, now) {
				state.phase, acquire = partitionAcquiring, append(acquire, number)
			}
		case state.phase == partitionAcquiring, state.phase == partitionRunning && p.isDue(p.movesAt, now):
			state.phase, stop = partitionEnding, append(stop, number)
		}
	}
	p.changed = p.changed[:0]
	return acquire, stop
}

// isDue reports whether a time has come. If not, it makes the plan wake up then.
func (p *partitionPlan) isDue(at, now time.Time) bool {
	if !now.Before(at) {
		return true
	}
	if p.wakeAt.IsZero() || at.Before(p.wakeAt) {
		p.wakeAt = at
	}
	return false
}
