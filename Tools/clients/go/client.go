package leasehold

import (
	"context"
	"maps"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Limits of the requests that are in flight together. Each kind has its own, so that none can hold up another.
// The acquires, polls and shared renewals of 10,000 waiters must fit into 160 connections.
const (
	maxRequests = 64
	maxCleanups = 64
	// maxPolls limits the waiters that have a request of their own. Further ones share the requests of renewals.
	maxPolls = 64
	// maxFirstPolls are reserved for the first request of each waiter, so that standbys cannot slow a contended lease.
	maxFirstPolls = 16
)

// A Client talks to one cluster. It is safe for concurrent use. A process needs only one, which renews all its leases
// together.
type Client struct {
	config      Config
	now         func() instant
	dial        dialFunc
	lookUp      func(ctx context.Context, host string) ([]string, error)
	endpoints   []*endpoint
	cluster     *clusterView
	survey      survey
	early       earlyAttempts
	search      leaderSearch
	isSearching atomic.Bool
	// hasReachedNode is set by the first answer of a node, even by an error.
	hasReachedNode atomic.Bool
	// ids is the instance of new requests.
	ids     atomic.Pointer[requestIDs]
	renewer *renewer
	waiters *waitQueues
	log     *logQueue

	requestSlots, cleanupSlots, pollSlots, firstPollSlots semaphore

	// open ends when Close begins, and cancels all calls. mu orders that with calls.Add.
	mu          sync.Mutex
	open        context.Context
	cancelCalls context.CancelCauseFunc
	calls       sync.WaitGroup
	// drained ends when Close no longer waits for calls.
	drained     context.Context
	markDrained context.CancelFunc
	// leaseUsers counts the calls that run work under leases, and the leases from Acquire. Both can outlast Close.
	leaseUsers int
	// cleanups has the cleanups that have not ended, and cleanupProgressAt is when one has last ended a claim.
	cleanups          map[*cleanup]struct{}
	cleanupProgressAt time.Time
	// running ends after Close, the work and their cleanups, and stops the goroutines in background.
	running    context.Context
	stop       context.CancelFunc
	background sync.WaitGroup
}

type semaphore chan struct{}

// notify wakes the receiver of a channel that has a buffer. It never blocks.
func notify(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// New returns a client. It connects at the first request, so it fails only for an invalid setting.
func New(config Config) (*Client, error) {
	config, err := config.withDefaults(os.Getenv)
	if err == nil && config.hasDefaultEndpoints && !config.IgnoreEnvironment {
		err = checkVariables(os.Environ())
	}
	if err != nil {
		return nil, err
	}
	// Clients spread over the nodes, also when one fails.
	endpoints := slices.Clone(config.Endpoints)
	rand.Shuffle(len(endpoints), func(i, j int) { endpoints[i], endpoints[j] = endpoints[j], endpoints[i] })
	config.Endpoints = endpoints
	return newClient(config, newClock(), new(net.Dialer).DialContext)
}

func newClient(config Config, now func() instant, dial dialFunc) (*Client, error) {
	var c *Client
	config.identity = newIdentity(config, func(message string, args ...any) { c.log.warn(message, args...) })
	c = &Client{
		config:         config,
		now:            now,
		dial:           dial,
		lookUp:         net.DefaultResolver.LookupHost,
		requestSlots:   make(semaphore, maxRequests),
		cleanupSlots:   make(semaphore, maxCleanups),
		pollSlots:      make(semaphore, maxPolls),
		firstPollSlots: make(semaphore, maxFirstPolls),
		waiters:        &waitQueues{byName: map[string][]*queuedClaim{}},
		cleanups:       map[*cleanup]struct{}{},
	}
	c.ids.Store(newRequestIDs())
	c.open, c.cancelCalls = context.WithCancelCause(context.Background())
	c.drained, c.markDrained = context.WithCancel(context.Background())
	c.running, c.stop = context.WithCancel(context.Background())
	pools := 1
	if c.hasLoneEndpoint() {
		pools = loneEndpointPools
	}
	for _, text := range config.Endpoints {
		u, err := parseEndpoint(text, config.TLSFolder != "")
		if err != nil {
			return nil, err
		}
		dialer, isReported := &nameDialer{client: c}, new(atomic.Bool)
		for pool := range pools {
			e := newEndpoint(c.running, u, config, dialer.forPool(pool))
			e.pool = pool
			e.book = &dialer.book
			e.isReported = isReported
			if entry, ok := config.asWritten[u.Host]; ok {
				e.asWritten = newEndpoint(c.running, &url.URL{Scheme: u.Scheme, Host: entry}, config, dial)
			}
			c.endpoints = append(c.endpoints, e)
		}
	}
	c.cluster = newClusterView(len(c.endpoints))
	c.log = startLogQueue(c.running, config.Logger)
	c.renewer = &renewer{client: c, wake: make(chan struct{}, 1)}
	c.spawn(c.renewer.run)
	return c, nil
}

// hasLoneEndpoint reports whether c.endpoints lists one endpoint once for each of its connection pools.
func (c *Client) hasLoneEndpoint() bool { return len(c.config.Endpoints) == 1 }

// Close stops all calls in order, with the cause [ErrStopped]. It waits for their work, at most for its grace plus 1 s,
// or for 10 s without a grace. Then it waits for the releases, until 1 s has passed in which none has ended a claim.
// Later calls fail with [ErrStopped].
//
// If work is overdue, Close returns without it. Its lease is still renewed, and is released when the work returns.
// Close neither waits for a lease from [Client.Acquire] nor releases it, and only stops its renewals. In both cases,
// the goroutines and connections of the client end with the last such work or lease.
//
// Work must write "go client.Close()", or it would wait for itself until it is overdue. Close can be called more than
// once, and always returns nil.
func (c *Client) Close() error {
	c.mu.Lock()
	c.cancelCalls(newError(ErrStopped, "the client was closed"))
	c.mu.Unlock()
	c.calls.Wait()
	c.mu.Lock()
	c.markDrained()
	c.mu.Unlock()
	c.finishClosing()
	return nil
}

// isFinishedLocked reports whether the client is closed and uses no lease. That is final, and no cleanup starts then.
func (c *Client) isFinishedLocked() bool { return c.drained.Err() != nil && c.leaseUsers == 0 }

// finishClosing waits for the cleanups. Unless a lease is still in use, it then ends all goroutines and connections.
func (c *Client) finishClosing() {
	c.mu.Lock()
	isFinished := c.isFinishedLocked()
	cleanups := slices.Collect(maps.Keys(c.cleanups))
	c.mu.Unlock()
	for _, u := range cleanups {
		c.awaitCleanup(u)
	}
	if isFinished {
		c.stop()
		c.background.Wait()
		for _, e := range c.endpoints {
			e.closeIdleConnections()
		}
	}
	c.log.flush()
}

// beginWork is like begin for a call that runs work under leases. Even after Close, the client goes on renewing and
// releasing until end is called. The caller must call end exactly once.
func (c *Client) beginWork(parent context.Context, spec *claimSpec) (ctx context.Context, end func(), err error) {
	ctx, endCall, endUse, err := c.beginLeaseUse(parent, spec)
	return ctx, func() { endUse(); endCall() }, err
}

// beginLeaseUse is like begin, but also keeps the client running after Close, until endUse is called. The caller must
// call endUse exactly once.
func (c *Client) beginLeaseUse(parent context.Context, spec *claimSpec) (ctx context.Context, endCall, endUse func(), err error) {
	ctx, endCall, err = c.begin(parent, spec.stopTimeout())
	if err != nil {
		return nil, nil, nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open.Err() != nil {
		endCall()
		return nil, nil, nil, context.Cause(c.open)
	}
	c.leaseUsers++
	return ctx, endCall, func() {
		c.mu.Lock()
		c.leaseUsers--
		isFinished := c.isFinishedLocked()
		c.mu.Unlock()
		if isFinished {
			c.finishClosing()
		}
	}, nil
}

// begin starts a call for which Close waits, at most until its work is overdue. Close also cancels the
// returned context. The caller must call end at least once.
func (c *Client) begin(parent context.Context, stopTimeout time.Duration) (ctx context.Context, end func(), err error) {
	c.mu.Lock()
	if c.open.Err() != nil {
		c.mu.Unlock()
		return nil, nil, context.Cause(c.open)
	}
	c.calls.Add(1)
	c.mu.Unlock()
	ctx, cancel := untilDone(parent, c.open)
	finish := sync.OnceFunc(c.calls.Done)
	stop := context.AfterFunc(c.open, func() {
		// The grace of a partition begins up to leaveTimeout later.
		if sleep(c.running, stopTimeout) == nil && sleep(c.running, 2*leaveTimeout) == nil {
			finish()
		}
	})
	return ctx, func() { cancel(); stop(); finish() }, nil
}

// untilDone returns a context that also ends with other, and then has its cause.
func untilDone(parent, other context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	stop := context.AfterFunc(other, func() { cancel(context.Cause(other)) })
	return ctx, func() { stop(); cancel(nil) }
}

// spawn runs f in the background. It must return soon after c.running has ended.
func (c *Client) spawn(f func()) {
	c.background.Add(1)
	go func() {
		defer c.background.Done()
		f()
	}()
}

// call sends one request as a call of its own.
func (c *Client) call(ctx context.Context, r *request) error {
	ctx, end, err := c.begin(ctx, 0)
	if err != nil {
		return err
	}
	defer end()
	r.slots = c.requestSlots
	return c.send(ctx, r)
}
