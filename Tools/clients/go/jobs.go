package leasehold

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

const (
	day                = 24 * time.Hour
	maxOccurrenceBytes = 64
	// minPeriod and maxPeriod are the limits of the period that the cluster accepts.
	minPeriod = time.Minute
	maxPeriod = 366 * day
	// maxTimeToNextRun keeps the instant of the next run from overflowing.
	maxTimeToNextRun = 100 * maxPeriod
	// maxPlausibleTimeToNextRun exceeds every schedule's gap. Even a job for 29 February runs at least every eight years.
	maxPlausibleTimeToNextRun = 9 * maxPeriod
)

// A Period divides the calendar into occurrences. Use [Every], [Day], [Week] or [Month].
type Period string

// Periods of the calendar.
const (
	Day   Period = "day"
	Week  Period = "week" // It begins on Monday, as in ISO 8601.
	Month Period = "month"
)

// Every returns a period of whole minutes that divides a day. The first occurrence of each day begins at midnight.
func Every(d time.Duration) Period { return Period(d.String()) }

// length returns how long an occurrence lasts, or 0 if the period is invalid.
func (p Period) length() time.Duration {
	switch d, _ := time.ParseDuration(string(p)); {
	case p == Month:
		return 31 * day
	case p == Week || d == 7*day:
		return 7 * day
	case p == Day:
		return day
	case d > 0 && d%time.Minute == 0 && day%d == 0:
		return d
	}
	return 0
}

// tolerance returns how long before its firing a run may start, because the clock of a scheduler can be ahead.
func (p Period) tolerance() time.Duration { return min(p.length()/10, maxEarlyStart) }

// exampleFiring returns a valid value of Job.At.
func (p Period) exampleFiring() string {
	switch {
	case p == Month:
		return "28 22:00"
	case p.length() > day:
		return "Sun 22:00"
	}
	return "22:00"
}

// occurrence names the period around a local time. It never converts one back, because that can be ambiguous.
func (p Period) occurrence(local time.Time) string {
	length := p.length()
	switch {
	case p == Month:
		return local.Format("2006-01")
	case length > day:
		year, week := local.ISOWeek()
		return fmt.Sprintf("%04d-W%02d", year, week)
	case length == day:
		return local.Format(time.DateOnly)
	}
	minute := 60*local.Hour() + local.Minute()
	minute -= minute % int(length/time.Minute)
	text := fmt.Sprintf("%sT%02d:%02d", local.Format(time.DateOnly), minute/60, minute%60)
	if length <= time.Hour {
		text += local.Format("Z07:00") // An hour repeats at the end of daylight saving time.
	}
	return text
}

// A Job says which occurrence a run belongs to. Set exactly one of OncePer and OnceFor.
type Job struct {
	// OncePer derives the occurrence from the time at which the call starts.
	OncePer Period
	// At is when the scheduler fires: "22:00" for a day or less, "Sun 22:00" for a week, or "28 22:00" for a month. For
	// a part of a day, give any one of its firings. A day that a month lacks means its last day.
	//
	// A run then belongs to the latest firing, so a retry on the next morning does not replace the run of that evening.
	// A period above an hour needs At. Without At, a run belongs to the period in which it starts. In both cases, a run
	// may start early by a tenth of the period, and at most a minute.
	At string
	// Zone is the time zone of the scheduler, such as "Europe/Berlin". At needs it. Without At, the default is UTC.
	// "EST", "MST" and "GMT" are refused, because they have no daylight saving time.
	Zone string
	// OnceFor names the occurrence in up to 64 bytes, such as "2026-Q4". Never use a name again for a later run.
	OnceFor string
	// NextRun is when the scheduler fires next, so that the cluster notices a missed run. It needs OnceFor. The time
	// until then is the period of the job, from 1 minute to 366 days. The zero time means that there is no next run.
	// A time in the past, or over nine years away, logs a warning. After a time in the past, the default wait is a day.
	NextRun time.Time
	// MaxAttempts limits the failed runs of the occurrence on all machines, up to 65,535. By default, there is no limit.
	MaxAttempts int
	// Force runs the work whatever has happened before. Such a run is neither a success nor an attempt of the occurrence.
	Force bool
}

