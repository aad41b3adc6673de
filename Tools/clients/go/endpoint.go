package leasehold

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"leasehold.invalid/leasehold/internal/testservers"
)

const (
	maxResponseBytes = 16 << 20
	maxHeaderBytes   = 64 << 10
	// idleTimeout is shorter than the time after which nodes, proxies and firewalls drop an idle connection.
	idleTimeout = 30 * time.Second
)

// An endpoint is a node, a gateway or a proxy, with the connections to it.
//
// It uses transports directly, because an http.Client follows redirects. They speak only HTTP/1.1, so that no request
// waits behind another, and they ignore proxies in the environment. A transport repeats some requests by itself after
// a pooled connection has failed. That is safe, because a change keeps its request ID.
type endpoint struct {
	url            *url.URL
	baseURL        string
	credentialFile string
	identity       *identity
	// implicitEndpoints is that of the Config.
	implicitEndpoints string
	// isURL says that the user has written a URL, and not HOST[:PORT[:HTTP_PORT]].
	isURL bool
	// asWritten has the port of an entry HOST:PORT, or is nil. The user may have given the HTTP port by mistake.
	asWritten *endpoint
	// transport has no limit on connections, so that a renewal never waits for another request.
	transport *http.Transport
	// pool numbers the connection pools of a lone endpoint, and is 0 in a list. The pools share book and isReported.
	pool int
	book *addressBook
	// isReported is set from a warning about this endpoint until its next success.
	isReported *atomic.Bool
}

// A response comes from Leasehold, and not from a proxy.
type response struct {
	*http.Response
	body []byte
}

// abandonedKey is the key of a context that ends when the request that has started a connection fails.
type abandonedKey struct{}

// newEndpoint returns an endpoint that stops connecting when running ends.
func newEndpoint(running context.Context, u *url.URL, config Config, dial dialFunc) *endpoint {
	// A transport goes on connecting after its request has ended, so connecting needs a timeout of its own.
	connect := func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, max(config.RequestTimeout, defaultTimeout))
		defer cancel()
		defer context.AfterFunc(running, cancel)()
		defer context.AfterFunc(ctx.Value(abandonedKey{}).(context.Context), cancel)()
		if u.Scheme == "http" {
			return dial(ctx, network, address)
		}
		tlsConfig, failure := config.identity.tlsConfig(u.Hostname())
		if failure != nil {
			return nil, failure
		}
		plain, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		conn := tls.Client(plain, tlsConfig)
		if err := conn.HandshakeContext(ctx); err != nil {
			plain.Close()
			return nil, err
		}
		return conn, nil
	}
	return &endpoint{
		url:               u,
		baseURL:           u.String() + "/leasehold/v1/",
		credentialFile:    config.CredentialFile,
		identity:          config.identity,
		isURL:             config.hasURLs,
		implicitEndpoints: config.implicitEndpoints,
		transport: &http.Transport{
			DialContext:            connect,
			DialTLSContext:         connect,
			DisableCompression:     true,
			MaxIdleConnsPerHost:    maxRequests + maxCleanups + maxPolls + maxFirstPolls,
			IdleConnTimeout:        idleTimeout,
			MaxResponseHeaderBytes: maxHeaderBytes,
		},
	}
}

func (e *endpoint) closeIdleConnections() { e.transport.CloseIdleConnections() }

// replaceConnections makes the next message use a new connection, to another address if possible.
func (e *endpoint) replaceConnections() {
	e.book.moveOn(e.pool)
	e.closeIdleConnections()
}

