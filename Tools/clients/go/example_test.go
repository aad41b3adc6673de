package leasehold_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"leasehold.invalid/leasehold"
)

func ExampleClient_WithLease() {
	client, err := leasehold.New(leasehold.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	options := leasehold.Options{Wait: 30 * time.Second}
	err = client.WithLease(context.Background(), "examples/report", options, func(ctx context.Context, lease leasehold.Lease) error {
		fmt.Println("holding", lease.Name())
		return lease.Check()
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: holding examples/report
}

func ExampleClient_Lead() {
	client, err := leasehold.New(leasehold.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	// A program gets this context from signal.NotifyContext.
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	err = client.Lead(ctx, "examples/scheduler", leasehold.LeadOptions{}, func(ctx context.Context, lease leasehold.Lease) error {
		fmt.Println("leading")
		stop()
		<-ctx.Done()
		return ctx.Err()
	})
	fmt.Println(err)
	// Output:
	// leading
	// <nil>
}

func ExampleLease() {
	client, err := leasehold.New(leasehold.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	ctx := context.Background()
	err = client.WithLease(ctx, "examples/import", leasehold.Options{}, func(ctx context.Context, lease leasehold.Lease) error {
		return lease.Save(ctx, []byte("page 7"))
	})
	if err != nil {
		log.Fatal(err)
	}
	record, err := client.GetRecord(ctx, "examples/import")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", record.Content)
	// Output: page 7
}

func ExampleClient_Watch() {
	client, err := leasehold.New(leasehold.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	ctx := context.Background()
	before, err := client.Get(ctx, "examples/watched")
	if err != nil {
		log.Fatal(err)
	}
	go client.WithLease(ctx, "examples/watched", leasehold.Options{}, func(context.Context, leasehold.Lease) error { return nil })

	for event, err := range client.Watch(ctx, "examples/watched", before.Position) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(event.Kind, event.Name)
		if event.Kind == leasehold.EventReleased {
			break
		}
	}
	// Output:
	// granted examples/watched
	// released examples/watched
}

func ExampleError() {
	client, err := leasehold.New(leasehold.Config{Holder: "worker-1"})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	err = client.WithLease(context.Background(), "examples/taken", leasehold.Options{}, func(ctx context.Context, _ leasehold.Lease) error {
		return client.WithLease(ctx, "examples/taken", leasehold.Options{}, func(context.Context, leasehold.Lease) error { return nil })
	})
	var failure *leasehold.Error
	if errors.Is(err, leasehold.ErrHeld) && errors.As(err, &failure) {
		fmt.Println(failure.Name, "is held by", failure.Holder)
	}
	// Output: examples/taken is held by worker-1
}
