// Command spillway is a load and backpressure benchmark for reliable messaging on RabbitMQ, NATS
// JetStream, Kafka and Amazon SQS, with PostgreSQL.
package main

import (
	"context"
	"os"

	"spillway/internal/cli"
	"spillway/internal/console"
	"spillway/internal/stack"
	"spillway/internal/sut/builtin/workload"
	"spillway/internal/sut/cleanup"
	"spillway/internal/sut/workergroup"
	"spillway/internal/sys/child"
	"spillway/internal/sys/interrupt"
)

func main() {
	// The binary re-executes itself in several child roles. The environment selects the role, so no
	// command-line argument can.
	if child.IsSupervisor() { // the parent of a server, or of the user's service or setup command
		os.Exit(child.RunSupervisor(stack.FreeSharedMemory))
	}
	if workergroup.IsChild() { // runs workers for the parent
		os.Exit(workergroup.RunChild())
	}
	if cleanup.IsChild() { // cleans up if the parent is killed
		os.Exit(cleanup.RunChild())
	}
	if workload.IsChild() { // makes the external calls that the parent's workers have recorded
		os.Exit(workload.RunChild())
	}
	if child.IsMonitored() { // executes the command line for the parent, which reports a crash
		os.Exit(child.RunMonitored(runCommand))
	}
	if code, monitored := cli.Monitor(os.Args[1:], os.Stderr); monitored {
		os.Exit(code)
	}

	ctx, stop := interrupt.Signals(context.Background())
	code := runCommand(ctx)
	stop()
	os.Exit(code)
}

func runCommand(ctx context.Context) int {
	child.CloseInheritedOnExec()
	defer console.AcknowledgeInterrupt(ctx, os.Stderr)()
	return cli.Run(ctx, os.Args[1:], os.Stdout, os.Stderr)
}
