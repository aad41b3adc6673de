package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"time"

	"github.com/go-zookeeper/zk"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"leasehold.invalid/leasehold"
)

// A locker waits for a lock, calls work, and releases the lock. It fails if the lock was lost.
type locker func(name string, work func()) error

var libraries = map[string]func(addresses []string) locker{"leasehold": newLeasehold, "etcd": newEtcd, "zookeeper": newZooKeeper}

func newLeasehold(addresses []string) locker {
	var urls []string
	for _, address := range addresses {
		urls = append(urls, "http://"+address)
	}
	client := must(leasehold.New(leasehold.Config{Endpoints: urls, Logger: slog.New(slog.DiscardHandler)}))
	options := leasehold.Options{TTL: *ttl, Wait: leasehold.Forever}
	return func(name string, work func()) error {
		return client.WithLease(context.Background(), name, options, func(ctx context.Context, _ leasehold.Lease) error {
			work()
			return context.Cause(ctx)
		})
	}
}

func dialEtcd(addresses []string) *etcd.Client {
	return must(etcd.New(etcd.Config{Endpoints: addresses, Logger: zap.NewNop()}))
}

// newEtcd attaches all locks of a client to one lease.
func newEtcd(addresses []string) locker {
	session := must(concurrency.NewSession(dialEtcd(addresses), concurrency.WithTTL(int(ttl.Seconds()))))
	return func(name string, work func()) error {
		ctx, cancel := context.WithTimeout(context.Background(), *deadline)
		defer cancel()
		mutex := concurrency.NewMutex(session, name)
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		work()
		select {
		case <-session.Done():
			return concurrency.ErrSessionExpired
		default:
			return mutex.Unlock(ctx)
		}
	}
}

// fillEtcd creates keys on one lease, 100 in each transaction.
func fillEtcd(addresses []string, count int) {
	client, ctx := dialEtcd(addresses), context.Background()
	lease := must(client.Grant(ctx, 86400)).ID
	for first := 0; first < count; first += 100 {
		var puts []etcd.Op
		for i := first; i < min(first+100, count); i++ {
			puts = append(puts, etcd.OpPut(fmt.Sprintf("bench/000000/%012d", i), "holder", etcd.WithLease(lease)))
		}
		must(client.Txn(ctx).Then(puts...).Commit())
	}
}

func newZooKeeper(addresses []string) locker {
	client, _, err := zk.Connect(addresses, *ttl, zk.WithLogger(log.New(io.Discard, "", 0)))
	check(err)
	if *mode == "cycle" {
		// A lock without waiters needs no queue, which would cost further requests.
		return func(name string, work func()) error {
			if _, err := client.Create("/"+name, nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
				return err
			}
			work()
			return client.Delete("/"+name, -1)
		}
	}
	return func(name string, work func()) error {
		lock := zk.NewLock(client, "/"+name, zk.WorldACL(zk.PermAll))
		if err := lock.Lock(); err != nil {
			return err
		}
		work()
		// A broken connection must not count as a lost lock.
		for client.State() != zk.StateHasSession {
			time.Sleep(10 * time.Millisecond)
		}
		return lock.Unlock()
	}
}