// A JobResult says whether the work of a job has run.
type JobResult struct {
	Occurrence string
	// Ran is true if this call has started the work.
	Ran bool
	// SkippedBy is the earlier run that has completed the occurrence, if the work was skipped. Otherwise it is nil.
	SkippedBy *JobRun
}

// A JobRun is a run that has succeeded. If the cluster remembers only its occurrence, all fields are zero.
type JobRun struct {
	// Holder is the label of its client.
	Holder string
	Token  uint64
	// GrantedAt and EndedAt are from the clock of the leader.
	GrantedAt, EndedAt time.Time
}

// RunJob runs work as in [Client.WithLease], unless its occurrence has already succeeded on any machine. A skip is no
// error.
//
// A run succeeds if work returns nil before it was asked to stop. Otherwise RunJob fails, and a waiting call runs next.
// The default wait is one period, or one day if the job has none. After job.MaxAttempts, RunJob fails with
// [ErrAttemptsExhausted].
//
// In an outage, RunJob keeps trying to record a success while the lease is valid, for 5 minutes at most. The end of ctx
// and [Client.Close] end that wait. If the cluster has not confirmed the success, RunJob logs a warning, and the job
// may run again.
func (c *Client) RunJob(ctx context.Context, name string, job Job, options JobOptions, work func(context.Context, Lease) error) (JobResult, error) {
	now := time.Now()
	spec, err := newClaimSpec(Options{
		TTL: options.TTL, Wait: cmp.Or(options.Wait, job.defaultWait(now)), Value: options.Value, LockDelay: options.LockDelay,
		Grace: options.Grace, ProgressTimeout: options.ProgressTimeout, OnLoss: options.OnLoss,
	}, name)
	if err != nil {
		return JobResult{}, err
	}
	if spec.job, err = job.toJSON(now); err != nil {
		return JobResult{}, err
	}
	if !job.NextRun.IsZero() {
		c.warnOfImplausibleNextRun(name, job.NextRun, now)
		nextRunAt := c.now() + min(max(job.NextRun.Sub(now), 0), maxTimeToNextRun)
		spec.nextRunAt = &nextRunAt
	}
	result := JobResult{Occurrence: spec.job.Occurrence}
	err = c.runOnce(ctx, []string{name}, spec, func(workCtx context.Context, leases []*tenure) error {
		result.Ran = true
		// Work that uses ctx itself can return before the stop has reached its lease.
		return cmp.Or(work(workCtx, leases[0]), contextError(ctx))
	})
	if codeOf(err) == errAlreadyDone {
		result.SkippedBy, err = err.(*Error).doneBy, nil
	}
	return result, err
}

func (c *Client) warnOfImplausibleNextRun(name string, nextRun, now time.Time) {
	var problem string
	switch left := nextRun.Sub(now); {
	case left <= 0:
		problem = "is in the past, so false alerts can follow"
	case left > maxPlausibleTimeToNextRun:
		problem = "is over nine years away, so a missed run would go unnoticed"
	default:
		return
	}
	c.log.warn("the next run of a job "+problem+"; check the unit and the time zone of Job.NextRun",
		"name", name, "next_run", nextRun.Format(time.RFC3339))
}

// awaitSuccess waits for the release that records the success of a job.
func (c *Client) awaitSuccess(ctx context.Context, name string, release *cleanup, deadline time.Time) {
	slow := time.AfterFunc(slowSuccessDelay, func() {
		c.log.warn("a job has succeeded, and the client is still trying to record that", "name", name)
	})
	isRecorded := release.wait(ctx, deadline) && release.isAnswered && release.reason == ""
	slow.Stop()
	if !isRecorded {
		c.log.warnAndWait("the success of a job was not confirmed, so it may run again", "name", name)
	}
}

