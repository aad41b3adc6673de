//go:build zookeeper

package main

import (
	"io"
	"log"
	"strconv"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

func connect() *zk.Conn {
	client, _, err := zk.Connect([]string{endpoint}, 15*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
	check(err)
	return client
}

func prepare(client *zk.Conn, call, name string, size int) operation {
	everyone := zk.WorldACL(zk.PermAll)
	lock, node := zk.NewLock(client, "/"+name, everyone), "/node-"+name
	switch call {
	case "lock", "queue":
		return func(int64) {
			check(lock.Lock())
			check(lock.Unlock())
		}
	case "save":
		must(client.Create(node, nil, 0, everyone))
		content, version := []byte(strings.Repeat("x", size)), int32(0)
		return func(int64) { version = must(client.Set(node, content, version)).Version }
	case "check":
		must(client.Create(node, nil, zk.FlagEphemeral, everyone))
		return func(int64) {
			must(client.Sync(node))
			exists, _, err := client.Exists(node)
			check(err)
			expect(exists, "the lock is lost")
		}
	case "job":
		must(client.Create(node, nil, 0, everyone))
		return func(number int64) {
			check(lock.Lock())
			_, status, err := client.Get(node)
			check(err)
			must(client.Set(node, strconv.AppendInt(nil, number, 10), status.Version))
			check(lock.Unlock())
		}
	}
	panic("unknown call: " + call)
}
