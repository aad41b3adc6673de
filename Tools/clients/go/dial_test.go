//go:build go1.25

package leasehold

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"
)

type addressedConn struct {
	net.Conn
	address string
}

func (c addressedConn) Close() error { return nil }

func (c addressedConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.address))
}

func TestMovedNodeIsFoundThroughASlowNameServer(t *testing.T) {
	simulate(t, func(t *testing.T, _ *Client, f *fakeCluster) {
		dial := keepingAddress(t.Context(), func(ctx context.Context, _, address string) (net.Conn, error) {
			if address != "node:1" {
				return addressedConn{address: address}, nil
			}
			if address = "10.0.0.1:1"; f.elapsed() > 0 {
				address = "10.0.0.2:1"
			}
			return addressedConn{address: address}, sleep(ctx, time.Second)
		})
		for _, expected := range []string{"10.0.0.1:1", "10.0.0.1:1", "10.0.0.2:1"} {
			conn, _ := dial(t.Context(), "tcp", "node:1")
			expect(t, "address", conn.RemoteAddr().String(), expected)
			time.Sleep(2 * time.Second)
		}
	})
}
