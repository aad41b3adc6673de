package leasehold

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"
)

// lookupTimeout is how long a dial by name may take before the last working address is tried beside it.
const lookupTimeout = 200 * time.Millisecond

// keepingAddress returns a dial function for one endpoint that outlasts a DNS outage.
func keepingAddress(running context.Context, dial dialFunc) dialFunc {
	var known atomic.Pointer[string]
	var isRefreshing atomic.Bool
	remember := func(conn net.Conn) {
		if remote, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
			text := remote.String()
			known.Store(&text)
		}
	}
	// Without this, a client with a slow name server would stay at an old address that still accepts connections.
	refresh := func(network, address string) {
		defer isRefreshing.Store(false)
		ctx, cancel := context.WithTimeout(running, defaultTimeout)
		defer cancel()
		if conn, err := dial(ctx, network, address); err == nil {
			remember(conn)
			conn.Close()
		}
	}
	return func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		began, fallback := time.Now(), known.Load()
		if fallback == nil || *fallback == address {
			conn, err = dial(ctx, network, address)
		} else {
			conn, err = dialWithFallback(ctx, dial, network, address, *fallback)
		}
		switch {
		case err != nil:
		case fallback == nil || conn.RemoteAddr().String() != *fallback:
			remember(conn)
		case *fallback != address && time.Since(began) >= lookupTimeout && !isRefreshing.Swap(true):
			go refresh(network, address)
		}
		return conn, err
	}
}

// dialWithFallback also dials fallback if address is slow or does not resolve. It returns the first connection.
func dialWithFallback(ctx context.Context, dial dialFunc, network, address, fallback string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, failures := make(chan net.Conn), make(chan error, 2)
	try := func(address string) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			failures <- err
			return
		}
		select {
		case conns <- conn:
		case <-ctx.Done():
			conn.Close()
			failures <- ctx.Err()
		}
	}
	go try(address)
	var first error
	for inFlight, timer := 1, time.After(lookupTimeout); inFlight > 0; {
		select {
		case conn := <-conns:
			return conn, nil
		case err := <-failures:
			if inFlight--; first == nil {
				first = err
			}
			if timer == nil || !errors.As(err, new(*net.DNSError)) {
				continue
			}
		case <-timer:
		}
		inFlight, timer = inFlight+1, nil
		go try(fallback)
	}
	return nil, first
}
