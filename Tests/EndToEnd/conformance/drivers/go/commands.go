//go:build linux

package main

import (
	"cmp"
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
	ID        int               `json:"id"`
	Op        string            `json:"op"`
	Target    int               `json:"target"`
	Name      string            `json:"name"`
	Names     []string          `json:"names"`
	Prefix    string            `json:"prefix"`
	After     string            `json:"after"`
	TTLMS     int               `json:"ttl_ms"`
	WaitMS    any               `json:"wait_ms"`
	Capacity  any               `json:"capacity"`
	Value     string            `json:"value"`
	Content   string            `json:"content"`
	Version   uint64            `json:"version,string"`
	Count     int               `json:"count"`
	Workers   int               `json:"workers"`
	MS        int               `json:"ms"`
	Steps     bool              `json:"steps"`
	CleanupMS int               `json:"cleanup_ms"`
	SaveAtEnd *string           `json:"save_at_end"`
	Program   []string          `json:"command"`
	Token     uint64            `json:"token,string"`
	Claim     leasehold.ClaimID `json:"claim"`
	Contended bool              `json:"contended"`
	Forget    bool              `json:"forget"`

	LockDelayMS       int      `json:"lock_delay_ms"`
	GraceMS           *int     `json:"grace_ms"`
	ProgressTimeoutMS int      `json:"progress_timeout_ms"`
	OnLoss            string   `json:"on_loss"`
	LossAfterMS       int      `json:"loss_after_ms"`
	OnError           string   `json:"on_error"`
	FinishMS          *int     `json:"finish_ms"`
	SleepMS           *int     `json:"sleep_ms"`
	FailAtEnd         bool     `json:"fail_at_end"`
	FailNames         []string `json:"fail_names"`

	OncePer     any    `json:"once_per"`
	OnceFor     string `json:"once_for"`
	NextRunAtMS *int64 `json:"next_run_at_ms"`
	At          string `json:"at"`
	Zone        string `json:"zone"`
	MaxAttempts int    `json:"max_attempts"`
	Force       bool   `json:"force"`

	cancel context.CancelFunc
	// orders carries finish, fail, stall and block to any run of the work.
	orders chan *command
	// tenures has the latest run for each name.
	tenures      sync.Map
	latest       atomic.Pointer[tenure]
	registration atomic.Pointer[leasehold.Registration]
	hasRecovered atomic.Bool
}

