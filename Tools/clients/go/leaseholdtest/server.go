//go:build unix

package leaseholdtest

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"leasehold.invalid/leasehold"
	"leasehold.invalid/leasehold/internal/testservers"
)

// serverTimeout limits the start and the stop of a server. It allows for a very busy machine.
const serverTimeout = time.Minute

// A Server is a real cluster of one node that belongs to one test. Its methods fail that test at an error, so call them
// from its goroutine.
type Server struct {
	// Client is connected to the server.
	Client *leasehold.Client
	// Config has the settings for code that creates its own client.
	Config leasehold.Config

	t                  testing.TB
	program, endpoints string
	pids               []int
}

// Start runs the program "leasehold" from the PATH, at free ports. The server and its data are removed at the end of
// the test, or of its process.
//
// Until then, no client of this process reaches another cluster unless its Config names the endpoints. Its requests
// fail with [leasehold.ErrUsage], so that a test cannot complete a job in the real cluster of the environment.
func Start(t testing.TB) *Server {
	t.Helper()
	return StartProgram(t, "leasehold")
}

// StartProgram is like [Start] for the program at a path.
func StartProgram(t testing.TB, program string) *Server {
	t.Helper()
	s := &Server{t: t, program: program}
	ctx, terminate := context.WithCancel(context.Background())
	process := s.command(ctx, "dev", "--temporary", "--port", "0", "-o", "json")
	var messages bytes.Buffer
	process.Stderr, process.WaitDelay = &messages, serverTimeout
	process.Cancel = func() error { return process.Process.Signal(syscall.SIGTERM) }
	stop := func() { terminate(); _ = process.Wait() }
	t.Cleanup(stop)
	output, err := process.StdoutPipe()
	if err == nil {
		err = process.Start()
	}
	if err != nil {
		t.Fatalf("cannot start the Leasehold server: %v; install it with \"pipx install leasehold-server\" or as the manual's "+
			"page Installation says, and add its directory to PATH", err)
	}

	var ready struct {
		Endpoints string `json:"endpoints"`
		PIDs      []int  `json:"pids"`
	}
	defer time.AfterFunc(serverTimeout, terminate).Stop()
	if json.NewDecoder(output).Decode(&ready) != nil || len(ready.PIDs) == 0 || slices.Min(ready.PIDs) <= 0 {
		stop()
		t.Fatalf("the Leasehold server did not become ready (%v): %s", process.ProcessState, &messages)
	}
	s.endpoints, s.pids = ready.Endpoints, ready.PIDs
	t.Cleanup(testservers.Add(ready.Endpoints))
	s.Config = leasehold.Config{Endpoints: strings.Split(ready.Endpoints, ","), IgnoreEnvironment: true}
	if s.Client, err = leasehold.New(s.Config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Client.Close() })
	t.Cleanup(s.Resume)
	return s
}

// Revoke ends the lease of the only holder of a name. The holder notices that within a third of its TTL.
func (s *Server) Revoke(name string) {
	s.t.Helper()
	if output, err := s.command(context.Background(), "revoke", name, "--endpoints", s.endpoints).CombinedOutput(); err != nil {
		s.t.Fatalf("cannot revoke %s: %v: %s", name, err, output)
	}
}

// Pause begins an outage: the server answers nothing until [Server.Resume].
func (s *Server) Pause() { s.signal(syscall.SIGSTOP) }

// Resume ends an outage.
func (s *Server) Resume() { s.signal(syscall.SIGCONT) }

func (s *Server) signal(signal syscall.Signal) {
	for _, pid := range s.pids {
		if err := syscall.Kill(pid, signal); err != nil {
			s.t.Errorf("cannot signal the Leasehold server: %v", err)
		}
	}
}

// command leaves out the variables that describe a real cluster.
func (s *Server) command(ctx context.Context, arguments ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, s.program, arguments...)
	command.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "LEASEHOLD_") })
	return command
}
