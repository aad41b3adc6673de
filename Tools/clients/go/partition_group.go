package leasehold

import (
	"context"
	"strconv"
	"time"
)

// stayRegistered keeps the worker a member of its group until ctx ends.
func (w *worker) stayRegistered(ctx context.Context) {
	name, wasRegistered := w.group+"/members", false
	for failures := 1; ; failures++ {
		spec := w.spec
		spec.Capacity, spec.Wait, spec.LockDelay = Unlimited, 0, 0
		result := w.client.runTenure(ctx, []string{name}, &spec, func(ctx context.Context, leases []*Lease) error {
			// The claim may be from a cluster that has replaced the old one, so its index may be lower.
			w.update(func() { w.minIndex = leases[0].claim.Claim })
			if !wasRegistered {
				close(w.registered)
			}
			wasRegistered, failures = true, 1
			<-ctx.Done()
			return nil
		})
		switch code := codeOf(result.err); {
		case ctx.Err() != nil:
			return
		case code == ErrCapacityMismatch, !wasRegistered && (code == ErrDenied || isSettingError(code)):
			w.fail(result.err)
		case result.err != nil:
			w.handleRequestError(name, result.err)
		}
		if sleep(ctx, backoff(failures, minPause, maxWorkerPause)) != nil {
			return
		}
	}
}

type assignmentJSON struct {
	Assigned       []int  `json:"assigned"`
	MembersVersion uint64 `json:"members_version,string"`
	Version        string `json:"version"`
	Index          uint64 `json:"index"`
}

// followAssignment passes each new assignment to the plan, until ctx ends.
func (w *worker) followAssignment(ctx context.Context) {
	select {
	case <-w.registered:
	case <-ctx.Done():
	}
	var version string
	for failures := 0; ctx.Err() == nil; {
		began := time.Now()
		assignment, err := w.readAssignment(ctx, version)
		if err != nil {
			if failures++; ctx.Err() == nil {
				w.handleRequestError(w.group, err)
			}
			_ = sleep(ctx, backoff(failures, minPause, maxWorkerPause))
			continue
		}
		failures = 0
		isNew := false
		w.update(func() {
			if assignment.Index < w.minIndex {
				return // The worker has registered again during the read.
			}
			w.minIndex = assignment.Index
			if isNew = assignment.Version != version; isNew {
				version = assignment.Version
				w.plan.handleAssignment(assignment.Assigned, assignment.MembersVersion, time.Now())
			}
		})
		if !isNew {
			// A node may answer before the wait has passed.
			_ = sleep(ctx, minPause-time.Since(began))
		}
	}
}

// readAssignment waits for another version than the given one, if that is not empty.
func (w *worker) readAssignment(ctx context.Context, version string) (assignmentJSON, error) {
	w.mu.Lock()
	minIndex := strconv.FormatUint(w.minIndex, 10)
	w.mu.Unlock()
	query := []string{"name", w.group, "worker", strconv.FormatUint(w.spec.worker, 10), "min_index", minIndex}
	var assignment assignmentJSON
	r := &request{
		message: get("assignments", query...),
		parse:   decodeInto(&assignment, func(a *assignmentJSON) bool { return a.Assigned != nil && a.Version != "" }),
		timeout: assignmentHold + w.client.config.RequestTimeout,
		silence: silenceFor(w.spec.TTL),
	}
	if version != "" {
		held := get("assignments", append(query, "version", version, "wait", formatDuration(assignmentHold))...)
		r.held, r.hold = &held, assignmentHold
	}
	err := w.client.send(ctx, r)
	return assignment, err
}
