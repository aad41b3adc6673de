//go:build !linux

package leasehold

func newClock() func() instant { return newPortableClock() }
