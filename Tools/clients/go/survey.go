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
	// A survey waits for surveyGrace after its first answer, and for surveyTimeout without any.
	surveyGrace, surveyTimeout = 100 * time.Millisecond, 4 * time.Second
	// conflictLifetime is how long a conflict is reported without another survey.
	conflictLifetime = time.Second
)

// A survey checks before the first acquire that all endpoints belong to one cluster (rule 21).
type survey struct {
	hasPassed atomic.Bool

	mu sync.Mutex
	// latest runs, or has passed, or has a recent conflict. It can be nil.
	latest *surveyRound
}

type surveyRound struct {
	done chan struct{}
	// conflict is the message if several clusters have a leader. Read it and endedAt after done.
	conflict string
	endedAt  instant
}

// awaitSurvey returns nil if the client may acquire. It first waits for a leader like any request, so that an outage or
// a wrong setting has its usual error.
func (c *Client) awaitSurvey(ctx context.Context, silence time.Duration) *Error {
	probe := clusterRequest()
	probe.silence, probe.adoptsNoCluster = silence, true
	if failure := c.sendInTurn(ctx, probe); failure != nil {
		return failure
	}
	round := c.joinSurvey(probe.report)
	select {
	case <-round.done:
	case <-ctx.Done():
		return c.endpoints[probe.endpoint].silenceError()
	}
	if round.conflict != "" {
		return newError(ErrWrongCluster, "%s", round.conflict)
	}
	return nil
}

// joinSurvey starts a round unless the latest one still counts. The report shows a leader.
func (c *Client) joinSurvey(first clusterReport) *surveyRound {
	s := &c.survey
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest != nil && (s.latest.conflict == "" || c.now()-s.latest.endedAt < conflictLifetime) {
		return s.latest
	}
	round := &surveyRound{done: make(chan struct{})}
	s.latest = round
	go func() {
		defer close(round.done)
		names := c.findLeadingClusters()
		if names[first.id] == nil {
			names[first.id] = []string{c.endpoints[first.endpoint].url.String()}
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if round.endedAt = c.now(); len(names) > 1 {
			round.conflict = describeConflict(names)
			return
		}
		c.cluster.recordReport(first, c.now())
		s.hasPassed.Store(true)
	}()
	return round
}

// findLeadingClusters asks every address of every endpoint. It returns the addresses of each cluster that has a leader.
func (c *Client) findLeadingClusters() map[string][]string {
	ctx, cancel := context.WithTimeout(c.running, surveyTimeout)
	defer cancel()
	var (
		mu      sync.Mutex
		names   = map[string][]string{}
		spare   = maxEndpoints - len(c.endpoints)
		pending sync.WaitGroup
	)
	startGrace := sync.OnceFunc(func() { time.AfterFunc(surveyGrace, cancel) })
	ask := func(e *endpoint, address, name string) {
		defer pending.Done()
		if id, hasLeader := c.askAddress(ctx, e, address); id != "" {
			startGrace()
			mu.Lock()
			defer mu.Unlock()
			if hasLeader {
				names[id] = append(names[id], name)
			}
		}
	}
	pending.Add(len(c.endpoints))
	for _, e := range c.endpoints {
		go func() {
			defer pending.Done()
			addresses, _ := c.lookUp(ctx, e.url.Hostname())
			if len(addresses) == 0 || len(addresses) == 1 && len(c.endpoints) == 1 {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			addresses = addresses[:min(len(addresses), 1+spare)]
			spare -= len(addresses) - 1
			pending.Add(len(addresses))
			for _, address := range addresses {
				name := e.url.String()
				if len(addresses) > 1 {
					name += " (" + address + ")"
				}
				go ask(e, address, name)
			}
		}()
	}
	pending.Wait()
	return names
}

// askAddress reads the cluster at one address of an endpoint, on a connection of its own. The ID is "" after a failure.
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
	if failure != nil || resp.StatusCode != http.StatusOK {
		return "", false
	}
	return resp.Header.Get("Leasehold-Cluster"), leaderError(resp) == nil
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

func describeConflict(names map[string][]string) string {
	var groups []string
	for _, id := range slices.Sorted(maps.Keys(names)) {
		slices.Sort(names[id])
		groups = append(groups, id+" at "+strings.Join(names[id], ", "))
	}
	return fmt.Sprintf("the endpoints belong to different clusters, which could grant the same lease: %s; "+
		"list the nodes of only one cluster, or stop the others", strings.Join(groups, "; "))
}
