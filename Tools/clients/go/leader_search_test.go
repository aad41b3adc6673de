//go:build go1.25

package leasehold

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"
)

var leaderIsC = map[string]string{"a": "follower", "b": "follower", "c": "leader"}

// lockFor acquires and releases a lease with pauses between, and returns the node of the last release.
func lockFor(t *testing.T, client *Client, f *fakeCluster, duration, pause time.Duration) string {
	for end := f.elapsed() + duration; f.elapsed() < end; time.Sleep(pause) {
		expectError(t, client.WithLease(t.Context(), "x", Options{}, noWork), nil)
	}
	releases := f.received("release")
	return releases[len(releases)-1].node
}

// searchedNodes returns the nodes other than a that were asked for the cluster since a time.
func searchedNodes(f *fakeCluster, since time.Duration) (nodes string) {
	for _, r := range f.received("cluster") {
		if r.at >= since && r.node != "a" {
			nodes += r.node
		}
	}
	return nodes
}

func TestBusyClientMovesToTheLeaderInSpiteOfRequestsInFlight(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.roles = leaderIsC
		f.setRule(func(r fakeRequest) *fakeReply {
			if r.node == "a" && r.route == "release" {
				return &fakeReply{200, grant("x"), 70 * time.Millisecond}
			}
			return nil
		})
		var callers sync.WaitGroup
		for caller := range 8 {
			callers.Go(func() { lockFor(t, client, f, 5*time.Second, time.Duration(20+caller)*time.Millisecond) })
		}
		callers.Wait()
		acquires := f.received("acquire")
		move := slices.IndexFunc(acquires, func(r fakeRequest) bool { return r.node == "c" })
		expect(t, "moves within its time", move > 0 && acquires[move].at >= minBusyTime && acquires[move].at < 2*maxBusyTime, true)
		for _, r := range acquires[move:] {
			expect(t, "stays", r.node == "c" || r.at == acquires[move].at, true)
		}
	})
}

func TestQuietClientsBurstsAndHoldersDoNotSearch(t *testing.T) {
	for name, work := range map[string]func(*testing.T, *Client, *fakeCluster){
		"quiet": func(t *testing.T, client *Client, f *fakeCluster) {
			lockFor(t, client, f, 20*time.Second, 3*busyInterval)
		},
		"bursts": func(t *testing.T, client *Client, f *fakeCluster) {
			for range 10 {
				lockFor(t, client, f, 300*time.Millisecond, time.Millisecond)
				time.Sleep(time.Second)
			}
		},
		"renewals": func(t *testing.T, client *Client, f *fakeCluster) {
			for range 500 {
				renewal := &request{message: post("renew-batch", struct{}{})}
				expectError(t, client.send(context.Background(), renewal), nil)
				time.Sleep(10 * time.Millisecond)
			}
		},
	} {
		simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
			f.roles = leaderIsC
			work(t, client, f)
			expect(t, name, searchedNodes(f, minBusyTime), "")
		})
	}
}

func TestFruitlessSearchIsRepeatedOnceAMinuteAndDelaysNoCall(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		f.roles = leaderIsC
		lockFor(t, client, f, time.Millisecond, time.Millisecond)
		f.setRule(func(r fakeRequest) *fakeReply {
			return map[string]*fakeReply{"b": {}, "c": {status: 409, body: `{"error": "wrong_cluster"}`}}[r.node]
		})
		expect(t, "node", lockFor(t, client, f, 72*time.Second, 90*time.Millisecond), "a")
		expect(t, "searches", searchedNodes(f, minBusyTime), "bcbc")
		expect(t, "locks", len(f.received("acquire")), 801)
		expect(t, "warnings", len(f.logged()), 0)
	})
}

func TestClientOfGatewaysDoesNotSearch(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		expect(t, "node", lockFor(t, client, f, 10*time.Second, 10*time.Millisecond), "a")
		expect(t, "searches", searchedNodes(f, minBusyTime), "")
	})
}
