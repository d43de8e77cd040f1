// Command sqsproxy is a proxy in front of an SQS emulator. An emulator is better behaved than Amazon
// SQS, so the proxy adds the faults that Amazon documents, such as outdated message counts,
// duplicates and throttling. Flags turn them on; package sqstest implements them.
//
// It listens on 127.0.0.1 and prints its address, which spillway takes as --uri. When it is
// interrupted, it prints how often it injected each fault.
//
//	go run ./tools/sqsproxy -upstream sqs+http://127.0.0.1:9324 -port 9325 -lag 60s -duplicate 0.02 -throttle 0.02
//	spillway drill --random 20 --uri sqs+http://127.0.0.1:9325
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"spillway/internal/broker/sqs/sqstest"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "sqsproxy:", err)
		os.Exit(1)
	}
}

func run() error {
	var f sqstest.Faults
	upstream := flag.String("upstream", "", "address of the emulator, such as sqs+http://127.0.0.1:9324")
	port := flag.Int("port", 0, "port to listen on, on 127.0.0.1; 0 picks a free one")
	flag.DurationVar(&f.Lag, "lag", 0, "report a queue's approximate message counts as they were this long ago")
	flag.DurationVar(&f.Fresh, "fresh", 0, "answer QueueDoesNotExist for this long after a queue is created")
	flag.IntVar(&f.InFlight, "in-flight", 0, "maximum number of messages per queue that are received but not yet deleted; 0 means no limit")
	flag.Float64Var(&f.Duplicate, "duplicate", 0, "share (0 to 1) of messages that a standard queue stores twice")
	flag.IntVar(&f.Drop, "drop", 0, "lose the first `n` messages that are sent with a delay, but confirm them to the sender")
	flag.Float64Var(&f.FailEntries, "fail-entries", 0, "share (0 to 1) of entries that fail in DeleteMessageBatch and ChangeMessageVisibilityBatch")
	flag.Float64Var(&f.FailSends, "fail-sends", 0, "share (0 to 1) of entries that fail in SendMessageBatch")
	flag.Float64Var(&f.Throttle, "throttle", 0, "share (0 to 1) of requests that fail with RequestThrottled")
	flag.Float64Var(&f.Unavailable, "unavailable", 0, "share (0 to 1) of requests that fail with HTTP status 503")
	flag.Func("only", "comma-separated SQS `actions`, such as ReceiveMessage, that -throttle and -unavailable apply to (default all)", listInto(&f.Only))
	flag.Func("deny", "comma-separated SQS `actions` that fail with AccessDenied", listInto(&f.Deny))
	flag.Parse()
	if *upstream == "" {
		return errors.New("-upstream is required")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(*port)))
	if err != nil {
		return err
	}
	proxy := sqstest.New(*upstream, f)
	defer proxy.Close()
	server := &http.Server{Handler: proxy}
	context.AfterFunc(ctx, func() { _ = server.Close() }) // makes Serve return
	fmt.Fprintf(os.Stdout, "sqs+http://%s\n", listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	fmt.Fprintln(os.Stderr, "injected:", proxy.Injected())
	return nil
}

func listInto(list *[]string) func(string) error {
	return func(text string) error {
		*list = strings.Split(text, ",")
		return nil
	}
}
