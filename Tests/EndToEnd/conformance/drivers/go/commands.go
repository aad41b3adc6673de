//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"leasehold.invalid/leasehold"
)

type command struct {
	ID        int      `json:"id"`
	Op        string   `json:"op"`
	Target    int      `json:"target"`
	Name      string   `json:"name"`
	Names     []string `json:"names"`
	Prefix    string   `json:"prefix"`
	After     string   `json:"after"`
	TTLMS     int      `json:"ttl_ms"`
	WaitMS    any      `json:"wait_ms"`
	Capacity  any      `json:"capacity"`
	Value     string   `json:"value"`
	Content   string   `json:"content"`
	Version   uint64   `json:"version,string"`
	Count     int      `json:"count"`
	Workers   int      `json:"workers"`
	MS        int      `json:"ms"`
	Steps     bool     `json:"steps"`
	CleanupMS int      `json:"cleanup_ms"`
	SaveAtEnd *string  `json:"save_at_end"`
	Program   []string `json:"command"`

	cancel context.CancelFunc
	// orders carries finish, fail and block to the work.
	orders       chan *command
	lease        atomic.Pointer[leasehold.Lease]
	registration atomic.Pointer[leasehold.Registration]
}

func (c *command) options() leasehold.Options {
	options := leasehold.Options{TTL: milliseconds(c.TTLMS), Value: []byte(c.Value)}
	switch wait := c.WaitMS.(type) {
	case float64:
		options.Wait = milliseconds(int(wait))
	case string:
		options.Wait = leasehold.Forever
	}
	switch capacity := c.Capacity.(type) {
	case float64:
		options.Capacity = int(capacity)
	case string:
		options.Capacity = leasehold.Shared
	}
	return options
}

type driver struct {
	client *leasehold.Client
	// calls has the running commands by their IDs.
	calls sync.Map
}

func decimal(number uint64) string { return strconv.FormatUint(number, 10) }

func (d *driver) run(ctx context.Context, c *command) (object, error) {
	workOnOne := func(ctx context.Context, lease *leasehold.Lease) error { return c.work(ctx, []*leasehold.Lease{lease}) }
	switch c.Op {
	case "hold":
		if len(c.Names) == 1 {
			return nil, d.client.Hold(ctx, c.Names[0], c.options(), workOnOne)
		}
		return nil, d.client.HoldAll(ctx, c.Names, c.options(), c.work)
	case "lead":
		return nil, d.client.Lead(ctx, c.Name, c.options(), workOnOne)
	case "partitions":
		return nil, d.client.Partitions(ctx, c.Name, c.Count, c.options(), func(ctx context.Context, p leasehold.Partition) error {
			return workOnOne(ctx, p.Lease)
		})
	case "register":
		return nil, d.client.Register(ctx, c.Name, c.options(), c.serve)
	case "watch":
		return nil, d.watch(ctx, c)
	case "cancel", "finish", "fail", "block", "save", "update":
		return nil, d.control(ctx, c)
	case "get":
		lease, err := d.client.Get(ctx, c.Name)
		holders := convert(lease.Holders, func(h leasehold.Holder) any {
			return object{"token": decimal(h.Token), "value": string(h.Value)}
		})
		return object{"holders": holders, "waiter_count": lease.WaiterCount}, err
	case "list":
		leases, err := d.client.List(ctx, c.Prefix)
		return object{"names": convert(leases, func(l leasehold.LeaseInfo) any { return l.Name })}, err
	case "members":
		members, err := d.client.Members(ctx, c.Name)
		return object{"values": convert(members, func(h leasehold.Holder) any { return string(h.Value) })}, err
	case "get_record":
		record, err := d.client.GetRecord(ctx, c.Name)
		if errors.Is(err, leasehold.ErrNotFound) {
			return object{"content": nil, "version": nil}, nil
		}
		return object{"content": string(record.Content), "version": decimal(record.Version)}, err
	case "put_record":
		version, err := d.client.PutRecord(ctx, c.Name, []byte(c.Content), c.Version)
		return object{"version": decimal(version)}, err
	case "delete_record":
		return nil, d.client.DeleteRecord(ctx, c.Name, c.Version)
	case "cycle":
		return d.cycle(ctx, c)
	}
	return nil, fmt.Errorf("unknown command %q", c.Op)
}

func convert[T any](items []T, f func(T) any) []any {
	converted := make([]any, len(items))
	for i, item := range items {
		converted[i] = f(item)
	}
	return converted
}

// control performs a command that concerns another one.
func (d *driver) control(ctx context.Context, c *command) error {
	found, ok := d.calls.Load(c.Target)
	if !ok {
		if c.Op == "save" || c.Op == "update" {
			return errors.New("the target has ended")
		}
		return nil
	}
	switch target := found.(*command); {
	case c.Op == "cancel":
		target.cancel()
	case c.Op == "save":
		return target.lease.Load().Save(ctx, []byte(c.Content))
	case c.Op == "update" && target.Op == "register":
		return target.registration.Load().Update(ctx, []byte(c.Value))
	case c.Op == "update":
		return target.lease.Load().Update(ctx, []byte(c.Value))
	default:
		target.orders <- c
	}
	return nil
}

func (d *driver) watch(ctx context.Context, c *command) error {
	for event, err := range d.client.Watch(ctx, c.Prefix, leasehold.Position(c.After)) {
		if err != nil {
			return err
		}
		keys := object{"id": c.ID, "kind": event.Kind, "name": event.Name, "token": nil, "position": event.Position}
		if event.Token != 0 {
			keys["token"] = decimal(event.Token)
		}
		emit("change", keys)
	}
	return nil
}

func (d *driver) cycle(ctx context.Context, c *command) (object, error) {
	var pairs atomic.Int64
	results := make(chan error)
	end := time.Now().Add(milliseconds(c.MS))
	for worker := range c.Workers {
		go func() {
			var err error
			for name := c.Prefix + strconv.Itoa(worker); err == nil && time.Now().Before(end); {
				err = d.client.Hold(ctx, name, c.options(), func(context.Context, *leasehold.Lease) error { return nil })
				pairs.Add(1)
			}
			results <- err
		}()
	}
	var errs []error
	for range c.Workers {
		errs = append(errs, <-results)
	}
	return object{"pairs": pairs.Load()}, errors.Join(errs...)
}