// isPrivate reports whether nobody else can read what is sent to the endpoint.
func (e *endpoint) isPrivate() bool {
	host := e.url.Hostname()
	return e.url.Scheme == "https" || strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// A message is the content of one attempt.
type message struct {
	method, path string
	header       http.Header
	body         []byte
}

// open sends a message, and reads the header of the response. The caller closes its body.
func (e *endpoint) open(ctx context.Context, m message) (*http.Response, *Error) {
	if e.implicitEndpoints != "" && testservers.Excludes(e.implicitEndpoints) {
		return nil, newError(ErrUsage, "a test server is running, so this client does not use %s, which it has from the "+
			"environment or by default; use Server.Client, or create the client with Server.Config", e.url)
	}
	req, err := http.NewRequestWithContext(ctx, m.method, e.baseURL+m.path, bytes.NewReader(m.body))
	if err != nil {
		return nil, newError(ErrUsage, "cannot make a request for %s: %v", e.url, err)
	}
	req.Header = m.header
	req.Header.Set("User-Agent", "leasehold-go/"+Version)
	if e.credentialFile != "" {
		if !e.isPrivate() {
			return nil, e.tlsRequiredError("others could read the credential on its way to %s without TLS")
		}
		credential, failure := e.identity.credential.load()
		if failure != nil {
			return nil, failure
		}
		req.Header.Set("Authorization", "Bearer "+credential)
	}
	resp, err := roundTrip(e.transport, req)
	mayBeMistake := e.asWritten != nil && req.Header.Get("Leasehold-Cluster") == ""
	if mayBeMistake && errors.Is(err, syscall.ECONNREFUSED) && e.asWritten.isHTTPPort(ctx) {
		return nil, e.asWritten.httpPortError()
	}
	if err != nil {
		return nil, e.describe(err)
	}
	var failure *Error
	if version := resp.Header.Get("Leasehold-Api"); version == "none" {
		failure = e.wrongPortError()
	} else if number, err := strconv.ParseUint(version, 10, 64); err == nil && number != 1 {
		failure = newError(errNotSupported, "%s has version %d of the API, and this library has version 1; upgrade the older one", e.url, number)
		failure.rank = rankVersion
	} else if version != "1" || resp.StatusCode == http.StatusSwitchingProtocols {
		// After the status 101, the body is the connection itself, and no context ends a read.
		failure = unreachableError(rankOtherProgram, "a proxy or another program answers at %s (status %d); "+
			"the HTTP port of a node is 7601 by default", e.url, resp.StatusCode)
	} else if encoding := resp.Header.Get("Content-Encoding"); encoding != "" && !strings.EqualFold(encoding, "identity") {
		failure = unreachableError(rankOtherProgram, "a proxy at %s compresses responses, which the client does not accept", e.url)
	}
	if failure != nil {
		resp.Body.Close()
		return nil, failure
	}
	return resp, nil
}

// isHTTPPort reports whether a node or a gateway answers HTTP here. It sends no credential.
func (e *endpoint) isHTTPPort(ctx context.Context) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, e.baseURL, nil)
	if err != nil {
		return false
	}
	req.Close = true
	resp, err := roundTrip(e.transport, req)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.Header.Get("Leasehold-Api") == "1"
}

// roundTrip spares the node a handshake that nobody waits for. If the request has succeeded on a connection that became
// idle first, its own handshake continues: otherwise a busy client would start and abandon handshakes without end.
func roundTrip(transport *http.Transport, req *http.Request) (resp *http.Response, err error) {
	abandoned, abandon := context.WithCancel(context.Background())
	defer func() {
		if err != nil {
			abandon()
		}
	}()
	return transport.RoundTrip(req.WithContext(context.WithValue(req.Context(), abandonedKey{}, abandoned)))
}

// read reads the body of a response, and closes it.
func (e *endpoint) read(resp *http.Response) (*response, *Error) {
	defer resp.Body.Close()
	// With MinRead to spare, the buffer need not grow to find the end.
	buffer := bytes.NewBuffer(make([]byte, 0, min(max(resp.ContentLength, 0), maxResponseBytes)+bytes.MinRead))
	if _, err := buffer.ReadFrom(io.LimitReader(resp.Body, maxResponseBytes+1)); err != nil {
		return nil, e.describe(err)
	}
	body := buffer.Bytes()
	if len(body) > maxResponseBytes {
		return nil, unreachableError(rankOtherProgram, "the response of %s has more than %d MiB", e.url, maxResponseBytes>>20)
	}
	return &response{resp, body}, nil
}

