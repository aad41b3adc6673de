package leasehold

import (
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
// A client stays with the first cluster that answers. A restored cluster has a new ID, usually at the same addresses.
// It counts as the replacement when most endpoints have reported it for replacementDelay, and all others have failed.
// So one wrong address among several never attracts the client.
type clusterView struct {
	mu           sync.Mutex
	id           string
	logTime      uint64
	logTimeUntil instant // when logTime is too old for a new request
	preferred    int
	highestToken uint64
	rollback     *Error // final for this cluster, whose tokens soon pass highestToken again

	// other is a cluster that endpoints have reported since the last response of the client's own.
	other   string
	reports []clusterReport
}

// A clusterReport says what an endpoint has answered since the first report of the other cluster.
type clusterReport struct {
	isTried, isOther bool
	first, last      instant
}

func newClusterView(endpointCount int) *clusterView {
	return &clusterView{reports: make([]clusterReport, endpointCount)}
}

// current returns the ID of the cluster, or "" before its first response.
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

// recordResponse reports whether id is the client's own cluster.
func (v *clusterView) recordResponse(endpoint int, id string, logTime uint64, now instant) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.id == "" || v.id == id {
		v.id, v.other = id, ""
		v.logTime, v.logTimeUntil = max(v.logTime, logTime), now+logTimeLifetime
		return true
	}
	if v.other != id {
		v.other = id
		clear(v.reports)
	}
	report := &v.reports[endpoint]
	if !report.isOther {
		*report = clusterReport{isTried: true, isOther: true, first: now}
	}
	report.last = now
	return false
}

// moveIfReplaced adopts the cluster that has replaced the client's own, if there is one.
func (v *clusterView) moveIfReplaced() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	votes := 0
	for _, report := range v.reports {
		if !report.isTried {
			return false
		}
		if report.last-report.first >= replacementDelay {
			votes++
		}
	}
	if v.other == "" || 2*votes <= len(v.reports) {
		return false
	}
	v.id, v.other, v.logTime, v.logTimeUntil = v.other, "", 0, 0
	v.highestToken, v.rollback = 0, nil
	return true
}

func (v *clusterView) preferredEndpoint() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.preferred
}

func (v *clusterView) prefer(endpoint int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.preferred = endpoint
}

// recordFailure sends later requests to another endpoint.
func (v *clusterView) recordFailure(endpoint int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.reports[endpoint].isTried = true
	if v.preferred == endpoint {
		v.preferred = (endpoint + 1) % len(v.reports)
	}
}
