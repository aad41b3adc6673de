package leasehold

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"time"
)

// LeaseStatus is the state of a lease at the time of a read.
type LeaseStatus struct {
	Name string
	// Holders is empty if the lease is free.
	Holders     []Holder
	WaiterCount int
	// RecordVersion is 0 if the lease has no record.
	RecordVersion uint64
	// Position is where a watch continues after this read.
	Position Position
	// Pauses has the pauses that apply to the lease.
	Pauses []Pause
}

// A Holder holds a lease, or is a member of a service.
type Holder struct {
	// Label is [Config.Holder] of its client.
	Label string
	Token uint64
	Value []byte
	// Capacity is a number of holders, [Shared] or [Unlimited].
	Capacity int
	// Remaining is the time until its claim ends without a renewal.
	Remaining time.Duration
	// Identity is the identity that the cluster has verified. It is empty without authentication.
	Identity string
	// Occurrence is empty unless the holder runs a job.
	Occurrence string
	// GrantedAt is when it got the lease, and Duration how long it has held it.
	GrantedAt time.Time
	Duration  time.Duration
	// Revocation is set if an administrator has revoked the claim, which has not ended yet.
	Revocation *Revocation
}

// Get reads a lease with all its holders, in the order of their tokens. An unused name is a free lease, and no error.
func (c *Client) Get(ctx context.Context, name string) (LeaseStatus, error) {
	if err := checkName(name); err != nil {
		return LeaseStatus{}, err
	}
	var info LeaseStatus
	err := c.readPages(ctx, "lease", []string{"name", name}, func(page *pageJSON) {
		if info.Name == "" {
			info = page.toInfo()
		} else {
			info.Holders = append(info.Holders, page.toInfo().Holders...)
		}
	})
	if err != nil {
		return LeaseStatus{}, err
	}
	slices.SortFunc(info.Holders, func(a, b Holder) int { return cmp.Compare(a.Token, b.Token) })
	return info, nil
}

// List reads the held leases whose names begin with prefix, in the order of their names. Each page of 1,000 is a
// request of its own, so a long list is no snapshot. Of a lease with very many holders, it has only the first ones.
func (c *Client) List(ctx context.Context, prefix string) ([]LeaseStatus, error) {
	var leases []LeaseStatus
	err := c.readPages(ctx, "leases", []string{"prefix", prefix}, func(page *pageJSON) {
		leases = slices.Grow(leases, len(page.Leases))
		for _, lease := range page.Leases {
			leases = append(leases, lease.toInfo())
		}
	})
	if err != nil {
		return nil, err
	}
	return leases, nil
}

// Members reads the members of a service, the longest registered first.
func (c *Client) Members(ctx context.Context, service string) ([]Holder, error) {
	info, err := c.Get(ctx, service)
	return info.Holders, err
}

// A Waiter is a claim in the queue of a lease.
type Waiter struct {
	// Label is [Config.Holder] of its client.
	Label string
	// ClaimID identifies the waiter in a transfer.
	ClaimID ClaimID
	// Waited is how long it has been in the queue. It is zero if the cluster does not know that.
	Waited time.Duration
}

// Waiters reads the queue of a lease, in its order. Of a very long queue, it returns only the first claims.
func (c *Client) Waiters(ctx context.Context, name string) ([]Waiter, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	lease, err := c.readFirstPage(ctx, "name", name, "details", "true")
	var waiters []Waiter
	for _, waiter := range lease.Queue {
		waiters = append(waiters, Waiter{waiter.Label, waiter.Claim, milliseconds(waiter.WaitedMS)})
	}
	return waiters, err
}

func (c *Client) readFirstPage(ctx context.Context, query ...string) (lease leaseJSON, err error) {
	isComplete := func(lease *leaseJSON) bool { return lease.Holders != nil }
	err = c.call(ctx, &request{message: get("lease", query...), parse: decodeInto(&lease, isComplete), allowsEarlyAttempt: true})
	return lease, err
}

// peek reads the first holders and the pauses of a lease. The result is empty if that takes long, or fails.
func (c *Client) peek(ctx context.Context, name string) leaseJSON {
	ctx, cancel := context.WithTimeout(ctx, holderReadTimeout)
	defer cancel()
	lease, _ := c.readFirstPage(ctx, "name", name)
	return lease
}

// A TokenStatus describes the holder of a current token.
type TokenStatus struct {
	// Capacity is that of the holder. With 1, it is the only holder.
	Capacity int
}

