package leasehold

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// urlsOf returns the URLs that a client would use, or "" if it refuses the settings.
func urlsOf(config Config, variable string) string {
	config, err := config.withDefaults(func(name string) string { return map[string]string{"LEASEHOLD_ENDPOINTS": variable}[name] })
	if err != nil {
		return ""
	}
	var urls []string
	for _, address := range config.Endpoints {
		u, err := parseEndpoint(address, config.TLSFolder != "")
		if err != nil {
			return ""
		}
		urls = append(urls, u.String())
	}
	return strings.Join(urls, ",")
}

func TestEndpointsMatchTheVectorsOfAllLibraries(t *testing.T) {
	var vectors []struct{ List, HTTP string }
	if data, err := os.ReadFile("../endpoints.json"); json.Unmarshal(data, &vectors) != nil || len(vectors) == 0 {
		t.Fatal("cannot read the vectors:", err)
	}
	for _, vector := range vectors {
		expect(t, vector.List, urlsOf(Config{}, vector.List), vector.HTTP)
		expect(t, vector.List, urlsOf(Config{Endpoints: strings.Split(vector.List, ",")}, "other"), vector.HTTP)
	}
}

func TestTLSFolderRequiresHTTPS(t *testing.T) {
	config := Config{TLSFolder: "folder"}
	expect(t, "default", urlsOf(config, ""), "https://127.0.0.1:7601,https://127.0.0.1:7602,https://127.0.0.1:7603")
	expect(t, "plain text", urlsOf(config, "http://b"), "")
}

func TestPortableClockCountsSuspensionAndNeverRunsBackward(t *testing.T) {
	var clock portableClock
	for _, step := range []struct{ monotonic, wall, want time.Duration }{
		{1000, 1001, 1000},
		{2000, 62_001, 62_000}, // suspended for a minute
		{3000, 5, 63_000},      // the wall clock was set back
		{4000, 3005, 66_000},   // suspended for 2 s
	} {
		if got := clock.advance(step.monotonic*time.Millisecond, step.wall*time.Millisecond); got.Milliseconds() != int64(step.want) {
			t.Errorf("%+v: got %v", step, got)
		}
	}
}

func TestLowestUnansweredFollowsTheOldestRequest(t *testing.T) {
	ids := newRequestIDs()
	first, second, third := ids.next(), ids.next(), ids.next()
	ids.finish(second)
	if got := ids.lowestUnanswered(third); got != first {
		t.Errorf("got %d, want %d", got, first)
	}
	ids.finish(first)
	if got := ids.lowestUnanswered(third); got != third {
		t.Errorf("got %d, want %d", got, third)
	}
	if got := ids.lowestUnanswered(third + sequenceWindow); got != third+1 {
		t.Errorf("beyond the window: got %d, want %d", got, third+1)
	}
}

func TestClientMovesOnlyToAClusterThatAloneHasALeaderForLong(t *testing.T) {
	for name, test := range map[string]struct {
		// Each round has what the three endpoints report, and follows 6 s after the one before. A dash is a failure, and a
		// capital is a node without a leader. The cluster r was restored from the client's cluster a.
		rounds []string
		moves  bool
	}{
		"all endpoints":          {[]string{"bbb", "bbb", "bbb"}, true},
		"most endpoints":         {[]string{"bb-", "bb-", "bb-"}, true},
		"too short":              {[]string{"bbb", "bbb"}, false},
		"one endpoint":           {[]string{"b--", "b--", "b--"}, false},
		"the old one leads":      {[]string{"bb-", "bba", "bb-"}, false},
		"a restore":              {[]string{"r--", "r--", "r--"}, true},
		"nodes without a leader": {[]string{"rAB", "rAB", "rAB"}, true},
		"no leader":              {[]string{"RRR", "RRR", "RRR"}, false},
		"a third one leads":      {[]string{"r-b", "r-b", "r-b"}, false},
		"an untried endpoint":    {[]string{"r-", "r-", "r-"}, false},
		"stale failures":         {[]string{"r--", "", "", "", "", "r"}, false},
	} {
		view, now := newClusterView(3), instant(0)
		view.recordReport(clusterReport{id: "a", hasLeader: true}, 0)
		for round, reports := range test.rounds {
			now = time.Duration(round) * 6 * time.Second
			for endpoint, letter := range reports {
				if id := strings.ToLower(string(letter)); id != "-" {
					view.recordReport(clusterReport{endpoint, id, 1, id == string(letter), map[string]string{"r": "a"}[id], origin{}}, now)
				}
				view.recordFailure(endpoint)
			}
		}
		if view.moveIfReplaced(now) != test.moves {
			t.Errorf("%s: want a move: %v", name, test.moves)
		}
	}
}

func TestBatchesStayWithinBothLimits(t *testing.T) {
	// Package json writes six bytes for each "<".
	for name, want := range map[string]int{"a": maxRenewalClaims, strings.Repeat("<", 255): 38} {
		entries := slices.Repeat([]*renewal{{claim: claimJSON{name, 1}}}, 2000)
		claims := nextBatch(entries)
		if size := len(encode(map[string]any{"claims": claims})); len(claims) != want || size > maxRenewalBytes {
			t.Errorf("got %d claims in %d bytes, want %d", len(claims), size, want)
		}
	}
}

func TestCancellationDoesNotBorrowTheCodeOfItsCause(t *testing.T) {
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(newError(ErrUnreachable, "the error of another goroutine"))
	if err := contextError(ctx); errors.Is(err, ErrUnreachable) || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestEventReaderDeliversOnlyCompleteEvents(t *testing.T) {
	event := `data: {"position": "3.0", "event": "granted", "token": "18446744073709551615", "value_base64": "/w=="}`
	events := newEventReader(strings.NewReader("id: 2\n\n:\n\nid: 3.0\r\n" + event + "\r\n\r\nid: 4.0\n" + event))
	if got, err := events.next(); err != nil || got.Position != "2" || got.Kind != "" {
		t.Errorf("start: got %v, %v", got, err)
	}
	if got, err := events.next(); err != nil || got.Token != 1<<64-1 || string(got.Value) != "\xff" {
		t.Errorf("event: got %v, %v", got, err)
	}
	if got, err := events.next(); err == nil {
		t.Errorf("got the incomplete event %v", got)
	}
}

func TestSecretGivenAsPathIsNotRepeated(t *testing.T) {
	secret := "leasehold_" + strings.Repeat("x", 43)
	_, err := Config{CredentialFile: "'" + secret + "'\n"}.withDefaults(func(string) string { return "" })
	if err == nil || strings.Contains(err.Error(), secret) {
		t.Errorf("the error is %v", err)
	}
}

func TestTextOfATokenIsNoClaimID(t *testing.T) {
	var id ClaimID
	if err := id.UnmarshalText([]byte("c173")); err != nil || id.String() != "c173" {
		t.Errorf("c173 is %v, %v", id, err)
	}
	if err := id.UnmarshalText([]byte("173")); err == nil || !strings.Contains(err.Error(), "is a fencing token") {
		t.Errorf("the error for 173 is %v", err)
	}
}