// describe converts an error of a connection.
func (e *endpoint) describe(err error) *Error {
	var (
		own          *Error
		verification *tls.CertificateVerificationError
		invalid      x509.CertificateInvalidError
		operation    *net.OpError
		network      net.Error
		alert        string
	)
	// Package tls has no exported type for the alerts that it receives.
	if errors.As(err, &operation) && operation.Op == "remote error" {
		alert = operation.Err.Error()
	}
	switch {
	case errors.As(err, &own) && own.Code == ErrCertificateInvalid:
		return own
	case errors.As(err, new(x509.HostnameError)):
		return newError(ErrUntrustedNode, "the certificate of %s is for another host; "+
			"use a name that it contains, or add this one with leasehold cert renew --host", e.url)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return newError(ErrUntrustedNode, "the certificate of %s has expired or is not yet valid; "+
			"check the clock of this machine, or run leasehold cert renew for the node", e.url)
	case errors.As(err, &verification):
		return newError(ErrUntrustedNode, "the certificate of %s is not trusted: %v; "+
			"check the address, and that ca.crt in LEASEHOLD_TLS belongs to this cluster", e.url, verification.Err)
	case errors.As(err, new(*net.DNSError)):
		return unreachableError(rankUnresolvedName, "the name of %s does not resolve: %v", e.url, err)
	// A node without TLS answers a handshake with this alert.
	case errors.As(err, new(tls.RecordHeaderError)), strings.Contains(alert, "insufficient security"):
		return newError(ErrTLSNotEnabled, "the nodes at %s do not use TLS; enable it there, or %sunset LEASEHOLD_TLS",
			e.url.Host, e.schemeAdvice("http"))
	case strings.Contains(alert, "no application protocol"):
		return e.wrongPortError()
	case errors.Is(err, syscall.ECONNREFUSED):
		return unreachableError(rankRefusedConnection, "connection refused at %s; check the address, and that the node runs", e.url)
	case errors.As(err, &network) && network.Timeout():
		return e.silenceError()
	case strings.Contains(alert, "certificate"):
		return newError(ErrUnauthenticated, "%s refuses the certificate of this client: %s", e.url, alert)
	}
	return newError(ErrUnreachable, "%s cannot be reached: %v", e.url, err)
}

// schemeAdvice returns the beginning of an advice. It is empty if LEASEHOLD_TLS alone decides the scheme.
func (e *endpoint) schemeAdvice(scheme string) string {
	if !e.isURL {
		return ""
	}
	return "write " + scheme + ":// and "
}

// tlsRequiredError takes a format for the address.
func (e *endpoint) tlsRequiredError(format string) *Error {
	return newError(ErrTLSRequired, format+"; %sset LEASEHOLD_TLS to a directory with ca.crt", e.url.Host, e.schemeAdvice("https"))
}

func (e *endpoint) wrongPortError() *Error {
	return unreachableError(rankWrongPort, "%s is the wrong port for HTTP; "+
		"give the node as HOST[:PORT[:HTTP_PORT]], or use its HTTP port, 7601 by default, in a URL", e.url)
}

func (e *endpoint) httpPortError() *Error {
	return unreachableError(rankWrongPort, "%s is an HTTP port; "+
		"in HOST[:PORT[:HTTP_PORT]], give the client port first, 7401 by default, or write %s", e.url.Host, e.url)
}

func (e *endpoint) silenceError() *Error {
	return unreachableError(rankSilence, "no answer from %s in time; run leasehold status, and check that no firewall drops the packets", e.url)
}

func (e *endpoint) pauseError() *Error {
	return unreachableError(rankSilence, "no answer from %s was read in time: this process was paused; allow a longer wait or timeout", e.url)
}

func (e *endpoint) damageError() *Error {
	return unreachableError(rankOtherProgram, "the response of %s is damaged, or of an unknown version", e.url)
}
