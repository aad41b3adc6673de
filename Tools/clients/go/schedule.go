package leasehold

import (
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
)

const (
	// maxEarlyStart limits how long before its firing a run may start. The other limit is a tenth of the period.
	maxEarlyStart = time.Minute
	// maxZoneShift is the largest step of local time, such as at the end of daylight saving time.
	maxZoneShift = 3 * time.Hour
)

var firingPattern = regexp.MustCompile(`^(?:(\w{1,3}) )?([01]?\d|2[0-3]):([0-5]\d)$`)

// regionsOfFixedZones has the zones that look like a region with daylight saving time, but have a fixed offset.
var regionsOfFixedZones = map[string]string{
	"EST": "America/New_York",
	"GMT": "Europe/London, or write UTC",
	"MST": "America/Denver, or America/Phoenix for Arizona",
}

// loadZone returns the time zone of a job. The empty name means UTC.
func loadZone(name string) (*time.Location, error) {
	// Some file systems ignore the case of a name.
	if region, isFixed := regionsOfFixedZones[strings.ToUpper(name)]; isFixed {
		return nil, newError(ErrUsage, "the time zone %q is ambiguous, because its region can have daylight saving time; name the region, such as %s", name, region)
	}
	zone, err := time.LoadLocation(name)
	// Machines can disagree about their local zone.
	if err != nil || name == "Local" || name == "localtime" {
		advice := "use a name such as Europe/Berlin"
		if _, err := time.LoadLocation("Europe/Berlin"); err != nil {
			advice = "this machine has no zone data, so install tzdata, or import time/tzdata"
		}
		return nil, newError(ErrUsage, "the time zone %q is unknown; %s", name, advice)
	}
	return zone, nil
}

// A schedule fires once in each period.
type schedule struct {
	period Period
	// days counts from the first day of the week or month.
	days      int
	timeOfDay time.Duration
}

func parseSchedule(period Period, at string) (s schedule, isValid bool) {
	match := firingPattern.FindStringSubmatch(at)
	if match == nil {
		return s, false
	}
	s.period = period
	s.timeOfDay, _ = time.ParseDuration(match[2] + "h" + match[3] + "m")
	switch {
	case period == Month:
		number, _ := strconv.Atoi(match[1])
		s.days = number - 1
		return s, 1 <= number && number <= 31 && len(match[1]) <= 2
	case period.length() > day:
		s.days = slices.Index([]string{"mon", "tue", "wed", "thu", "fri", "sat", "sun"}, strings.ToLower(match[1]))
		return s, s.days >= 0
	}
	return s, match[1] == ""
}

// latest returns the latest firing at or before a local time. Both are written as UTC, where all days are equally long.
func (s schedule) latest(local time.Time) time.Time {
	if s.period != Month {
		// Truncate counts from the zero time, which is midnight on a Monday.
		offset := time.Duration(s.days)*day + s.timeOfDay
		return local.Add(-offset).Truncate(s.period.length()).Add(offset)
	}
	for month := local.Month(); ; month-- {
		lastDay := time.Date(local.Year(), month+1, 0, 0, 0, 0, 0, time.UTC).Day()
		firing := time.Date(local.Year(), month, min(s.days+1, lastDay), 0, 0, 0, 0, time.UTC).Add(s.timeOfDay)
		if !firing.After(local) {
			return firing
		}
	}
}

// firing returns the firing that a run belongs to, in a fixed zone. now is in the zone of the job.
func (s schedule) firing(now time.Time) time.Time {
	t := now.Truncate(time.Second).Add(s.period.tolerance())
	earlier := t.Add(-maxZoneShift)
	_, offset := t.Zone()
	_, oldOffset := earlier.Zone()
	latestAt := func(instant time.Time, offset int) time.Time {
		shift := time.Duration(offset) * time.Second
		return s.latest(instant.UTC().Add(shift)).Add(-shift).In(time.FixedZone("", offset))
	}
	firing := latestAt(t, offset)
	if offset == oldOffset {
		return firing
	}
	change := earlier.Add(time.Second * time.Duration(sort.Search(int(maxZoneShift/time.Second), func(seconds int) bool {
		_, other := earlier.Add(time.Duration(seconds) * time.Second).Zone()
		return other == offset
	})))
	oldFiring := latestAt(change.Add(-time.Second), oldOffset)
	// Periods of up to an hour fire again in a repeated hour. Longer ones do not, so their local time never goes back.
	if isShort := s.period.length() <= time.Hour; isShort && firing.Before(change) ||
		!isShort && oldFiring.Unix()+int64(oldOffset) > firing.Unix()+int64(offset) {
		return oldFiring
	}
	return firing
}
