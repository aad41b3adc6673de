//go:debug default=go1.25

// Command probe measures the delays that users of a client library see. Tools/benchmarks/compare/run starts it.
//
// It prints one JSON value on each line, with times in seconds. The modes are:
//
//	cycle  Each client acquires and releases new names. Each line of the input requests a report on the time since the last.
//	       The line "now" requests it without waiting for the clients. Each line also ends their pauses.
//	queue  The same with one name for all clients. The latency is the time from a release to the next grant.
//	hold   Each client holds a lock. Prints "granted", waits for a line of input, and prints the number of lost locks.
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
	library   = flag.String("library", "", "leasehold, swift, etcd or zookeeper")
	driver    = flag.String("driver", "", "the program in drivers/swift, for the library swift")
	endpoints = flag.String("endpoints", "", "HOST:PORT of the nodes, with commas between them")
	tlsFolder = flag.String("tls", "", "the certificate folder of the clients")
	count     = flag.Int("count", 1, "the number of clients, or of keys to create")
	name      = flag.String("name", newName(), "the lock to queue for, or the prefix of those to hold or create")
	ttl       = flag.Duration("ttl", 15*time.Second, "the TTL of a lease or session")
	pause     = flag.Duration("pause", 0, "the mean time between a release and the next acquire")
	holdTime  = flag.Duration("hold", 0, "the time between a grant and its release")
	spread    = flag.Duration("spread", 0, "the time over which the holders start")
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
	Rate     float64 `json:"rate"`
	Failures int     `json:"failures"`
}

type recorder struct {
	sync.Mutex
	report
	latencies              []float64
	releasedAt, reportedAt time.Time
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
		work := func(func() bool) {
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
// An immediate report counts these with the time that they have taken so far.
func (r *recorder) takeReport(requestedAt time.Time, isImmediate bool) report {
	r.Lock()
	defer r.Unlock()
	r.isReporting = true
	for client := range r.started {
		if isImmediate && r.completed[client].Before(r.started[client]) {
			r.Gap = max(r.Gap, time.Since(r.started[client]).Seconds())
		}
		for !isImmediate && r.completed[client].Before(requestedAt) {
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
	result.Rate = float64(result.Grants) / requestedAt.Sub(r.reportedAt).Seconds()
	r.report, r.latencies, r.isReporting, r.reportedAt = report{}, nil, false, time.Now()
	return result
}

func measure(connect func() locker) {
	r := recorder{started: slices.Repeat([]time.Time{time.Now()}, *count), completed: make([]time.Time, *count)}
	wakeUps := make([]chan bool, *count)
	for client := range *count {
		wakeUps[client] = make(chan bool, 1)
		go func(client int) {
			for withLock := connect(); ; {
				r.runCycle(client, withLock)
				if *pause > 0 {
					select {
					case <-time.After(*pause/2 + rand.N(*pause+1)):
					case <-wakeUps[client]:
					}
				}
			}
		}(client)
	}
	for input.Scan() {
		requestedAt := time.Now()
		for _, wakeUp := range wakeUps {
			select {
			case wakeUp <- true:
			default:
			}
		}
		check(output.Encode(r.takeReport(requestedAt, input.Text() == "now")))
	}
}

// hold counts a lock as lost unless its library confirms it within maxGap.
func hold(connect func() locker) {
	granted, ended, verdicts := make(chan bool), make(chan bool), make(chan bool, *count)
	for client := range *count {
		go func(client int) {
			time.Sleep(rand.N(*spread + 1))
			isGranted := false
			err := connect()(fmt.Sprint(*name, "-", client), func(isLost func() bool) {
				isGranted = true
				granted <- true
				<-ended
				verdicts <- isLost()
			})
			if !isGranted {
				log.Fatal(err)
			}
		}(client)
	}
	for range *count {
		<-granted
	}
	check(output.Encode("granted"))
	input.Scan()
	close(ended)
	lost, timeout := *count, time.After(*maxGap)
	for pending := *count; pending > 0; pending-- {
		select {
		case isLost := <-verdicts:
			if !isLost {
				lost--
			}
		case <-timeout:
			pending = 0
		}
	}
	check(output.Encode(lost))
	// The releases go on until the caller ends the probe.
	input.Scan()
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
		hold(connect)
	default:
		measure(connect)
	}
}
