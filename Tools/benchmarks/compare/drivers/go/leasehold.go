//go:build leasehold

package main

import (
	"context"
	"strconv"
	"strings"

	"leasehold.invalid/leasehold"
)

func connect() *leasehold.Client { return must(leasehold.New(leasehold.Config{})) }

func prepare(client *leasehold.Client, call, name string, size int) operation {
	work := func(context.Context, leasehold.Lease) error { return nil }
	switch call {
	case "lock", "queue":
		return func(int64) { check(client.WithLease(ctx, name, leasehold.Options{Wait: leasehold.Forever}, work)) }
	case "save":
		lease, content := must(client.Acquire(ctx, name, leasehold.AcquireOptions{})), []byte(strings.Repeat("x", size))
		return func(int64) { check(lease.Save(ctx, content)) }
	case "check":
		lease := must(client.Acquire(ctx, name, leasehold.AcquireOptions{}))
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
