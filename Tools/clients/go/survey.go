package leasehold

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// surveySilence is how long a round waits for a silent address.
	surveySilence = 2 * time.Second
	// surveyInterval is the pause after a round that has not passed.
	surveyInterval = time.Second
)

// A survey checks before the first acquire that the client has reached the cluster that its endpoints mean (rule 21).
type survey struct {
	hasPassed atomic.Bool

	mu sync.Mutex
	// latest is nil before the first round.
	latest *surveyRound
	// sightings has the clusters that have answered in a recent round, by their IDs.
	sightings map[string]sighting
}

type surveyRound struct {
	done chan struct{}
	// obstacle is why the round has not passed: ErrWrongCluster if several clusters had a leader. Read it and endedAt
	// after done.
	obstacle *Error
	endedAt  instant
}

type sighting struct {
	names     []string
	seenAt    instant
	hasLeader bool
	// leaderlessSince equals seenAt if the cluster had a leader.
	leaderlessSince instant
}

// A surveyProbe is an address that has not failed. Its ID is "" while it is silent.
type surveyProbe struct {
	clusterReport
	name string
}

// awaitSurvey succeeds if the client may acquire, and returns the rest of the timeout. The last round does not count,
// because it may take longer than a short wait allows.
//
// It first waits for a leader like any request, so that an outage or a wrong setting has its usual error.
func (c *Client) awaitSurvey(ctx context.Context, r *request, timeout time.Duration) (time.Duration, *Error) {
	deadline := time.Now().Add(timeout)
	limited, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for {
		probe := clusterRequest()
		probe.slots = r.slots
		probe.silence = r.silence
		probe.adoptsNoCluster = true
		if failure := c.sendInTurn(limited, probe); failure != nil {
			return 0, failure
		}
		timeLeft := time.Until(deadline)
		round := c.joinSurvey(probe.report)
		select {
		case <-round.done:
		case <-ctx.Done():
			return 0, c.endpoints[probe.endpoint].silenceError()
		}
		if round.obstacle == nil {
			return timeLeft, nil
		}
		// If the other cluster has no leader, it may be the right one, and the request waits as in any outage.
		if round.obstacle.Code == ErrWrongCluster || time.Until(deadline) <= surveyInterval || sleep(ctx, surveyInterval) != nil {
			failure := *round.obstacle
			return 0, &failure
		}
	}
}

// joinSurvey starts a round unless the latest one still counts. The report shows a leader.
func (c *Client) joinSurvey(first clusterReport) *surveyRound {
	s := &c.survey
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest != nil && (s.latest.obstacle == nil || c.now()-s.latest.endedAt < surveyInterval) {
		return s.latest
	}
	round := &surveyRound{done: make(chan struct{})}
	s.latest = round
	go func() {
		defer close(round.done)
		probes := c.askEndpoints(first.id)
		hasMajority := c.isNamedByMajority(first.id, probes)
		s.mu.Lock()
		defer s.mu.Unlock()
		round.endedAt = c.now()
		s.recordSightings(append(probes, &surveyProbe{first, c.endpoints[first.endpoint].url.String()}), round.endedAt)
		round.obstacle = s.findObstacle(first, hasMajority, round.endedAt)
		// During the round, another request may have tied the client to another cluster.
		if round.obstacle == nil && !c.cluster.recordReport(first, round.endedAt) {
			round.obstacle = newError(ErrWrongCluster, "the endpoints belong to different clusters, %s and %s; check the endpoints",
				first.id, c.cluster.current())
		}
		s.hasPassed.Store(round.obstacle == nil)
	}()
	return round
}

// recordSightings remembers the clusters, so that a restart of production does not send a waiting client to a stranger.
func (s *survey) recordSightings(probes []*surveyProbe, now instant) {
	sightings := map[string]sighting{}
	for _, probe := range probes {
		if probe.id != "" {
			seen := sightings[probe.id]
			sightings[probe.id] = sighting{
				names: append(seen.names, probe.name), seenAt: now, hasLeader: seen.hasLeader || probe.hasLeader, leaderlessSince: now,
			}
		}
	}
	for id, old := range s.sightings {
		seen, hasAnswered := sightings[id]
		switch {
		case now-old.seenAt >= replacementDelay:
		case !hasAnswered:
			sightings[id] = old
		case !seen.hasLeader && !old.hasLeader:
			seen.leaderlessSince = old.leaderlessSince
			sightings[id] = seen
		}
	}
	s.sightings = sightings
}

// findObstacle returns why the client must not use the cluster of first after the round that has ended now, or nil.
func (s *survey) findObstacle(first clusterReport, hasMajority bool, now instant) (obstacle *Error) {
	for id, seen := range s.sightings {
		isReplaced := id == first.predecessor && seen.seenAt-seen.leaderlessSince >= replacementDelay
		switch {
		case id == first.id:
		case seen.hasLeader && seen.seenAt == now:
			return newError(ErrWrongCluster, "%s", s.describe())
		case !hasMajority && !isReplaced:
			obstacle = newError(ErrUnreachable, "only cluster %s has a leader, but it may be the wrong one, because %s",
				first.id, s.describe())
		}
	}
	return obstacle
}

