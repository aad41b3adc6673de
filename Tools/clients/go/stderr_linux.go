package leasehold

import "syscall"

// isStderrFull reports whether a write to standard error would block.
func isStderrFull() bool {
	var writable syscall.FdSet
	writable.Bits[0] = 1 << syscall.Stderr
	ready, err := syscall.Select(syscall.Stderr+1, nil, &writable, nil, new(syscall.Timeval))
	return err == nil && ready == 0
}
