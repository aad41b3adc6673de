package leasehold

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
)

// A lone endpoint may lead to several nodes. So it counts as loneEndpointPools endpoints, each with its own connection
// pool.
const loneEndpointPools = 3

// An address is a result of a lookup with the port, such as 10.0.0.1:7601 or [::1]:7601.
type address string

func (a address) isIPv6() bool { return strings.HasPrefix(string(a), "[") }

// An origin says where a response has come from.
type origin struct {
	address address
	// addresses has all addresses of the endpoint, from the last successful lookup.
	addresses []address
}

// hasMajority reports whether the address and the reporters of its family are most of the nodes that the name stands
// for (rule 21). A node can have an address in each family, so the larger family gives the number of nodes.
func (o origin) hasMajority(reporters map[address]instant) bool {
	familySize, agreeing := 0, 1
	for _, other := range o.addresses {
		if other.isIPv6() != o.address.isIPv6() {
			continue
		}
		familySize++
		if _, hasReported := reporters[other]; hasReported && other != o.address {
			agreeing++
		}
	}
	return 2*agreeing > max(familySize, len(o.addresses)-familySize)
}

// An addressBook gives each connection pool of one name its own address, so that the pools reach different nodes
// (rule 22).
type addressBook struct {
	mu sync.Mutex
	// addresses begins with the one that was chosen least recently.
	addresses []address
	choices   [loneEndpointPools][]address
}

func (b *addressBook) all() []address {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.addresses)
}

// update takes the result of a lookup. Its order counts only for the family that is tried first.
func (b *addressBook) update(found []address) {
	b.mu.Lock()
	defer b.mu.Unlock()
	added := slices.Compact(slices.Sorted(slices.Values(without(found, b.addresses))))
	// Clients spread over the nodes, even if the name server always answers in the same order.
	rand.Shuffle(len(added), func(i, j int) { added[i], added[j] = added[j], added[i] })
	otherFamily := ofOtherFamily(added, found[0])
	removed := without(b.addresses, found)
	b.addresses = slices.Concat(without(added, otherFamily), otherFamily, without(b.addresses, removed))
}

// choose returns the address for a new connection, followed by one of the other family if the name has both. It
// returns nil before the first update.
func (b *addressBook) choose(pool int) []address {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.addresses) == 0 {
		return nil
	}
	own := without(b.choices[pool], without(b.choices[pool], b.addresses))
	b.choices[pool] = nil
	ranked := slices.Concat(own, b.addresses)
	ranked = append(without(ranked, slices.Concat(b.choices[:]...)), ranked...)
	choice := []address{ranked[0]}
	if otherFamily := ofOtherFamily(ranked, ranked[0]); len(otherFamily) > 0 {
		choice = append(choice, otherFamily[0])
	}
	b.choices[pool] = choice
	// In reverse, so that the other family comes first after a failure.
	b.addresses = slices.Concat(without(b.addresses, choice), choice[1:], choice[:1])
	return choice
}

// moveOn sends the next connection of a pool to another address, if there is one that no other pool uses.
func (b *addressBook) moveOn(pool int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.choices[pool] = nil
}

func without(addresses, excluded []address) []address {
	return slices.DeleteFunc(slices.Clone(addresses), func(a address) bool { return slices.Contains(excluded, a) })
}

func ofOtherFamily(addresses []address, first address) []address {
	return slices.DeleteFunc(slices.Clone(addresses), func(a address) bool { return a.isIPv6() == first.isIPv6() })
}
