package leasehold

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"
)

func TestOccurrencesMatchTheSharedVectors(t *testing.T) {
	if _, err := os.Stat("../go/go.mod"); err != nil {
		t.Skip("the vectors are in the repository, and not in the module")
	}
	var vectors []struct {
		Instant              int64
		Zone, At, Occurrence string
		Period               any
	}
	if data, err := os.ReadFile("../occurrences.json"); json.Unmarshal(data, &vectors) != nil || len(vectors) == 0 {
		t.Fatalf("cannot read the vectors: %v", err)
	}
	for _, vector := range vectors {
		job := Job{Zone: vector.Zone, At: vector.At}
		switch period := vector.Period.(type) {
		case string:
			job.OncePer = Period(period)
		case float64:
			job.OncePer = Every(time.Duration(period) * time.Second)
		}
		got, err := job.toJSON(time.Unix(vector.Instant, 0))
		if got.Occurrence != vector.Occurrence || (err != nil) != (vector.Occurrence == "") {
			t.Errorf("%+v: got %q, %v", vector, got.Occurrence, err)
		}
	}
}

func TestInvalidJobsAreRefused(t *testing.T) {
	for _, job := range []Job{
		{}, {OncePer: Day, OnceFor: "a"}, {OnceFor: "a", Zone: "UTC"}, {OncePer: Day, At: "22:00", Zone: "Local"}, {OnceFor: "\xff"},
		{OncePer: Day, MaxAttempts: -1}, {OnceFor: "a", At: "22:00"}, {OncePer: Day, At: "22:00"},
		{OncePer: Day, At: "22:00\n", Zone: "UTC"}, {OncePer: Month, At: "001 22:00", Zone: "UTC"},
		{OncePer: Every(time.Minute), NextRun: time.Unix(0, 0)}, {NextRun: time.Unix(0, 0)},
	} {
		if _, err := job.toJSON(time.Time{}); codeOf(err) != ErrUsage {
			t.Errorf("%+v: got %v", job, err)
		}
	}
}

func TestErrorOfAScheduleSaysWhatToWrite(t *testing.T) {
	for _, test := range []struct {
		job  Job
		want string
	}{
		{Job{OncePer: Every(90 * time.Minute)}, `At: "22:00", Zone: "Europe/Berlin"`},
		{Job{OncePer: Day, Zone: "UTC"}, `At: "22:00", Zone: "UTC"`},
		{Job{OncePer: Week}, `At: "Sun 22:00"`},
		{Job{OncePer: Month}, `At: "28 22:00"`},
		{Job{OncePer: Day, At: "22:00", Zone: "EST"}, "America/New_York"},
		{Job{OncePer: Day, At: "00:30", Zone: "GMT"}, "Europe/London, or write UTC"},
		{Job{OncePer: Every(time.Hour), Zone: "mst"}, "America/Denver, or America/Phoenix"},
	} {
		if _, err := test.job.toJSON(time.Time{}); codeOf(err) != ErrUsage || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%+v: got %v", test.job, err)
		}
	}
}

// A testSchedule says whether a scheduler fires at a minute of the local clock.
type testSchedule struct {
	job   Job
	fires func(clock time.Time) bool
}

func randomSchedule(random *rand.Rand) testSchedule {
	// Half of the schedules fire in the hours in which clocks change.
	minute := random.IntN([]int{4 * 60, 24 * 60}[random.IntN(2)])
	kind := random.IntN(10)
	if kind < 2 {
		minute -= minute % 15 // Weeks and months are walked in quarters of an hour.
	}
	at := fmt.Sprintf("%d:%02d", minute/60, minute%60)
	every := func(minutes int, clock time.Time) bool { return (60*clock.Hour()+clock.Minute()-minute)%minutes == 0 }
	switch kind {
	case 0:
		weekday := time.Weekday(random.IntN(7))
		return testSchedule{Job{OncePer: Week, At: weekday.String()[:3] + " " + at}, func(clock time.Time) bool {
			return every(1440, clock) && clock.Weekday() == weekday
		}}
	case 1:
		number := 1 + random.IntN(31)
		return testSchedule{Job{OncePer: Month, At: fmt.Sprint(number, " ", at)}, func(clock time.Time) bool {
			return every(1440, clock) && (clock.Day() == number || clock.Day() < number && clock.Add(day).Day() == 1)
		}}
	}
	minutes := []int{1, 5, 45, 60, 90, 360, 1440, 1440}[random.IntN(8)]
	job := Job{OncePer: Every(time.Duration(minutes) * time.Minute), At: at}
	return testSchedule{job, func(clock time.Time) bool { return every(minutes, clock) }}
}

// firings walks through the minutes like cron. A period above an hour fires once in a repeated hour, and right after a
// skipped one.
func (s testSchedule) firings(start time.Time, count int) (found []time.Time) {
	var highest time.Time
	step := time.Minute
	if s.job.OncePer.length() > day {
		step *= 15
	}
	for now := start.Add(-maxZoneShift); len(found) < count; now = now.Add(step) {
		_, offset := now.Zone()
		clock := now.UTC().Add(time.Duration(offset) * time.Second)
		if highest.IsZero() || s.job.OncePer.length() <= time.Hour {
			highest = clock.Add(-step)
		}
		fires := false
		for highest.Before(clock) {
			highest = highest.Add(step)
			fires = fires || s.fires(highest)
		}
		if fires && !now.Before(start) {
			found = append(found, now)
		}
	}
	return found
}

func TestRetriesShareTheOccurrenceOfTheirFiring(t *testing.T) {
	random := rand.New(rand.NewPCG(70, 1))
	between := func(from, to time.Time) time.Time { return from.Add(time.Duration(random.Int64N(int64(to.Sub(from))))) }
	zones := []string{"UTC", "Europe/Berlin", "America/Santiago", "America/New_York", "Australia/Lord_Howe", "Asia/Kathmandu"}
	for range 300 {
		s := randomSchedule(random)
		s.job.Zone = zones[random.IntN(len(zones))]
		zone, err := time.LoadLocation(s.job.Zone)
		if err != nil {
			t.Skip("the time zones are not installed")
		}
		period := s.job.OncePer.length()
		start := time.Date(2024, 1, 1+random.IntN(700), 0, 0, 0, 0, zone)
		if _, change := start.ZoneBounds(); change.Year() > 2023 && change.Year() < 2027 {
			start = change.Add(-2 * period)
		}
		occurrenceAt := func(now time.Time) string {
			body, err := s.job.toJSON(now)
			if err != nil {
				t.Fatal(err)
			}
			return body.Occurrence
		}
		tolerance, seen, firings := min(period/10, time.Minute), map[string]bool{}, s.firings(start, 5)
		for i, firing := range firings[:4] {
			first, end := firing.Add(-tolerance), firings[i+1].Add(-tolerance)
			want := occurrenceAt(first)
			if seen[want] {
				t.Fatalf("%+v: the firing at %v repeats %s", s.job, firing, want)
			}
			seen[want] = true
			for _, now := range []time.Time{between(first, firing.Add(tolerance)), between(first, end), end.Add(-1)} {
				if got := occurrenceAt(now); got != want {
					t.Fatalf("%+v: got %s at %v, but %s at the firing %v", s.job, got, now, want, firing)
				}
			}
		}
	}
}
