//go:debug default=go1.25

// Command probe measures the delays that users of a client library see. Tools/benchmarks/compare/run starts it.
//
// It prints one JSON value on each line, with times in seconds. The modes are:
//
//	cycle  Each client acquires and releases new names. Each line of the input requests a report on the time since the last.
//	queue  The same with one name for all clients. The latency is the time from a release to the next grant.
//	hold   Prints "granted", holds a lock until a line of input, and prints whether the lock was lost.
//	fill   Creates keys in etcd.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

var (
	mode      = flag.String("mode", "cycle", "cycle, queue, hold or fill")
	library   = flag.String("library", "", "leasehold, etcd or zookeeper")
	endpoints = flag.String("endpoints", "", "HOST:PORT of the nodes, with commas between them")
	count     = flag.Int("count", 1, "the number of clients, or of keys to create")
	name      = flag.String("name", newName(), "the lock to hold or to queue for")
	ttl       = flag.Duration("ttl", 15*time.Second, "the TTL of a lease or session")
	pause     = flag.Duration("pause", 0, "the mean time between a release and the next acquire")
	holdTime  = flag.Duration("hold", 0, "the time between a grant and its release")
	deadline  = flag.Duration("deadline", time.Hour, "the timeout of an acquire with its release in etcd")
	maxGap    = flag.Duration("max-gap", time.Minute, "how long a report waits for a client that makes no progress")

	input, output = bufio.NewScanner(os.Stdin), json.NewEncoder(os.Stdout)
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func newName() string { return fmt.Sprint("probe", rand.Uint64()) }

type report struct {
	Median  float64 `json:"median"`
	Slowest float64 `json:"slowest"`
	// Gap is the longest time that a client has needed for an acquire with its release, including retries.
	Gap      float64 `json:"gap"`
	Grants   int     `json:"grants"`
	Failures int     `json:"failures"`
}

type recorder struct {
	sync.Mutex
	report
	latencies  []float64
	releasedAt time.Time
	// Cycles that begin during a report add no latency: the fault may have ended.
	isReporting bool
	// The start of each client's latest cycle, and of its latest completed one.
	started, completed []time.Time
}

func (r *recorder) update(change func()) {
	r.Lock()
	defer r.Unlock()
	change()
}

func (r *recorder) runCycle(client int, withLock locker) {
	began, isMeasured := time.Now(), false
	r.update(func() { r.started[client], isMeasured = began, !r.isReporting })
	for {
		lock, since := newName(), &began
		if *mode == "queue" {
			lock, since = *name, &r.releasedAt
		}
		work := func() {
			if isMeasured {
				r.update(func() { r.latencies = append(r.latencies, time.Since(*since).Seconds()) })
			}
			time.Sleep(*holdTime)
			r.update(func() { r.releasedAt = time.Now() })
		}
		if withLock(lock, work) == nil {
			break
		}
		r.update(func() { r.Failures++ })
		time.Sleep(10 * time.Millisecond)
	}
	r.update(func() { r.Gap, r.completed[client] = max(r.Gap, time.Since(began).Seconds()), began })
}

// takeReport first waits until each client has completed a new cycle, so that it includes the requests in flight.
func (r *recorder) takeReport() report {
	requestedAt := time.Now()
	r.Lock()
	defer r.Unlock()
	r.isReporting = true
	for client := range r.started {
		for r.completed[client].Before(requestedAt) {
			if time.Since(r.started[client]) > *maxGap {
				r.Gap = maxGap.Seconds()
				break
			}
			r.Unlock()
			time.Sleep(10 * time.Millisecond)
			r.Lock()
		}
	}
	result := r.report
	if result.Grants = len(r.latencies); result.Grants > 0 {
		slices.Sort(r.latencies)
		result.Median, result.Slowest = r.latencies[result.Grants/2], r.latencies[result.Grants-1]
	}
	r.report, r.latencies, r.isReporting = report{}, nil, false
	return result
}

func measure(connect func() locker) {
	r := recorder{started: slices.Repeat([]time.Time{time.Now()}, *count), completed: make([]time.Time, *count)}
	for client := range *count {
		go func(client int) {
			for withLock := connect(); ; time.Sleep(*pause/2 + rand.N(*pause+1)) {
				r.runCycle(client, withLock)
			}
		}(client)
	}
	for input.Scan() {
		check(output.Encode(r.takeReport()))
	}
}

func main() {
	flag.Parse()
	time.AfterFunc(10*time.Minute, func() { log.Fatal("the probe has not finished in time") })
	connect := func() locker { return libraries[*library](strings.Split(*endpoints, ",")) }
	switch *mode {
	case "fill":
		fillEtcd(strings.Split(*endpoints, ","), *count)
		check(output.Encode("filled"))
	case "hold":
		err := connect()(*name, func() { check(output.Encode("granted")); input.Scan() })
		if err != nil {
			log.Printf("a holder of %s has failed: %v", *library, err)
		}
		check(output.Encode(err != nil))
	default:
		measure(connect)
	}
}
