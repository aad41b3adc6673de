//go:build go1.25

package leasehold

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

func TestErrorTypeLooksThroughPlainWrappers(t *testing.T) {
	plain := errors.New("secret")
	typed := &fs.PathError{Path: "secret", Err: plain}
	for _, row := range []struct {
		err  error
		want string
	}{
		{plain, "*errors.errorString"},
		{fmt.Errorf("secret: %w", plain), "*errors.errorString"},
		{fmt.Errorf("secret: %w", nil), "*fmt.wrapError"},
		{fmt.Errorf("secret: %w", fmt.Errorf("%w: %w", plain, typed)), "*fs.PathError"},
		{errors.Join(plain, typed, context.DeadlineExceeded), "*fs.PathError"},
		{recovering(func() error { panic("secret") }), "panic"},
	} {
		expect(t, "type", errorType(row.err), row.want)
	}
}

func TestReasonIsShortAndPrintable(t *testing.T) {
	header := reasonHeader("Größe\r\n" + strings.Repeat("x", 200))
	expect(t, "reason", header.Get("Leasehold-Failure-Reason"), "Gr??e??"+strings.Repeat("x", 121))
}

func TestPanicInABlockIsTheReasonOfItsRelease(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		_ = recovering(func() error {
			return c.WithLease(t.Context(), "x", Options{}, func(context.Context, Lease) error { panic("secret") })
		})
		expect(t, "reason", f.received("release")[0].header.Get("Leasehold-Failure-Reason"), "panic")
	})
}

func TestCauseOfACancellationIsNoReason(t *testing.T) {
	simulate(t, func(t *testing.T, c *Client, f *fakeCluster) {
		ctx, cancel := context.WithCancelCause(t.Context())
		_, _ = c.RunJob(ctx, "x", Job{OnceFor: "once"}, JobOptions{}, func(context.Context, Lease) error {
			cancel(errors.New("secret"))
			return ctx.Err()
		})
		expect(t, "reason", f.received("release")[0].header.Get("Leasehold-Failure-Reason"), "stopped: the call was cancelled")
	})
}
