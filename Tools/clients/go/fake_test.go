//go:build go1.25

package leasehold

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A fakeRequest is what a fake node has received.
type fakeRequest struct {
	node, route string
	header      http.Header
	query       url.Values
	at          time.Duration
	claimJSON
	Claims       []claimJSON `json:"claims"`
	Succeeded    bool        `json:"succeeded"`
	LockDelay    string      `json:"lock_delay"`
	WaitingTTLMS int         `json:"waiting_ttl_ms"`
	Nonce        string      `json:"nonce"`
	Period       string      `json:"period"`
	Wait         string      `json:"wait"`
}

// A fakeReply with the status 0 is never sent.
type fakeReply struct {
	status int
	body   string
	delay  time.Duration
}

// saved answers a write of the record of x.
var saved = fakeReply{status: 200, body: `{"name": "x", "version": "8"}`}

// A fakeCluster has the nodes a, b and c. It grants every lease for 15 s, unless its rule replies first.
type fakeCluster struct {
	start time.Time
	// clusters has the nodes that belong to another cluster than 1.
	clusters map[string]int
	// roles has the header Leasehold-Role of each node that sends one.
	roles map[string]string
	// header has further lines for each response.
	header    string
	isDown    atomic.Bool
	suspended atomic.Int64
	// While dialsHang is set, connecting never ends by itself.
	dialsHang           atomic.Bool
	dials, pendingDials atomic.Int64

	mu       sync.Mutex
	rule     func(fakeRequest) *fakeReply
	requests []fakeRequest
	warnings []string
}

// simulate runs a test in virtual time. It fails if a goroutine outlives Close.
func simulate(t *testing.T, test func(*testing.T, *Client, *fakeCluster)) {
	simulateAt(t, []string{"http://a", "http://b", "http://c"}, test)
}

// simulateAt takes a host such as a+b for a name with two addresses.
func simulateAt(t *testing.T, endpoints []string, test func(*testing.T, *Client, *fakeCluster)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeCluster{start: time.Now()}
		config, _ := Config{Endpoints: endpoints, Logger: slog.New(slog.NewTextHandler(f, nil))}.
			withDefaults(func(string) string { return "" })
		client, err := newClient(config, func() instant { return f.elapsed() + instant(f.suspended.Load()) }, f.dial)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		client.lookUp = func(_ context.Context, host string) ([]string, error) { return strings.Split(host, "+"), nil }
		test(t, client, f)
	})
}

func (f *fakeCluster) elapsed() time.Duration { return time.Since(f.start) }

// Write receives the log of the client.
func (f *fakeCluster) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.warnings = append(f.warnings, string(line))
	return len(line), nil
}

func (f *fakeCluster) logged() []string {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.warnings
}

// on replaces the rule with one reply for all requests of a route.
func (f *fakeCluster) on(route string, reply fakeReply) {
	f.setRule(func(r fakeRequest) *fakeReply {
		if r.route == route {
			return &reply
		}
		return nil
	})
}

func (f *fakeCluster) setRule(rule func(fakeRequest) *fakeReply) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rule = rule
}

func (f *fakeCluster) received(route string) (found []fakeRequest) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.requests {
		if r.route == route {
			found = append(found, r)
		}
	}
	return found
}

func (f *fakeCluster) dial(ctx context.Context, _, address string) (net.Conn, error) {
	f.dials.Add(1)
	if f.dialsHang.Load() {
		f.pendingDials.Add(1)
		defer f.pendingDials.Add(-1)
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if f.isDown.Load() {
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	host, _, _ := net.SplitHostPort(address)
	go f.serve(far, host)
	return fakeConn{near, address}, nil
}

// A fakeConn is also its own remote address.
type fakeConn struct {
	net.Conn
	address string
}

func (c fakeConn) RemoteAddr() net.Addr { return c }
func (c fakeConn) Network() string      { return "tcp" }
func (c fakeConn) String() string       { return c.address }

func (f *fakeCluster) serve(conn net.Conn, node string) {
	defer conn.Close()
	for input := bufio.NewReader(conn); ; {
		req, err := http.ReadRequest(input)
		if err != nil {
			return
		}
		route := strings.TrimSuffix(path.Base(req.URL.Path), "-batch") // Rules apply to both forms of a renewal.
		r := fakeRequest{node: node, route: route, header: req.Header, query: req.URL.Query(), at: f.elapsed()}
		body, _ := io.ReadAll(req.Body)
		json.Unmarshal(body, &r)
		reply := f.reply(r)
		if reply.status == 0 {
			continue
		}
		if reply.status == http.StatusSwitchingProtocols {
			fmt.Fprint(conn, "HTTP/1.1 101 -\r\nLeasehold-API: 1\r\nConnection: upgrade\r\nUpgrade: other\r\n\r\n")
			continue
		}
		// This read ends at the deadline, or when the client closes the connection.
		conn.SetReadDeadline(time.Now().Add(reply.delay))
		input.Peek(1)
		conn.SetReadDeadline(time.Time{})
		header := f.header
		if role := f.roles[node]; role != "" {
			header += "Leasehold-Role: " + role + "\r\n"
		}
		fmt.Fprintf(conn, "HTTP/1.1 %d -\r\n%sLeasehold-API: 1\r\nLeasehold-Cluster: %032d\r\nLeasehold-Log-Time: 1\r\n"+
			"ETag: \"8\"\r\nContent-Length: %d\r\n\r\n%s", reply.status, header, cmp.Or(f.clusters[node], 1), len(reply.body), reply.body)
	}
}

var grantCount atomic.Uint64

func grant(name string) string { return grantTo(claimJSON{name, 7}) }

// grantTo returns tokens that are odd and above 2^53, so no float64 can represent them.
func grantTo(claim claimJSON) string {
	return fmt.Sprintf(`{"name": %q, "claim": "c%d", "token": "%d", "valid_ms_from_request": 15000,
		"record": null, "released": true}`, claim.Name, claim.Claim, 1<<53+1+2*grantCount.Add(1))
}

func (f *fakeCluster) reply(r fakeRequest) fakeReply {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = append(f.requests, r)
	if f.rule != nil {
		if reply := f.rule(r); reply != nil {
			return *reply
		}
	}
	if r.Claims == nil {
		return fakeReply{status: 200, body: grantTo(claimJSON{r.Name, cmp.Or(r.Claim, 7)})}
	}
	var grants []string
	for _, claim := range r.Claims {
		grants = append(grants, grantTo(claim))
	}
	return fakeReply{status: 200, body: `{"claims": [` + strings.Join(grants, ",") + `]}`}
}
