package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"os"
	"slices"
	"time"

	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/upgrade"
	"spillway/tools/lab/runs"
	"spillway/tools/lab/tap"
)

// observation holds the four headline measures of a run, derived independently of spillway: only
// from the AMQP traffic and the table effect_log.
type observation struct {
	age                          float64 // oldest-message age, in seconds
	confirmP50, confirmP99       float64 // milliseconds
	peakExpiries, peakDeliveries float64 // retry storm size, per second: retries whose TTL ended, and retries delivered
	unsmoothedExpiries           float64 // peakExpiries in a single bin
	throughput                   float64 // effects per second
}

var errNoTap = errors.New("the tap needs a broker address like amqp://host:port, without TLS")

// observeRun runs a profile through a tap (a timing proxy), and removes what the run leaves on the
// servers.
func observeRun(ctx context.Context, p *profile.Profile) (r *result.Result, seen *observation, err error) {
	r, log, err := runTapped(ctx, p)
	if err != nil {
		return nil, nil, err
	}
	cleanup := context.WithoutCancel(ctx)
	defer func() { err = errors.Join(err, removeQueues(cleanup, p, r.Run.ID)) }()
	db, err := postgres.Open(cleanup, postgres.Config{URI: os.Getenv(variablePostgres), Schema: "spillway_" + r.Run.ID})
	if err != nil {
		return nil, nil, err
	}
	defer db.Close()
	defer func() { err = errors.Join(err, db.Drop(cleanup)) }()
	if m := &r.Messages; m.Applied != m.Offered { // the effect log has no age for messages that were not applied
		return nil, nil, fmt.Errorf("%w: %d of %d messages were applied", errUnusable, m.Applied, m.Offered)
	}
	var started time.Time
	var age, throughput float64
	if err := db.Pool().QueryRow(ctx, sqlObserveEffects, p.Load.Duration.Seconds()).Scan(&started, &age, &throughput); err != nil {
		return nil, nil, fmt.Errorf("read the effect log: %w", err)
	}
	if seen, err = observeWire(&log, started, p.Topology.Tiers[0]); err != nil {
		return nil, nil, err
	}
	seen.age = age
	seen.throughput = throughput
	return r, seen, nil
}

// sqlObserveEffects returns the start of the load, the longest time from due to effect, and the
// effects per second during a load of $1 seconds. A message id is a UUIDv7 that begins with the due
// time in Unix milliseconds.
const sqlObserveEffects = `
with times as (
  select extract(epoch from at)::float8 as done,
         ('x' || left(replace(message_id::text, '-', ''), 12))::bit(48)::bigint / 1000::float8 as due
    from effect_log)
select to_timestamp(min(due)), max(done - due),
       count(*) filter (where done < (select min(due) from times) + $1::float8) / $1::float8
  from times`

// throughTap calls work with the address of a tap in front of RabbitMQ, and returns what the tap saw.
func throughTap(ctx context.Context, work func(address *url.URL) error) (tap.Log, error) {
	address, err := url.Parse(os.Getenv(addressVariable(profile.BrokerRabbitMQ)))
	if err != nil || address.Scheme != "amqp" || address.Port() == "" {
		return tap.Log{}, errNoTap
	}
	wire, err := tap.Listen(context.WithoutCancel(ctx), address.Host) // an interrupted run still drains through the tap
	if err != nil {
		return tap.Log{}, err
	}
	address.Host = wire.Addr()
	err = work(address)
	return wire.Close(), err
}

// runTapped runs a profile through the tap, and keeps the run's queues and schema.
func runTapped(ctx context.Context, p *profile.Profile) (r *result.Result, log tap.Log, err error) {
	dir, err := os.MkdirTemp("", "spillway-lab-")
	if err != nil {
		return nil, log, err
	}
	defer os.RemoveAll(dir)
	log, err = throughTap(ctx, func(address *url.URL) (err error) {
		cmd := runs.Command(ctx, dir, p, "--keep")
		cmd.Env = append(os.Environ(), // not arguments, since the addresses have passwords
			"SPILLWAY_URI="+address.String(), "SPILLWAY_MANAGEMENT="+os.Getenv(variableManagement), "SPILLWAY_POSTGRES="+os.Getenv(variablePostgres))
		output, runErr := cmd.CombinedOutput()
		if r, err = upgrade.ReadResult(dir); err != nil {
			return fmt.Errorf("%w\n%s", errors.Join(err, runErr), output)
		}
		return nil
	})
	return r, log, err
}

// clockAtStart is what the run's clock reads when the load starts (docs/reference/measurement.md). spillway
// counts retries in bins that start at 0 on that clock, and are a fifth of the tier's delay wide, or one
// second at most. The observer's bins must line up with those, since a few milliseconds move a burst into
// another bin. They are therefore aligned by the first due time; the first publish comes too late.
const clockAtStart = 500 * time.Millisecond

func observeWire(log *tap.Log, started time.Time, ttl time.Duration) (*observation, error) {
	if len(log.ConfirmLatencies) == 0 || len(log.RetryConfirms) == 0 || len(log.RetryDeliveries) != len(log.RetryConfirms) {
		return nil, fmt.Errorf("%w: the tap saw %d confirms, %d retries and %d returns", errUnusable, len(log.ConfirmLatencies), len(log.RetryConfirms), len(log.RetryDeliveries))
	}
	sorted := slices.Sorted(slices.Values(log.ConfirmLatencies))
	quantile := func(q float64) float64 { return 1000 * sorted[int(math.Ceil(q*float64(len(sorted))))-1].Seconds() }
	zero := started.Add(-clockAtStart)
	width := min(time.Second, ttl/5)
	expiries := countInBins(log.RetryConfirms, zero.Add(-ttl), width)
	return &observation{
		confirmP50: quantile(0.5), confirmP99: quantile(0.99),
		peakExpiries:       stormSize(expiries, width),
		peakDeliveries:     stormSize(countInBins(log.RetryDeliveries, zero, width), width),
		unsmoothedExpiries: slices.Max(slices.Collect(maps.Values(expiries))) / width.Seconds(),
	}, nil
}

// countInBins returns the number of events in each of the bins that start at the time zero.
func countInBins(events []time.Time, zero time.Time, width time.Duration) map[int]float64 {
	bins := map[int]float64{}
	for _, at := range events {
		bins[int(at.Sub(zero)/width)]++
	}
	return bins
}

// stormSize follows the definition in docs/reference/measurement.md, and shares no code with spillway:
// from each bin, go back until there are 100 returns or a second has passed.
func stormSize(bins map[int]float64, width time.Duration) (peak float64) {
	for last := range bins {
		returns := bins[last]
		length := 1
		for ; returns < 100 && length < int(math.Round(1/width.Seconds())); length++ {
			returns += bins[last-length]
		}
		peak = max(peak, returns/(float64(length)*width.Seconds()))
	}
	return peak
}
