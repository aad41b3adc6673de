package leasehold

import (
	"syscall"
	"unsafe"
)

const clockBoottime = 7

// newClock returns CLOCK_BOOTTIME, unless a sandbox denies it.
func newClock() func() instant {
	if _, errno := bootTime(); errno != 0 {
		return newPortableClock()
	}
	return func() instant {
		now, _ := bootTime()
		return now
	}
}

func bootTime() (instant, syscall.Errno) {
	var now syscall.Timespec
	_, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&now)), 0)
	return instant(now.Nano()), errno
}
