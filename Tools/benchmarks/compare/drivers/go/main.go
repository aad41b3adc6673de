// Times the calls of one client, as calls.py describes. A build tag selects the client, because each linked library
// slows down the start of the process.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// An operation makes one call. Its argument is a number that no earlier call had.
type operation func(number int64)

var (
	ctx      = context.Background()
	endpoint = os.Getenv("ENDPOINT")
	calls    atomic.Int64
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

func expect(condition bool, failure string) {
	if !condition {
		log.Fatal(failure)
	}
}

// tlsConfig returns nil without TLS.
func tlsConfig() *tls.Config {
	folder := os.Getenv("LEASEHOLD_TLS")
	if folder == "" {
		return nil
	}
	identity := must(tls.LoadX509KeyPair(folder+"/tls.crt", folder+"/tls.key"))
	config := &tls.Config{Certificates: []tls.Certificate{identity}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(folder + "/ca.crt")))
	return config
}

// measure returns the elapsed seconds divided by the number of calls.
func measure(operations []operation, seconds float64) float64 {
	var callers sync.WaitGroup
	began, earlierCalls := time.Now(), calls.Load()
	for _, operate := range operations {
		callers.Go(func() {
			operate(calls.Add(1))
			for time.Since(began).Seconds() < seconds {
				operate(calls.Add(1))
			}
		})
	}
	callers.Wait()
	return time.Since(began).Seconds() / float64(calls.Load()-earlierCalls)
}

func main() {
	client := connect()
	defer client.Close()
	var operations []operation
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if words[0] == "measure" {
			fmt.Println(measure(operations, must(strconv.ParseFloat(words[1], 64))))
			continue
		}
		operations = nil
		for _, name := range words[3:] {
			operations = append(operations, prepare(client, words[1], name, must(strconv.Atoi(words[2]))))
		}
	}
}