// Check asks the cluster about a token, for a resource that cannot store the highest one. It fails with
// [ErrStaleToken] unless the token belongs to a current holder. The tenure can end right after the answer.
func (c *Client) Check(ctx context.Context, name string, token uint64) (TokenStatus, error) {
	if err := checkName(name); err != nil {
		return TokenStatus{}, err
	}
	type resultJSON struct {
		Name     string       `json:"name"`
		Token    uint64       `json:"token,string"`
		Current  bool         `json:"current"`
		Capacity capacityJSON `json:"capacity"`
	}
	var result resultJSON
	err := c.call(ctx, &request{
		message: post("check", map[string]string{"name": name, "token": strconv.FormatUint(token, 10)}),
		parse:   decodeInto(&result, func(result *resultJSON) bool { return result.Current && result.Name == name && result.Token == token }),

		allowsEarlyAttempt: true,
	})
	if err != nil {
		return TokenStatus{}, err
	}
	return TokenStatus{Capacity: int(result.Capacity)}, nil
}

// A capacityJSON is a number, or the word for [Shared] or [Unlimited].
type capacityJSON int

func (c *capacityJSON) UnmarshalJSON(data []byte) (err error) {
	switch string(data) {
	case `"shared"`:
		*c = Shared
	case `"unlimited"`:
		*c = Unlimited
	case "null":
	default:
		var count uint64
		count, err = strconv.ParseUint(string(data), 10, 32)
		*c = capacityJSON(min(count, math.MaxInt32))
	}
	return err
}

type holderJSON struct {
	Claim       ClaimID      `json:"claim"`
	Label       string       `json:"holder"`
	Token       uint64       `json:"token,string"`
	Text        string       `json:"value"`
	Bytes       []byte       `json:"value_base64"`
	Capacity    capacityJSON `json:"capacity"`
	RemainingMS int64        `json:"remaining_ms"`
	Identity    string       `json:"identity"`
	Occurrence  string       `json:"occurrence"`
	GrantedAtMS int64        `json:"granted_at_ms"`
	DurationMS  int64        `json:"duration_ms"`
	Revocation  authorJSON   `json:"revocation"`
	WaitedMS    int64        `json:"waited_ms"`
}

type leaseJSON struct {
	Name          string       `json:"name"`
	Holders       []holderJSON `json:"holders"`
	Queue         []holderJSON `json:"queue"`
	Pauses        []pauseJSON  `json:"pauses"`
	WaiterCount   int          `json:"waiter_count"`
	RecordVersion uint64       `json:"record_version,string"`
	Index         uint64       `json:"index"`
}

func (j *leaseJSON) toInfo() LeaseStatus {
	info := LeaseStatus{
		Name: j.Name, WaiterCount: j.WaiterCount, RecordVersion: j.RecordVersion,
		Position: Position(strconv.FormatUint(j.Index, 10)),
	}
	for _, holder := range j.Holders {
		info.Holders = append(info.Holders, Holder{
			Label: holder.Label, Token: holder.Token, Value: textOrBytes(holder.Text, holder.Bytes),
			Capacity: int(holder.Capacity), Remaining: milliseconds(holder.RemainingMS),
			Identity: holder.Identity, Occurrence: holder.Occurrence, Revocation: holder.Revocation.toRevocation(),
			GrantedAt: wallTime(holder.GrantedAtMS), Duration: time.Duration(holder.DurationMS) * time.Millisecond,
		})
	}
	for _, pause := range j.Pauses {
		info.Pauses = append(info.Pauses, pause.toPause())
	}
	return info
}

// pageJSON is a page of the holders of one lease, of leases, or of records.
type pageJSON struct {
	leaseJSON
	Leases  []leaseJSON  `json:"leases"`
	Records []recordJSON `json:"records"`
	Next    string       `json:"next"`
}

// readPages passes each page to add. All pages come from one cluster.
func (c *Client) readPages(ctx context.Context, route string, query []string, add func(*pageJSON)) error {
	var after, cluster string
	for {
		var page pageJSON
		r := &request{
			message:     get(route, append(slices.Clip(query), "after", after)...),
			onlyCluster: cluster,
			parse: decodeInto(&page, func(page *pageJSON) bool {
				hasList := page.Holders != nil || page.Leases != nil || page.Records != nil
				return hasList && (page.Next == "" || page.Next != after)
			}),
			allowsEarlyAttempt: route == "lease", // A list of many leases can take long.
		}
		if err := c.call(ctx, r); err != nil {
			return err
		}
		add(&page)
		if after, cluster = page.Next, r.cluster; after == "" {
			return nil
		}
	}
}
