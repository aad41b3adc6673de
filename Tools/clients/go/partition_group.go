package leasehold

import (
	"context"
	"strconv"
	"time"
)

// stayRegistered keeps the worker registered in its group until ctx ends.
func (w *worker) stayRegistered(ctx context.Context) {
	name, wasRegistered, log := w.group+"/workers", false, standbyLog{}
	for failures := 1; ; failures++ {
		spec := w.spec
		spec.Options, spec.waitUntil = Options{TTL: w.spec.TTL, Capacity: Unlimited}, time.Time{}
		var nextAcquireAt time.Time
		spec.onPostponed = func(until time.Time) { nextAcquireAt = until }
		result := w.client.runTenure(ctx, []string{name}, &spec, func(ctx context.Context, leases []*tenure) error {
			// The claim may be from a cluster that has replaced the old one, so its index may be lower.
			w.update(func() { w.registration, w.minIndex = leases[0], uint64(leases[0].claim.Claim) })
			if !wasRegistered {
				close(w.registered)
			}
			wasRegistered, failures = true, 1
			log.recordSuccess()
			w.publishDeclines(ctx, leases[0])
			return nil
		})
		if result.err != nil && ctx.Err() == nil {
			w.handleRequestError(&log, name, result.err, classOf(result.err).endsStandby(wasRegistered))
		}
		if sleep(ctx, max(backoff(failures, minPause, maxWorkerPause), time.Until(nextAcquireAt))) != nil {
			return
		}
	}
}

// publishDeclines keeps the declined partitions in the value of a new registration, until ctx ends.
func (w *worker) publishDeclines(ctx context.Context, registration *tenure) {
	var log standbyLog
	for published := "0"; ctx.Err() == nil; {
		w.mu.Lock()
		value, lasts := w.plan.declined(time.Now())
		w.mu.Unlock()
		if value == published {
			select {
			case <-w.wakePublisher:
			case <-time.After(lasts):
			case <-ctx.Done():
			}
			continue
		}
		published = value
		if err := registration.Update(ctx, []byte(value)); err != nil && ctx.Err() == nil {
			published = "" // The value is unknown now.
			w.handleRequestError(&log, registration.Name(), err, false)
		}
		_ = sleep(ctx, declineInterval)
	}
}

type assignmentJSON struct {
	RollCall       string `json:"roll_call"`
	Assigned       []int  `json:"assigned"`
	WorkersVersion uint64 `json:"workers_version,string"`
	Version        string `json:"version"`
	Index          uint64 `json:"index"`
}

// followAssignment passes each new assignment to the plan, until ctx ends.
func (w *worker) followAssignment(ctx context.Context) {
	select {
	case <-w.registered:
	case <-ctx.Done():
	}
	var version, rollCall string
	var log standbyLog
	for failures := 0; ctx.Err() == nil; {
		began := time.Now()
		assignment, err := w.readAssignment(ctx, version)
		if err != nil {
			if failures++; ctx.Err() == nil {
				w.handleRequestError(&log, w.group, err, classOf(err).endsStandby(true))
			}
			_ = sleep(ctx, backoff(failures, minPause, maxWorkerPause))
			continue
		}
		failures = 0
		log.recordSuccess()
		isNew := false
		w.update(func() {
			if assignment.Index < w.minIndex {
				return // The worker has registered again during the read.
			}
			w.minIndex = assignment.Index
			if assignment.RollCall != "" && assignment.RollCall != rollCall {
				// A new worker gets partitions only when the older ones have shown that they are alive.
				rollCall = assignment.RollCall
				w.registration.renewNow()
			}
			if isNew = assignment.Version != version; isNew {
				version = assignment.Version
				w.plan.handleAssignment(assignment.Assigned, assignment.WorkersVersion, time.Now())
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
