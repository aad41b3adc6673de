package leasehold

import (
	"cmp"
	"slices"
	"time"
)

// A Pause comes from "leasehold pause". While it lasts, no lease under its prefix is granted.
type Pause struct {
	Prefix string
	// By says who has paused the leases, and Note why. Note can be empty.
	By, Note string
	// PausedAt is from the clock of the leader.
	PausedAt time.Time
	// Remaining is the time until its end, or [Forever] if only "leasehold resume" ends it.
	Remaining time.Duration
}

// authorJSON is part of a pause and of a revocation.
type authorJSON struct {
	By   string `json:"by"`
	Note string `json:"note"`
}

// toRevocation returns nil if the cluster has named no author.
func (j authorJSON) toRevocation() *Revocation {
	if j.By == "" {
		return nil
	}
	return &Revocation{By: j.By, Note: j.Note}
}

type pauseJSON struct {
	authorJSON
	Prefix      string `json:"prefix"`
	PausedAtMS  int64  `json:"paused_at_ms"`
	RemainingMS *int64 `json:"remaining_ms"`
}

func (j pauseJSON) toPause() Pause {
	pause := Pause{Prefix: j.Prefix, By: j.By, Note: j.Note, PausedAt: wallTime(j.PausedAtMS), Remaining: Forever}
	if j.RemainingMS != nil {
		pause.Remaining = milliseconds(*j.RemainingMS)
	}
	return pause
}

// pausedError returns the error that a node gives for the pause that ends last, or nil without a pause.
func pausedError(pauses []Pause) *Error {
	if len(pauses) == 0 {
		return nil
	}
	pause := slices.MaxFunc(pauses, func(a, b Pause) int { return cmp.Compare(a.Remaining, b.Remaining) })
	end := "until it is resumed"
	if pause.Remaining != Forever {
		end = "for another " + pause.Remaining.Round(time.Second).String()
	}
	err := newError(ErrPaused, "%s is paused %s, %s; try again when the pause has ended",
		pause.Prefix, end, attribution(pause.By, pause.Note))
	err.Pause = &pause
	return err
}
