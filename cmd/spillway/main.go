// Command spillway is a load and backpressure benchmark for reliable messaging on RabbitMQ and PostgreSQL.
package main

import (
	"context"
	"os"

	"spillway/internal/cli"
	"spillway/internal/experiment/cleanup"
	"spillway/internal/experiment/inventory"
	"spillway/internal/experiment/workergroup"
	"spillway/internal/measure/metrics/lastscrape"
	"spillway/internal/stack"
	"spillway/internal/sys/child"
)

func main() {
	// Child processes come before anything else. The environment says what they are, so no argument of a user can.
	if stack.IsChild() { // this process was started as the keeper of a server
		os.Exit(stack.RunChild())
	}
	if workergroup.IsChild() { // as workers of another spillway
		os.Exit(workergroup.RunChild())
	}
	if cleanup.IsChild() { // to clean up when another is killed
		os.Exit(cleanup.RunChild())
	}
	if inventory.IsChild() { // to have the effects that another's workers only noted
		os.Exit(inventory.RunChild())
	}
	if lastscrape.IsChild() { // to answer Prometheus when another's run is over
		os.Exit(lastscrape.RunChild())
	}
	child.KeepInherited()
	ctx, stop := cli.Signals(context.Background())
	code := cli.Run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