type jobJSON struct {
	Occurrence  string `json:"occurrence,omitempty"`
	Period      string `json:"period,omitempty"`
	MaxAttempts int    `json:"max_attempts,omitempty"`
	Force       bool   `json:"force,omitempty"`
}

// period returns the period of a call that starts at now, or 0 if the job has none.
func (j Job) period(now time.Time) time.Duration {
	if j.NextRun.IsZero() {
		return j.OncePer.length()
	}
	return min(max(j.NextRun.Sub(now), minPeriod), maxPeriod)
}

// defaultWait returns how long a call that starts at now waits for the lease, unless it has the option Wait.
func (j Job) defaultWait(now time.Time) time.Duration {
	if isNextRunPast := !j.NextRun.IsZero() && !j.NextRun.After(now); isNextRunPast {
		// With a wait of the shortest period, a standby would give up before it could retry a failure.
		return day
	}
	return cmp.Or(j.period(now), day)
}

func (j Job) toJSON(now time.Time) (jobJSON, error) {
	body := jobJSON{Occurrence: j.OnceFor, MaxAttempts: j.MaxAttempts, Force: j.Force}
	switch {
	case (j.OncePer == "") == (j.OnceFor == ""):
		return body, newError(ErrUsage, "set exactly one of Job.OncePer and Job.OnceFor")
	case j.MaxAttempts < 0 || j.MaxAttempts > math.MaxUint16:
		return body, newError(ErrUsage, "Job.MaxAttempts is from 1 to %d, or 0 for no limit", math.MaxUint16)
	case len(j.OnceFor) > maxOccurrenceBytes || !utf8.ValidString(j.OnceFor) || strings.ContainsFunc(j.OnceFor, unicode.IsControl):
		return body, newError(ErrUsage, "Job.OnceFor has 1 to %d bytes of UTF-8 without control characters", maxOccurrenceBytes)
	case j.OnceFor != "" && (j.Zone != "" || j.At != ""):
		return body, newError(ErrUsage, "Job.Zone and Job.At do not apply to Job.OnceFor; leave them out")
	case j.OncePer != "" && !j.NextRun.IsZero():
		return body, newError(ErrUsage, "Job.NextRun does not apply to Job.OncePer; name the occurrence with Job.OnceFor")
	case !j.NextRun.IsZero():
		body.Period = formatDuration(j.period(now))
		return body, nil
	case j.OnceFor != "":
		return body, nil
	case j.At != "" && j.Zone == "":
		return body, newError(ErrUsage, "at needs zone: name the time zone of your scheduler, such as UTC or Europe/Berlin")
	case j.At == "" && j.OncePer.length() > time.Hour:
		// A firing near the start of a period could fall into the period before it, and would be skipped.
		return body, newError(ErrUsage, "a period above an hour needs Job.At and Job.Zone, or a run could be skipped; "+
			"say when your scheduler fires, such as At: %q, Zone: %q", j.OncePer.exampleFiring(), cmp.Or(j.Zone, "Europe/Berlin"))
	case j.OncePer.length() == 0:
		return body, newError(ErrUsage, "the period %s does not fit the calendar; use whole minutes that divide a day, Week or Month", j.OncePer)
	}
	zone, err := loadZone(j.Zone)
	if err != nil {
		return body, err
	}
	if now = now.In(zone); j.At == "" {
		now = now.Add(j.OncePer.tolerance())
	} else {
		schedule, isValid := parseSchedule(j.OncePer, j.At)
		if !isValid {
			return body, newError(ErrUsage, `the firing time %q does not fit the period; write "22:00" for a day or less, `+
				`"Sun 22:00" for a week, or "28 22:00" for a month`, j.At)
		}
		now = schedule.firing(now)
	}
	body.Occurrence, body.Period = j.OncePer.occurrence(now), formatDuration(j.OncePer.length())
	return body, nil
}
