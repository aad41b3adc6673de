//go:build !linux

package leasehold

// isStderrFull cannot tell on this system, so only the timer of ExitProcess limits a blocked write.
func isStderrFull() bool { return false }
