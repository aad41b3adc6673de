//go:build go1.25

package leasehold

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

var (
	noQuorum = fakeReply{503, `{"error": "no_quorum", "class": "unavailable", "message": "no majority"}`, 500 * time.Millisecond}
	notReady = fakeReply{503, `{"error": "not_ready", "class": "unavailable", "message": "run leasehold init"}`, 0}
)

// expectCause checks that the message has the words. It must lack those that begin with "!".
func expectCause(t *testing.T, err error, code Code, words ...string) {
	t.Helper()
	expect(t, fmt.Sprint("code of ", err), codeOf(err), code)
	for _, word := range words {
		word, isAbsent := strings.CutPrefix(word, "!")
		expect(t, fmt.Sprintf("%q in %v", word, err), strings.Contains(fmt.Sprint(err), word), !isAbsent)
	}
}

func TestSummaryIsTheMostTellingFailure(t *testing.T) {
	fromNode := func(code Code, class Class) *Error {
		return (&errorJSON{Code: code, Class: class, Message: string(code)}).toError(503)
	}
	version := &Error{Code: errNotSupported, Class: ClassFinal, Message: "version", rank: rankVersion}
	order := []struct {
		failure *Error
		// code applies beside a less telling failure.
		code       Code
		isHopeless bool
	}{
		{newError(ErrUnreachable, "reset"), ErrUnreachable, false},
		{unreachableError(rankSilence, "silence"), ErrUnreachable, false},
		{unreachableError(rankUnresolvedName, "name"), ErrUnreachable, false},
		{unreachableError(rankRefusedConnection, "refused"), ErrUnreachable, false},
		{unreachableError(rankOtherProgram, "proxy"), ErrUnreachable, false},
		{unreachableError(rankWrongPort, "port"), ErrUnreachable, false},
		{fromNode(errNotReady, ClassUnavailable), errNotReady, false},
		{fromNode(ErrOverloaded, ClassUnavailable), ErrOverloaded, false},
		{newError(ErrWrongCluster, "cluster"), ErrWrongCluster, true},
		{version, ErrUnreachable, true},
		{newError(ErrUntrustedNode, "authority"), ErrUnreachable, true},
		{fromNode(ErrUnauthenticated, ClassAccess), ErrUnauthenticated, true},
		{fromNode(errNoQuorum, ClassUnavailable), errNoQuorum, false},
	}
	for i, high := range order {
		all := endpointFailures{high.failure, high.failure}
		expect(t, "summary of equal failures", all.summary(), high.failure)
		expect(t, high.failure.Message+" is hopeless", all.isHopeless(), high.isHopeless)
		expect(t, "hopeless with an untried endpoint", append(all, nil).isHopeless(), false)
		expect(t, "hopeless with an outage", append(all, order[0].failure).isHopeless(), high.code == ErrUnauthenticated)
		for _, low := range order[:i] {
			expectCause(t, endpointFailures{low.failure, high.failure, nil}.summary(), high.code, high.failure.Message)
			expectCause(t, endpointFailures{high.failure, low.failure}.summary(), high.code, high.failure.Message)
		}
	}
}

func TestFirstMistakesNameTheirCause(t *testing.T) {
	replying := func(reply fakeReply) func(*fakeCluster) { return func(f *fakeCluster) { f.on("cluster", reply) } }
	needsTLS := replying(fakeReply{status: 400, body: `{"error": "tls_required", "class": "access", "message": "use https://"}`})
	for _, test := range []struct {
		endpoints []string
		prepare   func(*fakeCluster)
		code      Code
		words     []string
	}{
		{nil, replying(notReady), errNotReady, []string{"leasehold init"}},
		{nil, replying(fakeReply{status: 200, body: `{"has_leader": false, "outage": "no majority"}`}), errNoQuorum, []string{"majority"}},
		{nil, func(f *fakeCluster) { f.isDown.Store(true) }, ErrUnreachable, []string{"connection refused", "leasehold dev"}},
		{[]string{"a"}, func(f *fakeCluster) { f.isDown.Store(true) }, ErrUnreachable, []string{"connection refused", "a:7601", "!leasehold dev"}},
		{[]string{"a"}, func(f *fakeCluster) { f.dialsHang.Store(true) }, ErrUnreachable, []string{"no answer", "leasehold status", "firewall", "a:7601", "!refused"}},
		{[]string{"a"}, needsTLS, ErrTLSRequired, []string{"LEASEHOLD_TLS", "!https://"}},
		{[]string{"http://a"}, needsTLS, ErrTLSRequired, []string{"LEASEHOLD_TLS", "https://"}},
		{nil, func(f *fakeCluster) { f.header = "Leasehold-API: 2\r\n" }, errNotSupported, []string{"version 2", "upgrade"}},
		{nil, func(f *fakeCluster) { f.header = "Leasehold-API: none\r\n" }, ErrUsage, []string{"HOST[:PORT[:HTTP_PORT]]"}},
	} {
		simulateAt(t, test.endpoints, func(t *testing.T, client *Client, f *fakeCluster) {
			test.prepare(f)
			expectCause(t, client.WithLease(t.Context(), "x", Options{}, noWork), test.code, test.words...)
		})
	}
}

func TestConnectionErrorsNameTheirCause(t *testing.T) {
	simulateAt(t, []string{"a"}, func(t *testing.T, client *Client, _ *fakeCluster) {
		describe := client.endpoints[0].describe
		expectCause(t, describe(tls.RecordHeaderError{}), ErrTLSNotEnabled, "do not use TLS", "LEASEHOLD_TLS", "!http://")
		expectCause(t, describe(&tls.CertificateVerificationError{}), ErrUntrustedNode, "ca.crt")
		expectCause(t, describe(os.ErrDeadlineExceeded), ErrUnreachable, "no answer")
	})
}

