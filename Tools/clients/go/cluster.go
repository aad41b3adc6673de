package leasehold

import (
	"maps"
	"sync"
	"time"
)

const (
	// replacementDelay is how long endpoints must report another cluster before the client moves there.
	replacementDelay = 10 * time.Second
	// logTimeLifetime is the age at which the log time is read again. The cluster refuses one that is too old.
	logTimeLifetime = 30 * time.Second
)

// A clusterView knows the client's cluster, and the endpoint that gets the next request.
//
// A client stays with the first cluster that shows a leader. Another one counts as the replacement when it has been the
// only one with a leader for replacementDelay, and all endpoints were tried. Unless it was restored from the client's
// cluster, most endpoints must report it, each with most of its addresses. So one wrong address never attracts the
// client.
type clusterView struct {
	mu           sync.Mutex
	id           string
	logTime      uint64
	logTimeUntil instant // when logTime is too old for a new request
	preferred    int
	moveCount    int // of the searches that have found the leader
	highestToken uint64
	rollback     *Error // final for this cluster, whose tokens soon pass highestToken again

	// other has shown a leader since the client's own cluster last did. Its ID is "" if there is none.
	other otherCluster
	// results has what each endpoint has answered since the first report of the other cluster.
	results []endpointResult
}

type otherCluster struct {
	id          string
	first, last instant
	isRestored  bool // from the client's cluster
	// reporters has the addresses that have recently reported it, and when.
	reporters map[address]instant
}

type endpointResult struct {
	isTried bool
	// otherUntil is when its last report of the other cluster stops counting.
	otherUntil instant
}

// A clusterReport is what a response says about the cluster of an endpoint.
type clusterReport struct {
	endpoint  int
	id        string
	logTime   uint64
	hasLeader bool
	// predecessor is the cluster from whose backup this one was restored, or "".
	predecessor string
	origin      origin
}

func newClusterView(endpointCount int) *clusterView {
	return &clusterView{results: make([]endpointResult, endpointCount)}
}

// current returns the ID of the cluster, or "" until one has shown a leader.
func (v *clusterView) current() string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.id
}

// newestLogTime returns what a request ID needs, and whether a new request can use it.
func (v *clusterView) newestLogTime(now instant) (id string, logTime uint64, isFresh bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.id, v.logTime, now < v.logTimeUntil
}

// recordReport returns false if the report is of another cluster than the client's own.
func (v *clusterView) recordReport(report clusterReport, now instant) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	isOwn := v.id == "" || v.id == report.id
	switch {
	case !report.hasLeader: // Such a node neither attracts the client nor keeps it.
	case isOwn:
		v.id, v.other = report.id, otherCluster{}
		v.logTime, v.logTimeUntil = max(v.logTime, report.logTime), now+logTimeLifetime
	default:
		if v.other.id != report.id || now-v.other.last >= replacementDelay {
			clear(v.results)
			v.other = otherCluster{id: report.id, first: now, reporters: map[address]instant{}}
		}
		v.other.last, v.other.isRestored = now, v.other.isRestored || report.predecessor == v.id
		v.recordVote(report, now)
	}
	return isOwn
}

func (v *clusterView) recordVote(report clusterReport, now instant) {
	maps.DeleteFunc(v.other.reporters, func(_ address, at instant) bool { return now-at >= replacementDelay })
	v.other.reporters[report.origin.address] = now
	if v.other.isRestored || report.origin.hasMajority(v.other.reporters) {
		v.results[report.endpoint] = endpointResult{isTried: true, otherUntil: now + replacementDelay}
	}
}

// isInDoubt reports whether another cluster has shown a leader since the client's own last did.
func (v *clusterView) isInDoubt() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.other.id != ""
}

// moveIfReplaced adopts the cluster that has replaced the client's own, if there is one.
func (v *clusterView) moveIfReplaced(now instant) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.other.last-v.other.first < replacementDelay {
		return false
	}
	votes := 0
	for _, result := range v.results {
		if !result.isTried {
			return false
		}
		if now < result.otherUntil {
			votes++
		}
	}
	if votes == 0 || !v.other.isRestored && 2*votes <= len(v.results) {
		return false
	}
	v.id, v.other, v.logTime, v.logTimeUntil = v.other.id, otherCluster{}, 0, 0
	v.highestToken, v.rollback = 0, nil
	return true
}

func (v *clusterView) preferredEndpoint() (endpoint, moveCount int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.preferred, v.moveCount
}

// prefer sends later requests to an endpoint that has answered. A request that began before a move does not undo it.
func (v *clusterView) prefer(endpoint, moveCountAtStart int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if moveCountAtStart == v.moveCount {
		v.preferred = endpoint
	}
}

func (v *clusterView) moveToLeader(endpoint int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.preferred = endpoint
	v.moveCount++
}

// recordFailure sends later requests to another endpoint.
func (v *clusterView) recordFailure(endpoint int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.results[endpoint].isTried = true
	if v.preferred == endpoint {
		v.preferred = (endpoint + 1) % len(v.results)
	}
}
