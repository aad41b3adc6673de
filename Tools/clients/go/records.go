package leasehold

import (
	"bytes"
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// saveAttempts is how often the only holder of a lease writes its record if the version has changed.
const saveAttempts = 3

// A Record is data of up to 16 KiB that belongs to a lease name, and outlives its holders.
type Record struct {
	Name    string
	Content []byte
	// Version grows with each write. It is 0 if there is no record.
	Version uint64
}

func (l *tenure) Record() Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	record := l.record
	record.Content = bytes.Clone(record.Content)
	return record
}

func (l *tenure) Save(ctx context.Context, content []byte) error {
	period := l.usable
	// The start and the end of a save count as progress, unless the work can no longer use the lease.
	if err := l.Check(); err != nil {
		// A save whose context has ended could send nothing, so it leaves the exemption to the next one.
		if ctx.Err() != nil || !l.takeFinalSave() {
			return err
		}
		period = l.held
	}
	defer l.Check()
	deadline := time.Now().Add(l.ttl)
	return l.inTurn(ctx, period, l.saveTurn, func(ctx context.Context) error { return l.save(ctx, bytes.Clone(content), deadline) })
}

// takeFinalSave reports whether a save is the first on an unusable lease. That one is allowed while the lease is held,
// so that the next holder does not repeat a long step. Later saves fail, so that a loop which only saves ends (rule 27).
func (l *tenure) takeFinalSave() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	isFirst := !l.hasUsedFinalSave
	l.hasUsedFinalSave = true
	return isFirst
}

func (l *tenure) save(ctx context.Context, content []byte, deadline time.Time) error {
	for attempt := 1; ; attempt++ {
		// The version keeps a delayed attempt from undoing a later save.
		var written recordJSON
		r, err := writeRequest(http.MethodPut, l.Name(), content, l.Record().Version, &written)
		if err != nil {
			return err
		}
		r.header.Set("Leasehold-Claim", l.claim.Claim.String())
		r.timeout = timeoutUntil(deadline)
		if err = l.change(ctx, r); err == nil {
			l.setRecord(Record{Name: l.Name(), Content: content, Version: written.Version})
			return nil
		}
		if codeOf(err) != ErrVersionMismatch || !l.isExclusive || attempt == saveAttempts {
			return err
		}
		// The only holder conflicts with its own earlier save, whose outcome was unknown.
		if err := l.reload(ctx, timeoutUntil(deadline)); err != nil {
			return err
		}
	}
}

func (l *tenure) Reload(ctx context.Context) (Record, error) {
	reload := func(ctx context.Context) error { return l.reload(ctx, l.client.config.RequestTimeout) }
	if err := l.inTurn(ctx, l.usable, l.saveTurn, reload); err != nil {
		return Record{}, err
	}
	return l.Record(), nil
}

func (l *tenure) reload(ctx context.Context, timeout time.Duration) error {
	record, err := l.client.readLeaseRecord(ctx, l.Name(), l.cluster, l.ttl, timeout)
	if err == nil {
		l.setRecord(record)
	}
	return err
}

func (l *tenure) setRecord(record Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.record = record
}

// readLeaseRecord returns the version 0 if there is no record.
func (c *Client) readLeaseRecord(ctx context.Context, name, cluster string, ttl, timeout time.Duration) (Record, error) {
	record := Record{Name: name}
	r := readRequest(&record)
	r.onlyCluster, r.slots, r.silence, r.timeout = cluster, c.requestSlots, silenceFor(ttl), timeout
	if err := c.send(ctx, r); err != nil && codeOf(err) != ErrNotFound {
		return record, err
	}
	return record, nil
}

// GetRecord reads a record. It fails with [ErrNotFound] if there is none.
func (c *Client) GetRecord(ctx context.Context, name string) (Record, error) {
	if err := checkName(name); err != nil {
		return Record{}, err
	}
	record := Record{Name: name}
	err := c.call(ctx, readRequest(&record))
	return record, err
}

// PutRecord writes a record whose lease is not held, and returns its new version. It fails with [ErrVersionMismatch]
// unless the record has the given version, which is 0 for a new record. It fails with [ErrHeld] if the lease is held.
func (c *Client) PutRecord(ctx context.Context, name string, content []byte, version uint64) (uint64, error) {
	var written recordJSON
	r, err := writeRequest(http.MethodPut, name, bytes.Clone(content), version, &written)
	if err == nil {
		err = c.call(ctx, r)
	}
	return written.Version, err
}

// DeleteRecord deletes a record, under the same conditions as [Client.PutRecord].
func (c *Client) DeleteRecord(ctx context.Context, name string, version uint64) error {
	r, err := writeRequest(http.MethodDelete, name, nil, version, new(recordJSON))
	if err != nil {
		return err
	}
	return c.call(ctx, r)
}

// ListRecords reads the records whose names begin with prefix, in the order of their names. Each page is a request of
// its own, so a long list is no snapshot.
func (c *Client) ListRecords(ctx context.Context, prefix string) ([]Record, error) {
	var records []Record
	err := c.readPages(ctx, "records", []string{"prefix", prefix, "content", "true"}, func(page *pageJSON) {
		for _, record := range page.Records {
			records = append(records, record.toRecord())
		}
	})
	if err != nil {
		return nil, err
	}
	return records, nil
}

func readRequest(record *Record) *request {
	return &request{message: get("record", "name", record.Name), allowsEarlyAttempt: true, parse: func(resp *response) error {
		// A proxy may mark the tag as weak.
		version, err := strconv.ParseUint(strings.Trim(strings.TrimPrefix(resp.Header.Get("ETag"), "W/"), `"`), 10, 64)
		// Without a length, nothing shows that a broken connection has cut off the content.
		if err != nil || resp.ContentLength < 0 && len(resp.TransferEncoding) == 0 {
			return errDamaged
		}
		record.Content, record.Version = resp.body, version
		return nil
	}}
}

// writeRequest returns a PUT or a DELETE. An attempt can read content after the request has ended.
func writeRequest(method, name string, content []byte, version uint64, result *recordJSON) (*request, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	if len(content) > maxRecordBytes {
		return nil, newError(ErrTooLarge, "the record has %d bytes; the limit is %d", len(content), maxRecordBytes)
	}
	m := get("record", "name", name)
	m.method, m.body, m.header = method, content, http.Header{"Content-Type": {"application/octet-stream"}}
	if version == 0 {
		m.header.Set("If-None-Match", "*")
	} else {
		m.header.Set("If-Match", `"`+strconv.FormatUint(version, 10)+`"`)
	}
	return &request{message: m, isChange: true, allowsEarlyAttempt: true, parse: decodeInto(result, func(result *recordJSON) bool {
		return result.Name == name && (result.Version != 0 || method == http.MethodDelete)
	})}, nil
}