func (c *command) options() leasehold.Options {
	options := leasehold.Options{
		TTL: milliseconds(c.TTLMS), Value: []byte(c.Value), LockDelay: milliseconds(c.LockDelayMS),
		ProgressTimeout: milliseconds(c.ProgressTimeoutMS),
		OnLoss:          leasehold.LossPolicy{After: milliseconds(c.LossAfterMS)},
	}
	if c.GraceMS != nil {
		options.Grace = milliseconds(*c.GraceMS)
	} else if c.FinishMS != nil {
		options.Grace = 10 * time.Second
	}
	switch c.OnLoss {
	case "call":
		options.OnLoss.Action = func(loss *leasehold.Error) { emit("loss_handled", object{"id": c.ID, "reason": loss.Reason}) }
	case "exit":
		options.OnLoss.Action = leasehold.ExitProcess
	}
	switch wait := c.WaitMS.(type) {
	case float64:
		options.Wait = cmp.Or(milliseconds(int(wait)), leasehold.NoWait)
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
	// calls has all commands by their IDs, because a target can have ended.
	calls sync.Map
}

func decimal(number uint64) string { return strconv.FormatUint(number, 10) }

func (d *driver) run(ctx context.Context, c *command) (object, error) {
	o, onError := c.options(), leasehold.RetryOnError
	if c.OnError == "stop" {
		onError = leasehold.StopOnError
	}
	switch c.Op {
	case "hold":
		if len(c.Names) == 1 {
			return nil, d.client.WithLease(ctx, c.Names[0], o, c.workOnOne)
		}
		return nil, d.client.WithLeases(ctx, c.Names, o, c.work)
	case "lead":
		return nil, d.client.Lead(ctx, c.Name, leasehold.LeadOptions{
			TTL: o.TTL, Capacity: o.Capacity, Value: o.Value, LockDelay: o.LockDelay,
			Grace: o.Grace, ProgressTimeout: o.ProgressTimeout, OnLoss: o.OnLoss, OnError: onError,
		}, c.workOnOne)
	case "partitions":
		return nil, d.client.RunPartitions(ctx, c.Name, c.Count, leasehold.PartitionOptions{
			TTL: o.TTL, Value: o.Value, LockDelay: o.LockDelay,
			Grace: o.Grace, ProgressTimeout: o.ProgressTimeout, OnLoss: o.OnLoss, OnError: onError,
		}, func(ctx context.Context, p leasehold.Partition) error {
			return c.workOnOne(ctx, p.Lease)
		})
	case "register":
		return nil, d.client.Register(ctx, c.Name, leasehold.RegisterOptions{TTL: o.TTL, Value: o.Value}, c.serve)
	case "watch":
		return nil, d.watch(ctx, c)
	case "job":
		return d.runJob(ctx, c, leasehold.JobOptions{
			TTL: o.TTL, Wait: o.Wait, Value: o.Value, LockDelay: o.LockDelay,
			Grace: o.Grace, ProgressTimeout: o.ProgressTimeout, OnLoss: o.OnLoss,
		})
	case "acquire":
		lease, err := d.client.Acquire(ctx, c.Name, leasehold.AcquireOptions{
			TTL: o.TTL, Wait: o.Wait, Capacity: o.Capacity, Value: o.Value, LockDelay: o.LockDelay,
		})
		if err != nil {
			return nil, err
		}
		c.latest.Store(&tenure{leases: []leasehold.Lease{lease}})
		return object{"token": decimal(lease.Token())}, nil
	case "inspect":
		target, _ := d.calls.Load(c.Target)
		return target.(*command).latest.Load().inspect(), nil
	case "check":
		_, err := d.client.Check(ctx, c.Name, c.Token)
		return object{"is_current": true}, err
	case "observe":
		return nil, d.observe(ctx, c)
	case "close":
		return nil, d.client.Close()
	case "cancel", "finish", "fail", "block", "stall", "recover", "save", "update", "release", "transfer":
		return nil, d.control(ctx, c)
	case "get":
		lease, err := d.client.Get(ctx, c.Name)
		return describeLease(lease), err
	case "list":
		leases, err := d.client.List(ctx, c.Prefix)
		return object{"names": convert(leases, func(l leasehold.LeaseStatus) any { return l.Name })}, err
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
		return errors.New("the target is unknown")
	}
	switch target := found.(*command); {
	case c.Op == "cancel":
		target.cancel()
	case c.Op == "save":
		return target.latest.Load().leases[0].Save(ctx, []byte(c.Content))
	case c.Op == "update" && target.Op == "register":
		return target.registration.Load().Update(ctx, []byte(c.Value))
	case c.Op == "update":
		return target.latest.Load().leases[0].Update(ctx, []byte(c.Value))
	case c.Op == "release":
		return target.latest.Load().leases[0].(leasehold.AcquiredLease).Release(ctx)
	case c.Op == "transfer":
		return target.latest.Load().leases[0].Transfer(c.Claim)
	case c.Op == "recover":
		target.hasRecovered.Store(true)
	case c.Name != "":
		named, _ := target.tenures.Load(c.Name)
		named.(*tenure).ownOrders <- c
	default:
		target.orders <- c
	}
	return nil
}

func (d *driver) runJob(ctx context.Context, c *command, options leasehold.JobOptions) (object, error) {
	job := leasehold.Job{OnceFor: c.OnceFor, At: c.At, Zone: c.Zone, MaxAttempts: c.MaxAttempts, Force: c.Force}
	if c.NextRunAtMS != nil {
		job.NextRun = time.UnixMilli(*c.NextRunAtMS)
	}
	switch period := c.OncePer.(type) {
	case float64:
		job.OncePer = leasehold.Every(milliseconds(int(period)))
	case string:
		job.OncePer = leasehold.Period(period)
	}
	keys := object{}
	result, err := d.client.RunJob(ctx, c.Name, job, options, func(ctx context.Context, lease leasehold.Lease) error {
		keys["value"] = "result" // Methods have no type parameters, so work passes its value through a variable.
		return c.workOnOne(ctx, lease)
	})
	keys["ran"], keys["occurrence"] = result.Ran, result.Occurrence
	if result.SkippedBy != nil {
		keys["token"] = decimal(result.SkippedBy.Token)
	}
	return keys, err
}

func describeLease(lease leasehold.LeaseStatus) object {
	textOrNil := func(text string) any {
		if text == "" {
			return nil
		}
		return text
	}
	holders := convert(lease.Holders, func(h leasehold.Holder) any {
		keys := describeHolder(h).(object)
		keys["identity"], keys["occurrence"], keys["revocation"] = textOrNil(h.Identity), textOrNil(h.Occurrence), nil
		keys["granted_at_ms"], keys["duration_ms"] = h.GrantedAt.UnixMilli(), h.Duration.Milliseconds()
		if h.Revocation != nil {
			keys["revocation"] = object{"by": h.Revocation.By, "note": h.Revocation.Note}
		}
		return keys
	})
	pauses := convert(lease.Pauses, func(p leasehold.Pause) any { return object{"prefix": p.Prefix, "by": p.By, "note": p.Note} })
	return object{"holders": holders, "waiter_count": lease.WaiterCount, "pauses": pauses}
}

func describeHolder(h leasehold.Holder) any {
	return object{"token": decimal(h.Token), "value": string(h.Value)}
}

func (d *driver) observe(ctx context.Context, c *command) error {
	for holders, err := range d.client.Observe(ctx, c.Name) {
		if err != nil {
			return err
		}
		emit("holders", object{"id": c.ID, "holders": convert(holders, describeHolder)})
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
			name, options := c.Prefix+strconv.Itoa(worker), c.options()
			if c.Contended {
				name, options.Wait = c.Prefix, leasehold.Forever
			}
			for err == nil && time.Now().Before(end) {
				err = d.client.WithLease(ctx, name, options, func(context.Context, leasehold.Lease) error {
					if time.Now().Before(end) {
						pairs.Add(1)
					}
					return nil
				})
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
