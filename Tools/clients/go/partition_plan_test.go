package leasehold

import (
	"slices"
	"testing"
	"time"
)

func at(milliseconds int64) time.Time { return time.UnixMilli(milliseconds) }

func expectActions(t *testing.T, plan *partitionPlan, now time.Time, wantAcquire, wantStop []int) {
	t.Helper()
	if acquire, stop := plan.actions(now); !slices.Equal(acquire, wantAcquire) || !slices.Equal(stop, wantStop) {
		t.Fatalf("got acquire %v and stop %v, want %v and %v", acquire, stop, wantAcquire, wantStop)
	}
}

// runningPlan owns partition 0, and waits for partition 1.
func runningPlan(t *testing.T) *partitionPlan {
	plan := newPartitionPlan(3)
	plan.handleAssignment([]int{0, 1, 99}, 1, at(0))
	expectActions(t, plan, at(0), []int{0, 1}, nil)
	if !plan.handleGrant(0, at(0)) {
		t.Fatal("the work has not started")
	}
	return plan
}

func TestWaitEndsAtOnceAndWorkAfterTheQuietPeriod(t *testing.T) {
	plan := runningPlan(t)
	plan.handleAssignment(nil, 2, at(10_000))
	expectActions(t, plan, at(10_000), nil, []int{1})
	if plan.handleGrant(1, at(10_001)) {
		t.Error("a late grant has started its work")
	}
	expectActions(t, plan, at(10_999), nil, nil)
	expectActions(t, plan, at(11_000), nil, []int{0})
}

func TestChangingWorkersDelayAMoveByAtMostFiveSeconds(t *testing.T) {
	plan := runningPlan(t)
	for now := int64(10_000); now < 15_000; now += 500 {
		plan.handleAssignment([]int{1}, uint64(now), at(now))
		expectActions(t, plan, at(now), nil, nil)
	}
	expectActions(t, plan, at(15_000), nil, []int{0})
}

func TestPartitionThatReturnsInTheQuietPeriodKeepsRunning(t *testing.T) {
	plan := runningPlan(t)
	plan.handleAssignment([]int{1}, 2, at(10_000))
	expectActions(t, plan, at(10_000), nil, nil)
	plan.handleAssignment([]int{0, 1}, 3, at(10_500))
	expectActions(t, plan, at(20_000), nil, nil)
}

func TestChangeWithTheSameWorkersPausesAcquires(t *testing.T) {
	plan := runningPlan(t)
	plan.handleAssignment([]int{0, 1, 2}, 1, at(10_000))
	expectActions(t, plan, at(10_000), nil, nil)
	expectActions(t, plan, at(10_020), []int{2}, nil)
}

func TestWorkThatReturnsRunsAgainAfterAPause(t *testing.T) {
	plan := runningPlan(t)
	plan.handleEnd(0, workSucceeded, at(10))
	expectActions(t, plan, at(10), nil, nil)
	expectActions(t, plan, plan.wakeAt, []int{0}, nil)
}

func TestRollCallDoesNotPauseAcquires(t *testing.T) {
	plan := runningPlan(t)
	plan.handleEnd(0, workSucceeded, at(10))
	plan.handleAssignment([]int{0, 1}, 1, at(10_000))
	expectActions(t, plan, at(10_000), []int{0}, nil)
}

func expectDeclined(t *testing.T, plan *partitionPlan, now time.Time, want string, wantLasts time.Duration) {
	t.Helper()
	if value, lasts := plan.declined(now); value != want || lasts != wantLasts {
		t.Fatalf("got %s for %v, want %s for %v", value, lasts, want, wantLasts)
	}
}

func TestThirdFailureDeclinesAPartitionUntilItsWorkIsStable(t *testing.T) {
	plan := runningPlan(t)
	for now := int64(0); now < 3000; now += 1000 {
		expectDeclined(t, plan, at(now), "0", Forever)
		plan.handleEnd(0, workFailed, at(now))
		expectActions(t, plan, at(now+1000), []int{0}, nil)
	}
	expectDeclined(t, plan, at(2000), "1", time.Minute)
	plan.handleGrant(0, at(3000))
	expectDeclined(t, plan, at(3000), "1", 30*time.Second)
	plan.handleEnd(0, workFailed, at(33_000))
	expectDeclined(t, plan, at(33_000), "0", Forever)
}

func TestHangDeclinesAPartitionBeyondTheReturnOfItsWork(t *testing.T) {
	plan := runningPlan(t)
	plan.handleHang(0, at(10))
	plan.handleHang(0, at(20))
	expectDeclined(t, plan, at(500_000), "1", Forever)
	expectActions(t, plan, at(500_000), nil, nil)
	plan.handleEnd(0, workStopped, at(500_000))
	expectDeclined(t, plan, at(500_000), "1", time.Minute)
}
