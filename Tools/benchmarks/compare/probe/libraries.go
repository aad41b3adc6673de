package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"leasehold.invalid/leasehold"
)

// A locker waits for a lock, calls work, and releases the lock. The work can ask whether the lock was lost.
type locker func(name string, work func(isLost func() bool)) error

var libraries = map[string]func(addresses []string) locker{
	"leasehold": newLeasehold, "swift": newSwift, "etcd": newEtcd, "zookeeper": newZooKeeper,
}

// releaseLog notices a failed release, which Leasehold's library only logs.
type releaseLog struct{ hasFailure atomic.Bool }

func (l *releaseLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("a claim may stay")) {
		l.hasFailure.Store(true)
	}
	return len(line), nil
}

func newLeasehold(addresses []string) locker {
	var releases releaseLog
	config, scheme := leasehold.Config{TLSFolder: *tlsFolder, Logger: slog.New(slog.NewTextHandler(&releases, nil))}, "http://"
	if *tlsFolder != "" {
		scheme = "https://"
	}
	for _, address := range addresses {
		config.Endpoints = append(config.Endpoints, scheme+address)
	}
	client, options := must(leasehold.New(config)), leasehold.Options{TTL: *ttl, Wait: leasehold.Forever}
	return func(name string, work func(func() bool)) error {
		err := client.WithLease(context.Background(), name, options, func(ctx context.Context, _ leasehold.Lease) error {
			work(func() bool { return ctx.Err() != nil })
			return context.Cause(ctx)
		})
		if releases.hasFailure.Swap(false) {
			return errors.New("a release has failed")
		}
		return err
	}
}

func dialEtcd(addresses []string) *etcd.Client {
	config := etcd.Config{Endpoints: addresses, Logger: zap.NewNop()}
	// Without these, renewals stay at a silent node. gRPC allows no shorter interval.
	config.DialKeepAliveTime, config.DialKeepAliveTimeout = 10*time.Second, 2*time.Second
	if *tlsFolder != "" {
		identity := must(tls.LoadX509KeyPair(*tlsFolder+"/tls.crt", *tlsFolder+"/tls.key"))
		config.TLS = &tls.Config{Certificates: []tls.Certificate{identity}, RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM(must(os.ReadFile(*tlsFolder + "/ca.crt")))
	}
	return must(etcd.New(config))
}

// newEtcd attaches all locks of a client to one lease, and replaces that lease if it expires.
func newEtcd(addresses []string) locker {
	client := dialEtcd(addresses)
	var session *concurrency.Session
	isExpired := func() bool {
		select {
		case <-session.Done():
			return true
		default:
			return false
		}
	}
	return func(name string, work func(func() bool)) error {
		ctx, cancel := context.WithTimeout(context.Background(), *deadline)
		defer cancel()
		if session == nil || isExpired() {
			lease, err := client.Grant(ctx, int64(ttl.Seconds()))
			if err != nil {
				return err
			}
			session = must(concurrency.NewSession(client, concurrency.WithLease(lease.ID)))
		}
		mutex := concurrency.NewMutex(session, name)
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		work(isExpired)
		return mutex.Unlock(ctx)
	}
}

// fillEtcd creates keys on one lease, 100 in each transaction.
func fillEtcd(addresses []string, count int) {
	client, ctx := dialEtcd(addresses), context.Background()
	lease := must(client.Grant(ctx, 86400)).ID
	for first := 0; first < count; first += 100 {
		var puts []etcd.Op
		for i := first; i < min(first+100, count); i++ {
			puts = append(puts, etcd.OpPut(fmt.Sprintf("%s%012d", *name, i), "holder", etcd.WithLease(lease)))
		}
		must(client.Txn(ctx).Then(puts...).Commit())
	}
}

func newZooKeeper(addresses []string) locker {
	client, _, err := zk.Connect(addresses, *ttl, zk.WithLogger(log.New(io.Discard, "", 0)))
	check(err)
	// The library learns only from a server that its session has expired. It then opens another.
	watchSession := func() func() bool {
		session := client.SessionID()
		return func() bool {
			for {
				if _, err := client.Sync("/"); err == nil {
					return client.SessionID() != session
				}
				time.Sleep(10 * time.Millisecond)
			}
		}
	}
	if *mode == "cycle" {
		// A lock without waiters needs no queue, which would cost further requests.
		return func(name string, work func(func() bool)) error {
			if _, err := client.Create("/"+name, nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
				return err
			}
			work(watchSession())
			return client.Delete("/"+name, -1)
		}
	}
	return func(name string, work func(func() bool)) error {
		lock := zk.NewLock(client, "/"+name, zk.WorldACL(zk.PermAll))
		if err := lock.Lock(); err != nil {
			return err
		}
		work(watchSession())
		return lock.Unlock()
	}
}
