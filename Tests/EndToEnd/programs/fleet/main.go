// Command fleet runs many clients of the Go library. Each has its own source address and lease, and acquires again
// after a loss. It prints a line of JSON every second.
//
// The library has no setting for the source address, so harness/libraries.py builds it with a hook.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"leasehold.invalid/leasehold"
)

var (
	count    = flag.Int("count", 1, "the number of clients")
	network  = flag.Int("network", 1, "the clients have addresses in 127.NETWORK.0.0/16")
	duration = flag.Duration("start", time.Second, "the time over which the clients start")

	addresses, held, lost, dials atomic.Int64
)

func nextDialer() *net.Dialer {
	number := addresses.Add(1)
	address := net.IPv4(127, byte(*network), byte(number/250), byte(1+number%250))
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: address}, Control: countDial}
}

func countDial(string, string, syscall.RawConn) error {
	dials.Add(1)
	return nil
}

func lead(name string) {
	client, err := leasehold.New(leasehold.Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(client.Lead(context.Background(), name, leasehold.LeadOptions{}, func(ctx context.Context, _ leasehold.Lease) error {
		held.Add(1)
		<-ctx.Done()
		held.Add(-1)
		lost.Add(1)
		return ctx.Err()
	}))
}

// measureDelay waits for a second, and returns the longest delay of a timer in that time.
func measureDelay() (longest time.Duration) {
	const step = 100 * time.Millisecond
	for range time.Second / step {
		began := time.Now()
		time.Sleep(step)
		longest = max(longest, time.Since(began)-step)
	}
	return longest
}

func main() {
	flag.Parse()
	leasehold.NewDialer = nextDialer
	for number := range *count {
		delay := *duration / time.Duration(*count) * time.Duration(number)
		time.AfterFunc(delay, func() { lead(fmt.Sprint("bench/", *network, "/", number)) })
	}
	for output := json.NewEncoder(os.Stdout); ; {
		delay := measureDelay().Seconds()
		report := map[string]any{"held": held.Load(), "lost": lost.Load(), "dials": dials.Load(), "delay": delay}
		if err := output.Encode(report); err != nil {
			log.Fatal(err)
		}
	}
}
