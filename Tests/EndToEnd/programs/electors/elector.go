// An unmodified LeaderElector of client-go. It prints when it starts and stops leading, and exits after its tenure.
//
//	elector KUBECONFIG NAME IDENTITY DURATION RENEW_DEADLINE RETRY_PERIOD      (times in seconds)
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

func report(event string) {
	fmt.Printf("%s %.6f\n", event, float64(time.Now().UnixMicro())/1e6)
}

func seconds(text string) time.Duration {
	duration, err := time.ParseDuration(text + "s")
	if err != nil {
		log.Fatal(err)
	}
	return duration
}

func main() {
	config, err := clientcmd.BuildConfigFromFlags("", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	// The release hands the lease over, so the work stops first.
	ctx, release := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	go func() {
		<-signals
		report("stopped")
		release()
	}()
	report("ready")
	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta:  metav1.ObjectMeta{Namespace: "default", Name: os.Args[2]},
			Client:     coordination.NewForConfigOrDie(config),
			LockConfig: resourcelock.ResourceLockConfig{Identity: os.Args[3]},
		},
		LeaseDuration:   seconds(os.Args[4]),
		RenewDeadline:   seconds(os.Args[5]),
		RetryPeriod:     seconds(os.Args[6]),
		ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(context.Context) { report("started") },
			OnStoppedLeading: func() { report("stopped") },
		},
	})
}
