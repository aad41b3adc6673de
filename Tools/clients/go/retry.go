package leasehold

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"
)

const (
	// The range of times for which a node can be silent before the next attempt starts.
	minSilence, maxSilence = 50 * time.Millisecond, time.Second
	// maxSilenceBackoff limits how far that time grows while all nodes are silent.
	maxSilenceBackoff = 4 * time.Second
	// maxPatience limits the silence that a renewal accepts. A node that runs answers within this time.
	maxPatience = 10 * time.Second
	// maxRetryAfter limits the time that Retry-After can ask for.
	maxRetryAfter = 8 * time.Second
	// The range of pauses between the requests of a waiter, a service member or a watch.
	minPause, maxPause = 100 * time.Millisecond, 2 * time.Second
)

// patienceFor leaves time for four attempts to renew a lease. More would add to the load of a cluster that is only slow.
func patienceFor(ttl time.Duration) time.Duration {
	return max(minSilence, min(maxPatience, ttl/5))
}

// silenceFor returns the silence of other requests about a claim, and the longest pause after failed attempts.
func silenceFor(ttl time.Duration) time.Duration {
	return max(minSilence, min(maxSilence, ttl/10))
}

// backoff returns a random pause in the upper half of a range that doubles with each failure after the first.
func backoff(failures int, shortest, longest time.Duration) time.Duration {
	limit := min(longest, shortest<<min(max(failures-1, 0), 16))
	return limit/2 + rand.N(limit/2+1)
}

// nextSilence returns how long an attempt may be silent after others were. It backs off once each further attempt would
// close another one, because handshakes may be what slows the nodes. The ttl is that of a claim, or 0.
func nextSilence(shortest, ttl time.Duration, silentAttempts int) time.Duration {
	longest := min(maxSilenceBackoff, shortest<<min(max(silentAttempts+2-maxAttemptsInFlight, 0), 16))
	if ttl > 0 {
		longest = max(shortest, min(longest, ttl/10))
	}
	return longest - rand.N(min(longest/2, longest-shortest)+1)
}

// retryAfter returns the time for which an overloaded node asks the client to pause, or 0. The response can be nil.
func retryAfter(failure *Error, resp *response) time.Duration {
	if resp == nil || resp.StatusCode != http.StatusTooManyRequests || failure.Code != ErrOverloaded {
		return 0
	}
	seconds, err := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 32)
	if err != nil {
		return 0
	}
	return min(time.Duration(seconds)*time.Second, maxRetryAfter)
}

// A verdict says what the error of one attempt means for its request.
type verdict int

const (
	// conclusive errors hold for all attempts: the cluster stores them under the request ID, or the content is invalid.
	conclusive verdict = iota
	// refused errors come from every node, but say nothing about an earlier attempt.
	refused
	// transient errors pass. Another node may succeed, or the same one a moment later.
	transient
	// unusable errors do not pass, but concern only one endpoint.
	unusable
)

// classify returns the verdict on an error. The status is 0 without a response.
func classify(err *Error, status int) verdict {
	switch {
	case err.isTransient():
		return transient
	case err.isSettingError(), err.Code == ErrWrongCluster, err.rank == rankVersion:
		return unusable
	case err.Code == ErrHeld, err.Class == ClassEnded, err.Class == ClassFinal && status < 500:
		return conclusive
	}
	return refused
}

// isTransient reports whether the same endpoint can succeed a moment later.
func (e *Error) isTransient() bool { return e.Class.isOutage() && e.Code != ErrWrongCluster }

// isSettingError reports whether an endpoint and the settings of the client do not match. Rights are the same everywhere.
func (e *Error) isSettingError() bool { return e.Class == ClassAccess && e.Code != ErrDenied }

// A rank says how much the failure of an attempt explains. If two of three nodes are down, the answer of the third one
// is the cause.
type rank int

const (
	rankConnection rank = iota
	rankSilence
	rankUnresolvedName
	rankRefusedConnection
	rankOtherProgram
	rankWrongPort
	rankNotReady
	rankNodeError
	rankNoLeader
	rankWrongCluster
	rankVersion
	rankTLS
	rankUnauthenticated
	rankNoQuorum
)

var codeRanks = map[Code]rank{
	ErrWrongCluster:       rankWrongCluster,
	ErrTLSRequired:        rankTLS,
	ErrTLSNotEnabled:      rankTLS,
	ErrUntrustedNode:      rankTLS,
	ErrCertificateInvalid: rankTLS,
	ErrUnauthenticated:    rankUnauthenticated,
	errNotReady:           rankNotReady,
	errNoQuorum:           rankNoQuorum,
}

// isLeaderless reports whether a node has answered, and reaches no leader.
func (e *Error) isLeaderless() bool {
	return e.rank == rankNotReady || e.rank == rankNoLeader || e.rank == rankNoQuorum
}

// endpointFailures has the latest failure of a request at each endpoint, or nil.
type endpointFailures []*Error

// isHopeless reports whether further attempts are useless: all endpoints have failed, and none for a reason that can
// pass. If most of them refuse the client's identity, the others do not count, because all nodes judge it alike.
func (f endpointFailures) isHopeless() bool {
	passing, refusals := 0, 0
	for _, err := range f {
		switch {
		case err == nil:
			return false
		case err.isTransient():
			passing++
		case err.Code == ErrUnauthenticated:
			refusals++
		}
	}
	return passing == 0 || 2*refusals > len(f)
}

func (f endpointFailures) allHave(r rank) bool {
	return !slices.ContainsFunc(f, func(err *Error) bool { return err == nil || err.rank != r })
}

func (f endpointFailures) lacksQuorum(endpoint int) bool {
	return f[endpoint] != nil && f[endpoint].Code == errNoQuorum
}

// mistake returns an error if each endpoint is a wrong port, or a default one at which nothing listens.
func (f endpointFailures) mistake(areDefault bool) *Error {
	switch {
	case f.allHave(rankWrongPort):
		return newError(ErrUsage, "%s", f[0].Message)
	case areDefault && f.allHave(rankRefusedConnection):
		return newError(ErrUnreachable, "connection refused at the default endpoint, 127.0.0.1:7401 (HTTP port 7601); "+
			"start a cluster with leasehold dev, or name your nodes in LEASEHOLD_ENDPOINTS")
	}
	return nil
}

// summary returns the failure with the highest rank, or nil.
func (f endpointFailures) summary() *Error {
	var best *Error
	for _, err := range f {
		if err != nil && (best == nil || err.rank > best.rank) {
			best = err
		}
	}
	if best != nil && (best.rank == rankVersion || best.rank == rankTLS) && !f.allHave(best.rank) {
		// These codes end a standby, although another endpoint may work later.
		return unreachableError(best.rank, "%s", best.Message)
	}
	return best
}
