package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
	"spillway/internal/sys/child"
	"spillway/tools/lab/runs"
)

const (
	million        = 1_000_000
	memoryMillions = 10
	megabyte       = 1e6
)

// memoryBenchmarks measure the memory of a run of ten million messages, and of a lead instance that
// handles a hundred million. The run's memory counts as flat if it is about the same during the
// tenth million as during the second.
func memoryBenchmarks() []benchmark {
	return []benchmark{
		{
			name: "memory", sides: []side{{"run", measureMemory}},
			rows: []row{
				{label: "peak memory, 10 million messages", key: "run MB", wanted: atMost, bound: 115, noInterval: true, needRounds: 1},
				{
					label: "memory after 10 million messages against 1 million", key: "run million 10 MB", baseKey: "run million 2 MB",
					wanted: atMost, bound: 1.1, digits: 2, noInterval: true, needRounds: 1,
				},
			},
		},
		leadMemory(),
	}
}

func memory(ctx context.Context, o options) (table string, complete bool, err error) {
	all := memoryBenchmarks()
	measured, err := measureAll(ctx, o, all, 1)
	if err != nil {
		return "", false, err
	}
	table, err = tableOf(all, measured)
	if err != nil || len(o.budget.leftOut) > 0 {
		return table, false, err
	}
	return table, true, runs.Save("results/baselines/memory.json", measured)
}

var errNoMemory = errors.New("this system does not report process memory, or the run ended early")

func measureMemory(ctx context.Context) (round, error) {
	// Two workers keep up with the publisher, so no backlog adds to the memory. sampleMemory ends
	// the load.
	p, err := runs.Profile("tools/lab/profiles/closed.yaml", "load.duration=24h", "workers.count=2")
	if err != nil {
		return nil, err
	}
	var rssByMillion [][]float64
	_, used, err := runOnce(ctx, p, func(process *os.Process, dir string) { rssByMillion = sampleMemory(process, dir) })
	if err != nil {
		return nil, err
	}
	return memoryOf(rssByMillion, used.peakBytes)
}

// memoryOf returns the peak memory, and the median during each million messages.
func memoryOf(rssByMillion [][]float64, peak int64) (round, error) {
	figures := round{"MB": float64(peak) / megabyte}
	for i, levels := range rssByMillion {
		if len(levels) == 0 {
			return nil, errNoMemory
		}
		figures[fmt.Sprintf("million %d MB", i+1)] = stats.Median(levels) / megabyte
	}
	return figures, nil
}

// sampleMemory samples the resident bytes of a process once a second, and interrupts it after ten
// million messages. Element i of the result has the samples taken during million i+1.
func sampleMemory(process *os.Process, dir string) [][]float64 {
	rssByMillion := make([][]float64, memoryMillions)
	ticker := time.Tick(time.Second)
	for range ticker {
		below := child.Descendants(process.Pid) // the process is the monitor, and its child does the work
		if len(below) == 0 {
			break
		}
		rss := float64(child.Resident(below[:1]))
		if rss == 0 { // the child has exited
			break
		}
		offered := offeredSoFar(dir)
		if offered >= memoryMillions*million {
			_ = process.Signal(os.Interrupt) // fails if the process has exited
			break
		}
		rssByMillion[offered/million] = append(rssByMillion[offered/million], rss)
	}
	return rssByMillion
}

func offeredSoFar(dir string) (sum int) {
	series, err := result.ReadSeries(dir)
	if err != nil { // the series does not exist yet
		return 0
	}
	for _, n := range series.Numbers["offered"] {
		sum += int(n)
	}
	return sum
}

func leadMemory() benchmark {
	return benchmark{
		name:  "lead-memory",
		sides: []side{leadSide("100000000x")},
		rows:  []row{{label: "peak memory of a lead instance, 100 million messages", key: "lead MB", wanted: atMost, bound: 1000, noInterval: true, needRounds: 1}},
	}
}