// isNamedByMajority gives each endpoint one vote, which needs most of its addresses that have not failed.
func (c *Client) isNamedByMajority(id string, probes []*surveyProbe) bool {
	margins := make([]int, len(c.config.Endpoints))
	for _, probe := range probes {
		if probe.id == id {
			margins[probe.endpoint]++
		} else {
			margins[probe.endpoint]--
		}
	}
	votes := 0
	for _, margin := range margins {
		if margin > 0 {
			votes++
		}
	}
	return votes > len(c.config.Endpoints)/2
}

// askEndpoints asks every address of every endpoint, until most endpoints name the cluster.
func (c *Client) askEndpoints(cluster string) []*surveyProbe {
	ctx, cancel := context.WithTimeout(c.running, surveySilence)
	defer cancel()
	var (
		mu      sync.Mutex
		probes  []*surveyProbe
		spare   = maxEndpoints - len(c.config.Endpoints)
		pending sync.WaitGroup
	)
	ask := func(probe *surveyProbe, address string) {
		defer pending.Done()
		id, hasLeader := c.askAddress(ctx, c.endpoints[probe.endpoint], address)
		mu.Lock()
		defer mu.Unlock()
		probe.id = id
		probe.hasLeader = hasLeader
		if hasFailed := id == "" && ctx.Err() == nil; hasFailed {
			probes = slices.DeleteFunc(probes, func(other *surveyProbe) bool { return other == probe })
		}
		if c.isNamedByMajority(cluster, probes) {
			cancel()
		}
	}
	pending.Add(len(c.config.Endpoints))
	for index, e := range c.endpoints[:len(c.config.Endpoints)] {
		go func() {
			defer pending.Done()
			addresses, _ := c.lookUp(ctx, e.url.Hostname())
			if len(addresses) == 0 || (len(addresses) == 1 && c.hasLoneEndpoint()) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			addresses = addresses[:min(len(addresses), 1+spare)]
			spare -= len(addresses) - 1
			pending.Add(len(addresses))
			for _, address := range addresses {
				probe := &surveyProbe{clusterReport{endpoint: index}, e.url.String()}
				if len(addresses) > 1 {
					probe.name += " (" + address + ")"
				}
				probes = append(probes, probe)
				go ask(probe, address)
			}
		}()
	}
	pending.Wait()
	return probes
}

// askAddress reads the cluster at one address of an endpoint, on a connection of its own. The ID is "" after a failure,
// and for an empty node. An error that names a cluster counts as an answer without a leader.
func (c *Client) askAddress(ctx context.Context, e *endpoint, address string) (id string, hasLeader bool) {
	e = newEndpoint(ctx, e.url, c.config, func(ctx context.Context, network, target string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(target)
		return c.dial(ctx, network, net.JoinHostPort(address, port))
	})
	defer e.closeIdleConnections()
	m := get("cluster")
	m.header = http.Header{}
	opened, failure := e.open(ctx, m)
	if failure != nil {
		return "", false
	}
	resp, failure := e.read(opened)
	if failure != nil {
		return "", false
	}
	return resp.Header.Get("Leasehold-Cluster"), resp.StatusCode == http.StatusOK && leaderError(resp) == nil
}

// leaderError returns nil unless an answer to "cluster", or the error wrong_cluster, comes from a node without a leader.
func leaderError(resp *response) *Error {
	var body struct {
		HasLeader *bool  `json:"has_leader"`
		Outage    string `json:"outage"`
	}
	switch {
	case json.Unmarshal(resp.body, &body) != nil || body.HasLeader == nil || *body.HasLeader:
		return nil
	case body.Outage != "":
		return newError(errNoQuorum, "%s", body.Outage)
	}
	return newError(ErrUnreachable, "no leader")
}

// predecessorOf reads that key in an answer to "cluster".
func predecessorOf(resp *response) string {
	var body struct {
		Predecessor string `json:"predecessor"`
	}
	if json.Unmarshal(resp.body, &body) != nil {
		return ""
	}
	return body.Predecessor
}

func (s *survey) describe() string {
	var groups []string
	for _, id := range slices.Sorted(maps.Keys(s.sightings)) {
		names := slices.Compact(slices.Sorted(slices.Values(s.sightings[id].names)))
		groups = append(groups, id+" at "+strings.Join(names, ", "))
	}
	return fmt.Sprintf("the endpoints belong to different clusters, which could grant the same lease: %s; "+
		"list the nodes of only one cluster, or stop the others", strings.Join(groups, "; "))
}
