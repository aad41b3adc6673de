package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// A fakeService is a lock service with at most one fault.
type fakeService struct {
	fault string
	held  map[string]bool
}

func (f fakeService) acquire(name string) (uint64, bool) {
	wasHeld := f.held[name]
	f.held[name] = f.fault != "forgets" || name != "a-1"
	return 0, f.fault == "shares" || !wasHeld && f.fault != "refuses"
}

func (f fakeService) release(name string, _ uint64) bool {
	wasHeld := f.held[name]
	f.held[name] = f.fault == "keeps"
	return wasHeld
}

// A failure ends the program, so each case runs in a process of its own.
func TestFaultOfAServiceEndsTheProgram(t *testing.T) {
	if fault := os.Getenv("FAULT"); fault != "" {
		service := fakeService{fault, map[string]bool{}}
		w := &worker{locker: service, holder: "a"}
		w.acquireNext()
		verify([]*worker{w}, service)
		return
	}
	for fault, words := range map[string]string{
		"none": "PASS", "refuses": "not granted", "shares": "two clients", "forgets": "not found", "keeps": "not free",
	} {
		command := exec.Command(os.Args[0])
		command.Env = append(os.Environ(), "FAULT="+fault)
		if output, err := command.CombinedOutput(); (err == nil) != (fault == "none") || !strings.Contains(string(output), words) {
			t.Errorf("%s: %v: %s", fault, err, output)
		}
	}
}
