//go:build linux

// The driver of the Go library for the conformance suite. ../../README.md describes its protocol.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"leasehold.invalid/leasehold"
)

type object = map[string]any

// WorkFailed is the driver's own error.
type WorkFailed struct{}

func (WorkFailed) Error() string { return "the work has failed" }

var errWorkFailed = fmt.Errorf("in a step: %w", WorkFailed{})

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	timeoutMS, _ := strconv.Atoi(os.Getenv("DRIVER_TIMEOUT_MS"))
	client, err := leasehold.New(leasehold.Config{
		RequestTimeout: milliseconds(timeoutMS),
		Logger:         slog.New(slog.NewTextHandler(logWriter{}, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	if err != nil {
		emitDone(0, nil, err)
		os.Exit(1)
	}
	emit("ready", object{})

	d := &driver{client: client}
	commands := make(chan *command)
	go readCommands(commands, stop)
	var running sync.WaitGroup
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case c := <-commands:
			ctx, cancel := context.WithCancel(ctx)
			c.cancel, c.orders = cancel, make(chan *command, 16)
			d.calls.Store(c.ID, c)
			running.Add(1)
			go func() {
				defer running.Done()
				defer cancel()
				result, err := d.run(ctx, c)
				emitDone(c.ID, result, err)
				if c.Forget {
					d.calls.Delete(c.ID)
				}
			}()
		}
	}
	client.Close()
	running.Wait()
}

func readCommands(commands chan<- *command, stop func()) {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		c := &command{Steps: true}
		if err := json.Unmarshal(lines.Bytes(), c); err != nil {
			log.Fatalf("cannot read a command: %v", err)
		}
		commands <- c
	}
	stop()
}

func milliseconds(count int) time.Duration { return time.Duration(count) * time.Millisecond }

// monotonicMicroseconds reads CLOCK_MONOTONIC, which package time does not reveal.
func monotonicMicroseconds() int64 {
	const clockMonotonic = 1
	var now syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockMonotonic, uintptr(unsafe.Pointer(&now)), 0)
	return now.Nano() / 1000
}

// emit writes an event. Package os keeps concurrent writes apart.
func emit(event string, keys object) {
	keys["event"] = event
	if keys["time_us"] == nil {
		keys["time_us"] = monotonicMicroseconds()
	}
	json.NewEncoder(os.Stdout).Encode(keys)
}

func emitDone(id int, result object, err error) {
	if err == nil {
		if result == nil {
			result = object{}
		}
		emit("done", object{"id": id, "result": result})
		return
	}
	description := object{"code": "work_failed", "message": err.Error()}
	var failure *leasehold.Error
	isLibrary := errors.As(err, &failure)
	if isLibrary {
		description["class"], description["holder"] = failure.Class, failure.Holder
		if revocation := failure.Revocation; revocation != nil {
			description["by"], description["note"] = revocation.By, revocation.Note
		} else if pause := failure.Pause; pause != nil {
			description["by"], description["note"] = pause.By, pause.Note
		}
	}
	switch {
	case isLibrary && failure.Code == leasehold.ErrLost:
		description["code"], description["reason"] = failure.Code, failure.Reason
	case errors.Is(err, context.Canceled) && !errors.Is(err, leasehold.ErrLost), errors.Is(err, leasehold.ErrStopped):
		description["code"] = "cancelled"
	case isLibrary:
		description["code"] = failure.Code
	}
	emit("done", object{"id": id, "error": description})
}

type logWriter struct{}

func (logWriter) Write(line []byte) (int, error) {
	emit("log", object{"message": string(line)})
	if os.Getenv("DRIVER_LOG") == "blocked" {
		select {}
	}
	return len(line), nil
}
