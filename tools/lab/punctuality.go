package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/tools/lab/runs"
	"spillway/tools/lab/tap"
)

// punctuality compares how evenly spillway's and PerfTest's messages reach a tap in front of the
// broker. The tap needs CPU time, so these runs are not those that measure it.
func punctuality(rate int, bound float64) benchmark {
	tapped := func(name string, publish func(context.Context) (tap.Log, error)) side {
		return atRate(side{name, func(ctx context.Context) (round, error) {
			log, err := publish(ctx)
			if err != nil {
				return nil, err
			}
			return medianDelay(log.Publishes, rate)
		}}, rate)
	}
	return benchmark{
		name: "perftest-punctuality-" + strconv.Itoa(rate), peer: &perfTest, roundsPerPair: 0.6,
		sides: []side{
			tapped("spillway", func(ctx context.Context) (tap.Log, error) { return tapSpillway(ctx, rate) }),
			tapped(perfTest.name, func(ctx context.Context) (tap.Log, error) { return tapPerfTest(ctx, rate) }),
		},
		rows: []row{{
			label: "median delay behind an even schedule against PerfTest, at " + perSecond(rate),
			key:   "spillway us", baseKey: "PerfTest us", wanted: atMost, bound: bound, digits: 3,
		}},
	}
}

func tapSpillway(ctx context.Context, rate int) (tap.Log, error) {
	p, err := runs.Profile("tools/lab/profiles/paced.yaml", "load.rate="+strconv.Itoa(rate), "load.warmup=1s")
	if err != nil {
		return tap.Log{}, err
	}
	r, log, err := runTapped(ctx, p)
	if err != nil {
		return log, err
	}
	return log, errors.Join(removeQueues(context.WithoutCancel(ctx), p, r.Run.ID), checkUsable(p, r))
}

func tapPerfTest(ctx context.Context, rate int) (tap.Log, error) {
	return throughTap(ctx, func(address *url.URL) error {
		_, err := measurePerfTest(ctx, address, perfTestWarmup(rate), "--rate", strconv.Itoa(rate))
		return err
	})
}

// punctualSeconds is the part at the end of a load whose delays count. It follows the warm-up.
const punctualSeconds = 9

// medianDelay returns how long the median message arrived after an even schedule, and the rate that was reached. A tap
// does not know when a message was due, so each second's worth of messages gets the latest schedule
// for which none of them is early.
func medianDelay(arrivals []time.Time, rate int) (round, error) {
	if len(arrivals) < punctualSeconds*rate {
		return nil, fmt.Errorf("%w: the tap saw %d messages, fewer than %d s at %d msg/s", errOffRate, len(arrivals), punctualSeconds, rate)
	}
	arrivals = arrivals[len(arrivals)-punctualSeconds*rate:]
	var all []float64
	for second := range slices.Chunk(arrivals, rate) {
		delays := make([]float64, len(second))
		for i, at := range second {
			delays[i] = at.Sub(second[0]).Seconds() - float64(i)/float64(rate)
		}
		earliest := slices.Min(delays)
		for _, delay := range delays {
			all = append(all, delay-earliest)
		}
	}
	return round{"us": 1e6 * stats.Median(all), "msg/s": float64(len(arrivals)-1) / arrivals[len(arrivals)-1].Sub(arrivals[0]).Seconds()}, nil
}
