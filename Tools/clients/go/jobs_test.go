package leasehold

import (
	"encoding/json"
	"os"
	"testing"
	"time"
)

func TestOccurrencesMatchTheSharedVectors(t *testing.T) {
	if _, err := os.Stat("../go/go.mod"); err != nil {
		t.Skip("the vectors are in the repository, and not in the module")
	}
	var vectors []struct {
		Instant          int64
		Zone, Occurrence string
		Period           any
	}
	if data, err := os.ReadFile("../occurrences.json"); json.Unmarshal(data, &vectors) != nil || len(vectors) == 0 {
		t.Fatalf("cannot read the vectors: %v", err)
	}
	for _, vector := range vectors {
		job := Job{Zone: vector.Zone}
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
		{}, {OncePer: Day, OnceFor: "a"}, {OnceFor: "a", Zone: "UTC"}, {OncePer: Day, Zone: "Local"}, {OnceFor: "\xff"},
		{OncePer: Day, MaxAttempts: -1},
	} {
		if _, err := job.toJSON(time.Time{}); codeOf(err) != ErrUsage {
			t.Errorf("%+v: got %v", job, err)
		}
	}
}
