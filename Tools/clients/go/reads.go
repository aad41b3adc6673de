package leasehold

import (
	"context"
	"math"
	"slices"
	"strconv"
	"time"
)

// LeaseInfo is the state of a lease at the time of a read.
type LeaseInfo struct {
	Name string
	// Holders is empty if the lease is free.
	Holders     []Holder
	WaiterCount int
	// RecordVersion is 0 if the lease has no record.
	RecordVersion uint64
	// Position is where a watch continues after this read.
	Position Position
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
}

// Get reads a lease with all its holders. A name that nobody uses is a free lease, and no error.
func (c *Client) Get(ctx context.Context, name string) (LeaseInfo, error) {
	if err := checkName(name); err != nil {
		return LeaseInfo{}, err
	}
	var info LeaseInfo
	err := c.readPages(ctx, "leases", []string{"name", name}, func(page *pageJSON) {
		if info.Name == "" {
			info = page.toInfo()
		} else {
			info.Holders = append(info.Holders, page.toInfo().Holders...)
		}
	})
	if err != nil {
		return LeaseInfo{}, err
	}
	return info, nil
}

// List reads the held leases whose names begin with prefix, in the order of their names. Each page of 1,000 is a
// request of its own, so a long list is no snapshot. Of a lease with very many holders, it has only the first ones.
func (c *Client) List(ctx context.Context, prefix string) ([]LeaseInfo, error) {
	var leases []LeaseInfo
	err := c.readPages(ctx, "leases", []string{"prefix", prefix}, func(page *pageJSON) {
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

type holderJSON struct {
	Label       string `json:"holder"`
	Token       uint64 `json:"token,string"`
	Text        string `json:"value"`
	Bytes       []byte `json:"value_base64"`
	Capacity    uint32 `json:"capacity"`
	RemainingMS int64  `json:"remaining_ms"`
}

type leaseJSON struct {
	Name          string       `json:"name"`
	Holders       []holderJSON `json:"holders"`
	WaiterCount   int          `json:"waiter_count"`
	RecordVersion uint64       `json:"record_version,string"`
	Index         uint64       `json:"index"`
}

func (j *leaseJSON) toInfo() LeaseInfo {
	info := LeaseInfo{
		Name: j.Name, WaiterCount: j.WaiterCount, RecordVersion: j.RecordVersion,
		Position: Position(strconv.FormatUint(j.Index, 10)),
	}
	for _, holder := range j.Holders {
		capacity := int(min(holder.Capacity, math.MaxInt32))
		switch holder.Capacity {
		case math.MaxUint32:
			capacity = Unlimited
		case math.MaxUint32 - 1:
			capacity = Shared
		}
		info.Holders = append(info.Holders, Holder{
			Label: holder.Label, Token: holder.Token, Value: textOrBytes(holder.Text, holder.Bytes), Capacity: capacity,
			Remaining: milliseconds(holder.RemainingMS),
		})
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
