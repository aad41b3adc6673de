// Command load gives one lock service the work of the comparison. Tools/benchmarks/compare/run starts it.
//
// It speaks each protocol itself, with one connection and one request in flight for each client. Client libraries differ
// widely in cost, and they would take that time from the servers. It never retries: any failure ends the program.
//
// It prints a line when it is ready, and another with the result. After each, it waits for a line or the end of the
// input, so that its caller can read processor times. Then it verifies the work, and exits with 0.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync"
	"time"
)

// ttl is so long that nothing expires during a comparison.
const ttl = time.Hour

// A locker is one client of a lock service.
type locker interface {
	// acquire reports false if another client holds the lock. The handle is what release needs.
	acquire(name string) (handle uint64, isGranted bool)
	// release reports whether the server has found the lock.
	release(name string, handle uint64) bool
}

// protocols create a client that is ready for its first acquire. The holder is a label that no other client has.
var protocols = map[string]func(to server, holder string) locker{
	"native":              newNative,
	"http":                newLeaseholdHTTP,
	"etcd":                newEtcd,
	"etcd-lease-per-lock": newEtcdWithLeasePerLock,
	"consul":              newConsul,
	"zookeeper":           newZooKeeper,
	"postgresql":          newPostgreSQL,
	"redis":               newRedis,
}

type lock struct {
	name   string
	handle uint64
}

type worker struct {
	locker
	holder     string
	held       []lock
	operations int
}

// acquireNext acquires a name that no other worker uses, and that this one does not hold.
func (w *worker) acquireNext() {
	name := w.holder + "-" + strconv.Itoa(len(w.held))
	handle, isGranted := w.acquire(name)
	if !isGranted {
		log.Fatalf("the free lock %s was not granted", name)
	}
	w.held = append(w.held, lock{name, handle})
}

func (w *worker) releaseAll() {
	for _, l := range w.held {
		if !w.release(l.name, l.handle) {
			log.Fatalf("the lock %s was granted, but its release has not found it", l.name)
		}
	}
	w.held = w.held[:0]
}

var workloads = map[string]func(*worker){
	"acquire": (*worker).acquireNext,
	"cycle":   func(w *worker) { w.acquireNext(); w.releaseAll() },
}

// verify checks that a lock excludes a rival until its release. It releases all locks, which shows that the server has
// had each of them, and leaves nothing to expire during the turn of another system.
func verify(workers []*worker, rival locker) {
	first := workers[0]
	first.acquireNext()
	name := first.held[0].name
	if _, isGranted := rival.acquire(name); isGranted {
		log.Fatalf("two clients hold %s", name)
	}
	inParallel(workers, (*worker).releaseAll)
	if handle, isGranted := rival.acquire(name); !isGranted || !rival.release(name, handle) {
		log.Fatalf("%s is not free after its release", name)
	}
}

func inParallel(workers []*worker, work func(*worker)) {
	var group sync.WaitGroup
	for _, w := range workers {
		group.Go(func() { work(w) })
	}
	group.Wait()
}

func main() {
	var to server
	flag.StringVar(&to.address, "address", "", "HOST:PORT of the leader")
	flag.StringVar(&to.tlsFolder, "tls", "", "the certificate folder of the clients")
	protocol := flag.String("protocol", "", "the kind of client")
	workload := flag.String("workload", "", "acquire or cycle")
	clients := flag.Int("clients", 64, "the number of clients")
	duration := flag.Duration("duration", time.Second, "the duration of the measurement")
	flag.Parse()
	log.SetFlags(0)
	connect, operate := protocols[*protocol], workloads[*workload]
	if connect == nil || operate == nil || *clients < 1 {
		log.Fatal("the protocol, the workload or the number of clients is invalid")
	}
	// More threads, and collections of a small heap, would take processor time from the servers.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(1000)
	time.AfterFunc(3**duration+2*time.Minute, func() { log.Fatal("the server has not answered in time") })

	run := strconv.FormatInt(time.Now().UnixMilli(), 36)
	workers := make([]*worker, *clients)
	for i := range workers {
		workers[i] = &worker{holder: fmt.Sprint(run, "-", i)}
	}
	inParallel(workers, func(w *worker) { w.locker = connect(to, w.holder) })
	input := bufio.NewScanner(os.Stdin)
	fmt.Println("ready")
	input.Scan()

	began := time.Now()
	inParallel(workers, func(w *worker) {
		for ; w.operations == 0 || time.Since(began) < *duration; w.operations++ {
			operate(w)
		}
	})
	seconds, operations := time.Since(began).Seconds(), 0
	for _, w := range workers {
		operations += w.operations
	}
	fmt.Printf(`{"operations": %d, "seconds": %f}`+"\n", operations, seconds)
	input.Scan()

	verify(workers, connect(to, run+"-rival"))
}
