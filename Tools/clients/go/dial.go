package leasehold

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"
)

const (
	// lookupTimeout is how long a connection waits for the name server if earlier addresses are known.
	lookupTimeout = 200 * time.Millisecond
	// fallbackDelay is how long one address family can connect alone, before the other is tried beside it (RFC 8305).
	fallbackDelay = 250 * time.Millisecond
)

// A nameDialer connects the pools of one endpoint. It keeps the last addresses through a DNS outage (rule 25).
type nameDialer struct {
	client *Client
	book   addressBook

	mu sync.Mutex
	// lookup is nil unless one runs.
	lookup *lookup
}

type lookup struct {
	done chan struct{}
	// err can be read after done.
	err error
}

// forPool returns the dial function of one connection pool.
func (d *nameDialer) forPool(pool int) dialFunc {
	return func(ctx context.Context, network, target string) (net.Conn, error) {
		err := d.awaitLookup(ctx, target)
		choice := d.book.choose(pool)
		if choice == nil {
			return nil, err
		}
		return race(ctx, d.client.dial, network, choice)
	}
}

// awaitLookup resolves the name. A lookup that is too slow for this connection still serves the next one.
func (d *nameDialer) awaitLookup(ctx context.Context, target string) error {
	var timeout <-chan time.Time
	if len(d.book.all()) > 0 {
		timeout = time.After(lookupTimeout)
	}
	current := d.joinLookup(target)
	select {
	case <-current.done:
		return current.err
	case <-timeout:
		return context.DeadlineExceeded
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (d *nameDialer) joinLookup(target string) *lookup {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lookup == nil {
		d.lookup = &lookup{done: make(chan struct{})}
		go func() {
			err := d.resolve(target)
			d.mu.Lock()
			defer d.mu.Unlock()
			d.lookup.err = err
			close(d.lookup.done)
			d.lookup = nil
		}()
	}
	return d.lookup
}

func (d *nameDialer) resolve(target string) error {
	name, port, _ := net.SplitHostPort(target)
	hosts, err := d.client.lookUp(d.client.running, name)
	if err != nil {
		return err
	}
	if len(hosts) == 0 {
		return &net.DNSError{Err: "no addresses", Name: name}
	}
	var found []address
	for _, host := range hosts {
		found = append(found, address(net.JoinHostPort(host, port)))
	}
	d.book.update(found)
	return nil
}

// race dials the next address when the previous one has failed or is slow. It returns the first connection.
func race(ctx context.Context, dial dialFunc, network string, addresses []address) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, failures := make(chan net.Conn), make(chan error, len(addresses))
	try := func(target address) {
		conn, err := dial(ctx, network, string(target))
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
	var failure error
	for started, failed := 0, 0; failed < len(addresses); {
		if started < len(addresses) {
			go try(addresses[started])
			started++
		}
		select {
		case conn := <-conns:
			return conn, nil
		case err := <-failures:
			failed++
			// A refusal says more than the error of a family that this machine cannot use.
			if !errors.Is(failure, syscall.ECONNREFUSED) {
				failure = err
			}
		case <-time.After(fallbackDelay):
		}
	}
	return nil, failure
}
