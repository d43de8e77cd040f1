package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/result"
	"spillway/tools/lab/evidence"
)

const (
	minNamedServices = 0.8 // required share of the services whose limit is named
	minGain          = 1.2 // advice helps a service if it multiplies the throughput by this
)

// overloadedService is tools/overloaded at one limit. sets and remedy are space-separated overrides of its profile.
type overloadedService struct {
	broker, what, limit string
	sets                string
	remedy              string // what the advice says in words, for when it names no profile key
}

func (s overloadedService) name() string {
	return slug("service " + s.broker + " " + s.limit + " " + s.what)
}

var overloadedServices = []overloadedService{
	{broker: "rabbitmq", what: "one handler", limit: result.BottleneckConcurrency},
	{broker: "rabbitmq", what: "one handler, and a queue that drops", limit: result.BottleneckConcurrency, sets: `service.env.QUEUE_ARGS={"x-max-length":30}`},
	{
		broker: "rabbitmq", what: "a single active consumer", limit: result.BottleneckSingleActive,
		sets: `service.count=3 service.env.QUEUE_ARGS={"x-single-active-consumer":true}`, remedy: "service.env.QUEUE_ARGS={}",
	},
	{
		broker: "rabbitmq", what: "basic.get from afar", limit: result.BottleneckPolling,
		sets: "service.env.POLL=yes service.env.WORK=0s network.broker_delay=55ms", remedy: "service.env.POLL=",
	},
	{
		broker: "jetstream", what: "retries fill MaxAckPending", limit: result.BottleneckMaxUnacked,
		sets:   `service.env.CONSUMER_CONFIG={"max_ack_pending":3} service.env.FAIL=once service.env.DELAY=2s service.env.WORK=0s`,
		remedy: `service.env.CONSUMER_CONFIG={"max_ack_pending":9}`,
	},
	{
		broker: "jetstream", what: "one unacked message for three instances", limit: result.BottleneckMaxUnacked,
		sets: `service.count=3 service.env.CONSUMER_CONFIG={"max_ack_pending":1}`, remedy: `service.env.CONSUMER_CONFIG={"max_ack_pending":3}`,
	},
	{broker: "kafka", what: "one partition for three instances", limit: result.BottleneckPartitions, sets: "service.count=3 kafka.partitions=1"},
	{broker: "kafka", what: "one key", limit: result.BottleneckMessageKeys, sets: "service.count=3 message.key=tenant", remedy: "message.key=order-{{order}}"},
	{broker: "sqs", what: "one message group", limit: result.BottleneckMessageKeys, sets: "service.count=3 service.queue=orders.fifo", remedy: "message.key=order-{{order}}"},
	{broker: "sqs", what: "one handler", limit: result.BottleneckConcurrency},
}

// serviceRuns are the run of an overloaded service, and the one that follows its advice.
type serviceRuns struct {
	overloadedService
	advice        []string
	before, after *result.Result
}

func (s overloadedService) measure(ctx context.Context, dir string) (r serviceRuns, err error) {
	if output, err := exec.CommandContext(ctx, "go", "build", "-o", "bin/", "./tools/overloaded").CombinedOutput(); err != nil {
		return r, fmt.Errorf("build the service: %w\n%s", err, output)
	}
	r.overloadedService = s
	if r.before, err = runBottleneck(ctx, filepath.Join(dir, "before"), s.profile(), 1, s.changes()); err != nil {
		return r, err
	}
	r.advice = r.before.Bottleneck.Set
	if len(r.advice) == 0 {
		r.advice = strings.Fields(s.remedy)
	}
	r.after, err = runBottleneck(ctx, filepath.Join(dir, "after"), s.profile(), 1, slices.Concat(s.changes(), r.advice))
	return r, err
}

func (s overloadedService) profile() string { return "tools/overloaded/" + s.broker + ".yaml" }

// changes repeats the paths of the profile, since a run reads it from its standard input.
func (s overloadedService) changes() []string {
	return append(strings.Fields(s.sets), "message.body=tools/overloaded/message.json", "setup.sql=[tools/overloaded/schema.sql]")
}

// serviceTable tabulates and grades the limits that the runs of services named.
func serviceTable(all []serviceRuns, leftOut int) string {
	rows := [][]string{{"service", "named", "advice", "msg/s before", "after", evidence.TargetColumn}}
	named := 0
	wrong := 0
	for _, r := range all {
		switch b := r.before.Bottleneck; {
		case b.Name == r.limit:
			named++
		case b.Identified():
			wrong++
		}
		before := result.OrZero(r.before.Handled())
		after := result.OrZero(r.after.Handled())
		advice := "`" + strings.Join(r.advice, " ") + "`"
		if len(r.before.Bottleneck.Set) == 0 {
			advice = "in words"
		}
		rows = append(rows, []string{
			r.broker + ": " + r.what, r.before.Bottleneck.Name, advice, result.NumberText(before), result.NumberText(after), grade(after >= minGain*before),
		})
	}
	return evidence.Table("Services that are offered 30 msg/s:", rows) + fmt.Sprintf(
		"\nNamed correctly: %d of %d. Named wrongly: %d.\n"+evidence.TargetLine+"at least %g %% correct: %s; none wrong: %s.\n",
		named, len(all), wrong, 100*minNamedServices, gradeShare(named, len(all), leftOut, minNamedServices), grade(wrong == 0))
}
