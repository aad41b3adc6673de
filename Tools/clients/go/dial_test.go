//go:build go1.25

package leasehold

import (
	"context"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMovedNodeIsFoundThroughASlowNameServer(t *testing.T) {
	simulate(t, func(t *testing.T, client *Client, f *fakeCluster) {
		client.lookUp = func(ctx context.Context, _ string) ([]string, error) {
			host := "old"
			if f.elapsed() > 0 {
				host = "new"
			}
			return []string{host}, sleep(ctx, time.Second)
		}
		dial := (&nameDialer{client: client}).forPool(0)
		for _, expected := range []string{"old:1", "old:1", "new:1"} {
			conn, _ := dial(t.Context(), "tcp", "node:1")
			expect(t, "address", conn.RemoteAddr().String(), expected)
			conn.Close()
			time.Sleep(2 * time.Second)
		}
	})
}

func TestAddressFamiliesRace(t *testing.T) {
	simulate(t, func(t *testing.T, _ *Client, f *fakeCluster) {
		dial := func(ctx context.Context, network, target string) (net.Conn, error) {
			switch target {
			case "silent:1":
				return nil, sleep(ctx, time.Hour)
			case "refusing:1":
				return nil, syscall.ECONNREFUSED
			case "unusable:1":
				return nil, syscall.ENETUNREACH
			}
			return f.dial(ctx, network, target)
		}
		for _, first := range []address{"silent:1", "refusing:1"} {
			conn, _ := race(t.Context(), dial, "tcp", []address{first, "a:1"})
			conn.Close()
			expect(t, "time", f.elapsed(), fallbackDelay)
		}
		_, err := race(t.Context(), dial, "tcp", []address{"refusing:1", "unusable:1"})
		expect(t, "error", err, error(syscall.ECONNREFUSED))
	})
}

// addressesOf takes small letters for IPv4 addresses, and capitals for IPv6 addresses.
func addressesOf(letters string) (found []address) {
	for _, letter := range strings.Split(letters, "") {
		if letter < "a" {
			letter = "[" + letter + "]"
		}
		found = append(found, address(letter))
	}
	return found
}

func chooseLetters(book *addressBook, pools ...int) (letters string) {
	for _, pool := range pools {
		for _, chosen := range book.choose(pool) {
			letters += strings.Trim(string(chosen), "[]")
		}
	}
	return letters
}

func sortLetters(letters string) string { return string(slices.Sorted(slices.Values([]byte(letters)))) }

func TestPoolsKeepDifferentAddresses(t *testing.T) {
	var book addressBook
	book.update(addressesOf("a"))
	expect(t, "one address", chooseLetters(&book, 0, 1, 2), "aaa")
	for _, answer := range []string{"abc", "DEFdef", "ghi"} {
		book.update(addressesOf(answer))
		expect(t, "choices", sortLetters(chooseLetters(&book, 0, 1, 2)), answer)
	}
	first := chooseLetters(&book, 0, 1, 2)
	for _, answer := range []string{"igh", "hig"} {
		book.update(addressesOf(answer))
		book.moveOn(1)
		expect(t, "choices after a shuffled answer", chooseLetters(&book, 0, 1, 2), first)
	}
}

func TestPoolStaysUntilItFailsAndThenTriesEveryAddress(t *testing.T) {
	var book addressBook
	book.update(addressesOf("abcde"))
	tried := ""
	for range 5 {
		chosen := chooseLetters(&book, 0)
		expect(t, "second choice", chooseLetters(&book, 0), chosen)
		tried += chosen
		book.moveOn(0)
	}
	expect(t, "addresses", sortLetters(tried), "abcde")
	book.update(addressesOf("Ff"))
	expect(t, "families", chooseLetters(&book, 0), "Ff")
	book.moveOn(0)
	expect(t, "families after a failure", chooseLetters(&book, 0), "fF")
}

func TestNameNeedsMostAddressesOfOneFamily(t *testing.T) {
	// Each key has the addresses of the name, and then those that have reported.
	for test, expected := range map[string]bool{
		"a a": true, "Aa a": true, "ab a": false, "abc aa": false, "abc ab": true, "abc xa": false,
		"ABCabc Aa": false, "ABCabc AB": true, "Aabc A": false,
	} {
		name, letters, _ := strings.Cut(test, " ")
		reporters, last := map[address]instant{}, address("")
		for _, last = range addressesOf(letters) {
			reporters[last] = 0
		}
		expect(t, test, origin{last, addressesOf(name)}.hasMajority(reporters), expected)
	}
}

func TestHolderOfOneNameLeavesASilentNode(t *testing.T) {
	simulateAt(t, []string{"http://a+b+c"}, func(t *testing.T, client *Client, f *fakeCluster) {
		expectError(t, client.WithLease(t.Context(), "x", Options{}, func(ctx context.Context, _ Lease) error {
			silent := f.received("acquire")[0].node
			f.setRule(func(r fakeRequest) *fakeReply {
				if r.node == silent {
					return &fakeReply{}
				}
				return nil
			})
			return sleep(ctx, time.Minute)
		}), nil)
	})
}

func TestSlowNodesKeepTheConnectionsOfALoneEndpoint(t *testing.T) {
	for _, endpoint := range []string{"http://a", "http://a+b+c"} {
		simulateAt(t, []string{endpoint}, func(t *testing.T, client *Client, f *fakeCluster) {
			f.on("renew", fakeReply{status: 200, body: `{"claims": [` + grant("x") + `]}`, delay: 4 * time.Second})
			expectError(t, client.WithLease(t.Context(), "x", Options{}, func(ctx context.Context, _ Lease) error {
				time.Sleep(time.Second) // The survey may still be dialing.
				dials := f.dials.Load()
				err := sleep(ctx, time.Minute)
				expect(t, "at most two new connections", f.dials.Load()-dials <= 2, true)
				return err
			}), nil)
		})
	}
}

func TestClientOfOneNameMovesOnlyWithMostAddresses(t *testing.T) {
	for foreign, moves := range map[string]bool{"a": false, "ab": true} {
		simulateAt(t, []string{"http://a+b+c"}, func(t *testing.T, client *Client, f *fakeCluster) {
			client.cluster.recordReport(clusterReport{id: strings.Repeat("0", 31) + "1", hasLeader: true}, 0)
			f.clusters = map[string]int{}
			for _, node := range strings.Split(foreign, "") {
				f.clusters[node] = 2
			}
			f.setRule(func(r fakeRequest) *fakeReply {
				if !strings.Contains(foreign, r.node) {
					return &noLeader
				}
				return nil
			})
			for range 3 {
				client.call(t.Context(), clusterRequest())
			}
			expect(t, "has moved", strings.HasSuffix(client.cluster.current(), "2"), moves)
		})
	}
}