func TestNoAdviceToStartAClusterAfterANodeHasAnswered(t *testing.T) {
	simulateAt(t, nil, func(t *testing.T, client *Client, f *fakeCluster) {
		f.on("cluster", notReady)
		expectCause(t, client.call(t.Context(), clusterRequest()), errNotReady)
		f.isDown.Store(true)
		time.Sleep(2 * idleTimeout)
		expectCause(t, client.call(t.Context(), clusterRequest()), ErrUnreachable, "connection refused", "!leasehold dev")
	})
}

func TestSlowRefusalsLeaveTheOutcomeKnown(t *testing.T) {
	for _, ttl := range []time.Duration{3 * time.Second, 15 * time.Second} {
		for range 20 {
			simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
				f.on("acquire", noQuorum)
				expectCause(t, client.WithLease(t.Context(), "x", Options{TTL: ttl}, noWork), errNoQuorum, "majority")
			})
		}
	}
}

func TestUnknownOutcomeAndLossNameTheMissingMajority(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		err := client.WithLease(t.Context(), "x", Options{TTL: 4 * time.Second}, func(ctx context.Context, _ Lease) error {
			f.setRule(func(r fakeRequest) *fakeReply {
				if r.node == "b" {
					return &noQuorum
				}
				return &fakeReply{}
			})
			expectCause(t, client.WithLease(t.Context(), "y", Options{}, noWork), ErrOutcomeUnknown, "majority")
			return nil
		})
		expectCause(t, err, ErrLost, "the cluster had no leader", "http://b", "majority")
	})
}

func TestStandbysLogAnOutageAtALimitedRate(t *testing.T) {
	for name, call := range map[string]func(context.Context, *Client) error{
		"lead": func(ctx context.Context, c *Client) error { return c.Lead(ctx, "x", LeadOptions{}, noWork) },
		"register": func(ctx context.Context, c *Client) error {
			return c.Register(ctx, "x", RegisterOptions{}, func(ctx context.Context, _ *Registration) error { <-ctx.Done(); return nil })
		},
		"partitions": func(ctx context.Context, c *Client) error {
			return c.RunPartitions(ctx, "x", 4, PartitionOptions{}, func(context.Context, Partition) error { return nil })
		},
	} {
		simulateAt(t, nil, func(t *testing.T, client *Client, f *fakeCluster) {
			client.config.RequestTimeout = time.Second
			f.isDown.Store(true)
			f.on("cluster", notReady)
			go call(t.Context(), client)
			for _, step := range []struct {
				at    time.Duration
				count int
				words string
			}{{1, 1, "leasehold dev"}, {9, 1, "leasehold dev"}, {17, 2, "leasehold init"}, {69, 2, "leasehold init"}, {85, 3, "leasehold init"}} {
				time.Sleep(step.at*time.Second - f.elapsed())
				if lines := f.logged(); len(lines) != step.count || !strings.Contains(lines[step.count-1], step.words) {
					t.Errorf("%s after %v: %q", name, f.elapsed(), lines)
				}
				f.isDown.Store(false)
			}
		})
	}
}

func TestWarningOfANodeIsLoggedOnceAnHour(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.header = "Leasehold-Warning: expires\t\xffsoon" + strings.Repeat("!", 5000) + "\r\n"
		for _, count := range []int{1, 1, 2} {
			expectError(t, client.call(t.Context(), clusterRequest()), nil)
			expect(t, "warnings", len(f.logged()), count)
			time.Sleep(31 * time.Minute)
		}
		line := f.logged()[0]
		expect(t, line, strings.Contains(line, "expires??soon") && len(line) < 2*maxRelayedBytes, true)
	})
}

func TestMistypedVariableDoesNotSelectTheDefaultEndpoints(t *testing.T) {
	// The list of the public surface would include names that are written in full.
	const prefix = "LEASEHOLD_"
	environment := []string{"LEASEHOLD=a", "OTHER=a"}
	for _, entry := range strings.Fields("TLS=a CREDENTIAL_FILE=a OPENSSL=a SERVE_DATA=a PORT=a A_SERVICE_HOST=a PORT_1_TCP=a EMPTY=") {
		environment = append(environment, prefix+entry)
	}
	expectError(t, checkVariables(environment), nil)
	for _, name := range []string{"ENDPOINT", "TLS_DIR", "SERVER", "PORTS", "EXPORT"} {
		err := checkVariables(append(environment, prefix+"Z=a", prefix+name+"=a"))
		expectCause(t, err, ErrUsage, "unknown variable "+prefix+name+", and LEASEHOLD_ENDPOINTS is not set")
	}

	t.Setenv(prefix+"ENDPOINTS", "")
	t.Setenv(prefix+"ENDPOINT", "a")
	_, err := New(Config{})
	expectError(t, err, ErrUsage)
	for _, config := range []Config{{IgnoreEnvironment: true}, {Endpoints: []string{"a"}}} {
		client, err := New(config)
		if err != nil {
			t.Fatal(err)
		}
		client.Close()
	}
}

func TestUnknownZoneAdvisesNoInstallationIfThereIsZoneData(t *testing.T) {
	if _, err := time.LoadLocation("Europe/Berlin"); err != nil {
		t.Skip("the time zones are not installed")
	}
	_, err := Job{OncePer: Week, At: "Sun 22:00", Zone: "Europe/Berlni"}.toJSON(time.Now())
	expectCause(t, err, ErrUsage, "Europe/Berlni", "!tzdata")
}
