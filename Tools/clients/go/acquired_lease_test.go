//go:build go1.25

package leasehold

import (
	"testing"
	"testing/synctest"
	"time"
)

func acquire(t *testing.T, c *Client, name string) AcquiredLease {
	lease, err := c.Acquire(t.Context(), name, AcquireOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return lease
}

func TestCloseLeavesAnAcquiredLeaseUsableUntilItsRelease(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("record", saved)
		lease, other := acquire(t, c, "x"), acquire(t, c, "y")
		c.Close()
		c.Close()
		<-lease.Stopping()
		expect(t, "end of Close", f.elapsed(), 0)
		time.Sleep(defaultTTL - time.Second)
		expect(t, "renewals", len(f.received("renew")), 0)
		expect(t, "early releases", len(f.received("release")), 0)
		expectError(t, other.Release(t.Context()), nil)
		expectError(t, lease.Check(), nil)
		expectError(t, lease.Save(t.Context(), nil), nil)
		expectError(t, lease.Release(t.Context()), nil)
		expect(t, "has ended the goroutines", c.running.Err() != nil, true)
		expectError(t, lease.Release(t.Context()), nil)
		expect(t, "releases", len(f.received("release")), 2)
		expect(t, "warnings", len(f.logged()), 2)
		expect(t, "warnings that name Release", len(f.loggedWith("Release")), 2)
	})
}

func TestAcquiredLeaseOfAClosedClientIsLostAtTheEndOfItsValidity(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("record", fakeReply{})
		lease := acquire(t, c, "x")
		time.Sleep(6 * time.Second)
		c.Close()
		expect(t, "save", endReason(lease.Save(t.Context(), nil)), "stopped")
		<-lease.Lost()
		expect(t, "time of the loss", f.elapsed(), 5*time.Second+defaultTTL)
		synctest.Wait()
		expect(t, "has ended the goroutines", c.running.Err() != nil, true)
		expect(t, "release", endReason(lease.Release(t.Context())), "stopped")
		expect(t, "warnings", len(f.logged()), 1)
	})
}

func TestCloseDoesNotReleaseAnAcquiredLeaseThatIsLost(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.revoke("x")
		<-acquire(t, c, "x").Lost()
		c.Close()
		expect(t, "has ended the goroutines", c.running.Err() != nil, true)
		expect(t, "releases", len(f.received("release")), 0)
		expect(t, "warnings that name Release", len(f.loggedWith("Release")), 0)
	})
}

func TestCloseWaitsBrieflyForAReleaseInFlight(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.on("release", fakeReply{})
		go acquire(t, c, "x").Release(t.Context())
		synctest.Wait()
		c.Close()
		expect(t, "end of Close", f.elapsed(), cleanupGrace)
		expect(t, "has ended the goroutines", c.running.Err() != nil, true)
		expect(t, "warnings that name Release", len(f.loggedWith("Release")), 0)
	})
}

func TestAcquiredLeaseCanBeTransferredAfterClose(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		f.setRule(func(r fakeRequest) *fakeReply {
			return map[string]*fakeReply{"lease": {200, `{"holders": []}`, 0}, "transfer": {200, grant("x"), time.Millisecond}}[r.route]
		})
		lease := acquire(t, c, "x")
		c.Close()
		expectError(t, lease.Transfer(8), nil)
		synctest.Wait()
		expect(t, "has ended the goroutines", c.running.Err() != nil, true)
	})
}
