//go:build etcd

package main

import (
	"strconv"
	"strings"
	"sync"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

type connection struct {
	*etcd.Client
	sharedSession func() *concurrency.Session
}

func connect() connection {
	client := must(etcd.New(etcd.Config{Endpoints: []string{endpoint}, TLS: tlsConfig(), Logger: zap.NewNop()}))
	return connection{client, sync.OnceValue(func() *concurrency.Session { return must(concurrency.NewSession(client)) })}
}

func prepare(client connection, call, name string, size int) operation {
	session := client.sharedSession()
	if call == "queue" {
		// Callers that share a session would all hold the mutex.
		session = must(concurrency.NewSession(client.Client))
	}
	mutex, record := concurrency.NewMutex(session, name), "record/"+name
	switch call {
	case "lock", "queue":
		return func(int64) {
			check(mutex.Lock(ctx))
			check(mutex.Unlock(ctx))
		}
	case "save":
		check(mutex.Lock(ctx))
		put := etcd.OpPut(record, strings.Repeat("x", size))
		return func(int64) {
			expect(must(client.Txn(ctx).If(mutex.IsOwner()).Then(put).Commit()).Succeeded, "the lock is lost")
		}
	case "check":
		check(mutex.Lock(ctx))
		return func(int64) { expect(must(client.Get(ctx, mutex.Key())).Count == 1, "the lock is lost") }
	case "job":
		return func(number int64) {
			check(mutex.Lock(ctx))
			must(client.Get(ctx, record))
			must(client.Put(ctx, record, strconv.FormatInt(number, 10)))
			check(mutex.Unlock(ctx))
		}
	case "list":
		return func(int64) {
			expect(len(must(client.Get(ctx, name, etcd.WithPrefix())).Kvs) == size, "the list has the wrong length")
		}
	}
	panic("unknown call: " + call)
}
