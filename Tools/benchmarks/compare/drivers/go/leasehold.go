//go:build leasehold

package main

import (
	"context"
	"strconv"
	"strings"

	"leasehold.invalid/leasehold"
)

// A holder keeps the leases that its calls need until its end.
type holder struct {
	*leasehold.Client
	leases []leasehold.AcquiredLease
}

func connect() *holder { return &holder{Client: must(leasehold.New(leasehold.Config{}))} }

func (h *holder) hold(name string) leasehold.Lease {
	lease := must(h.Acquire(ctx, name, leasehold.AcquireOptions{}))
	h.leases = append(h.leases, lease)
	return lease
}

func (h *holder) Close() {
	for _, lease := range h.leases {
		_ = lease.Release(ctx) // A lease of an earlier row may have been lost.
	}
	h.Client.Close()
}

func prepare(client *holder, call, name string, size int) operation {
	work := func(context.Context, leasehold.Lease) error { return nil }
	switch call {
	case "lock", "queue":
		return func(int64) { check(client.WithLease(ctx, name, leasehold.Options{Wait: leasehold.Forever}, work)) }
	case "save":
		lease, content := client.hold(name), []byte(strings.Repeat("x", size))
		return func(int64) { check(lease.Save(ctx, content)) }
	case "check":
		lease := client.hold(name)
		return func(int64) { must(client.Check(ctx, name, lease.Token())) }
	case "job":
		return func(number int64) {
			job := leasehold.Job{OnceFor: "run-" + strconv.FormatInt(number, 10)}
			expect(must(client.RunJob(ctx, name, job, leasehold.JobOptions{}, work)).Ran, "the job was skipped")
		}
	case "list":
		return func(int64) { expect(len(must(client.List(ctx, name))) == size, "the list has the wrong length") }
	}
	panic("unknown call: " + call)
}
