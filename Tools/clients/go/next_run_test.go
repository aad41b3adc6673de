//go:build go1.25

package leasehold

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestNextRunGivesThePeriodAndTheDefaultWait(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		now := time.Now()
		for i, test := range []struct {
			nextRun              time.Time
			period, wait, header string
		}{
			{time.Time{}, "", "86400000ms", ""},
			{now.Add(2 * time.Hour), "7200000ms", "7200000ms", "7200000ms"},
			{now.Add(20 * time.Second), "60000ms", "60000ms", "20000ms"},
			{now.AddDate(-1000, 0, 0), "60000ms", "86400000ms", "0ms"},
			{now.Add(1000 * day), "31622400000ms", "31622400000ms", "86400000000ms"},
			{now.AddDate(1000, 0, 0), "31622400000ms", "31622400000ms", formatDuration(maxTimeToNextRun)},
		} {
			if _, err := client.RunJob(t.Context(), "x", Job{OnceFor: "once", NextRun: test.nextRun}, JobOptions{}, noWork); err != nil {
				t.Fatal(err)
			}
			acquire := f.received("acquire")[i]
			expect(t, "period", acquire.Period, test.period)
			expect(t, "wait", acquire.Wait, test.wait)
			expect(t, "next run", acquire.header.Get("Leasehold-Next-Run"), test.header)
		}
	})
}

func TestImpossibleNextRunIsLoggedAndTheWorkRuns(t *testing.T) {
	for offset, words := range map[time.Duration]string{
		-day: "in the past", 0: "in the past", time.Second: "", 2922 * day: "", 36_500 * day: "over nine years away",
	} {
		simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
			nextRun := time.Now().Add(offset)
			result, err := client.RunJob(t.Context(), "x", Job{OnceFor: "once", NextRun: nextRun}, JobOptions{}, noWork)
			expectError(t, err, nil)
			expect(t, "ran", result.Ran, true)
			synctest.Wait()
			log := strings.Join(f.logged(), "\n")
			if words == "" {
				expect(t, "warnings", log, "")
				return
			}
			expect(t, log, strings.Contains(log, words) && strings.Contains(log, nextRun.Format(time.RFC3339)), true)
		})
	}
}

func TestEachAttemptStatesTheTimeUntilTheNextRun(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		const due = 90 * time.Second
		f.setRule(func(r fakeRequest) *fakeReply {
			if r.route == "acquire" && r.at < due+time.Second {
				return &fakeReply{}
			}
			return nil
		})
		job := Job{OnceFor: "once", NextRun: time.Now().Add(due)}
		if _, err := client.RunJob(t.Context(), "x", job, JobOptions{Wait: time.Hour}, noWork); err != nil {
			t.Fatal(err)
		}
		for _, acquire := range f.received("acquire") {
			expect(t, "period", acquire.Period, "90000ms")
			expect(t, "next run", acquire.header.Get("Leasehold-Next-Run"), formatDuration(max(0, due-acquire.at)))
		}
	})
}
