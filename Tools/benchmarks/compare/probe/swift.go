package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strings"
)

// newSwift uses the Swift library in a process of its own, which answers each request with "true" or "false".
func newSwift(addresses []string) locker {
	process := exec.Command(*driver)
	process.Env = append(os.Environ(), "LEASEHOLD_ENDPOINTS="+strings.Join(addresses, ","), "LEASEHOLD_TLS="+*tlsFolder)
	requests, answers := must(process.StdinPipe()), bufio.NewScanner(must(process.StdoutPipe()))
	check(process.Start())
	ask := func(words ...any) error {
		must(fmt.Fprintln(requests, words...))
		if !answers.Scan() {
			log.Fatal("the driver of the Swift library has ended")
		}
		if answers.Text() != "true" {
			return fmt.Errorf("%v has failed", words)
		}
		return nil
	}
	return func(name string, work func(func() bool)) error {
		if err := ask("acquire", name, ttl.Seconds()); err != nil {
			return err
		}
		work(func() bool { return ask("check") != nil })
		return ask("release")
	}
}
