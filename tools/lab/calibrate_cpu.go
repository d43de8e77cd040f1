package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/result"
)

const (
	// toleranceCPU also allows for the second at each end of the load that the observer leaves out.
	toleranceCPU = 0.1
	seriesPoll   = 100 * time.Millisecond
)

// brokerCPULoad returns a steady load, under which the broker's CPU usage hardly varies.
func brokerCPULoad() tappedLoad {
	return tappedLoad{name: "broker-cpu", measure: brokerCPUReadings, changes: []string{
		"load={rate: 1000, warmup: 3s, duration: 20s}", "faults=[]",
	}}
}

// brokerCPUReadings compares the broker's CPU usage with the ticks in /proc of the process that RabbitMQ names as its own.
func brokerCPUReadings(ctx context.Context, p *profile.Profile) (*result.Result, []reading, error) {
	pid, err := brokerPID(ctx)
	if err != nil {
		return nil, nil, err
	}

	var cores float64
	r, _, err := runOnce(ctx, p, func(_ *os.Process, dir string) {
		awaitLoadPhase(ctx, dir)
		before := cpuSeconds(pid)
		start := time.Now()
		broker.Wait(ctx, p.Load.Duration-2*time.Second)
		cores = (cpuSeconds(pid) - before) / time.Since(start).Seconds()
	})
	if err != nil {
		return nil, nil, err
	}

	cpu := reading{"Broker's CPU usage", "cores", 3, orNaN(r.Utilization.BrokerCPUCores), cores, toleranceCPU * cores}
	if os.Getenv("SPILLWAY_URI") != "" { // a run does not read a broker that was given by address
		cpu.bound = 0
	}
	return r, []reading{cpu}, nil
}

// awaitLoadPhase waits, for a minute at most, until the series of a run has a row of its measured load.
func awaitLoadPhase(ctx context.Context, dir string) {
	broker.Within(ctx, time.Minute, seriesPoll, func() bool {
		series, err := result.ReadSeries(dir)
		return err == nil && slices.Contains(series.Texts["phase"], "load")
	})
}

var errNoNode = errors.New("the management API lists no node")

// brokerPID asks the management API for the process id of the first node.
func brokerPID(ctx context.Context) (int, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, os.Getenv(variableManagement)+"/api/nodes", http.NoBody)
	if err != nil {
		return 0, errAddress // the error would show the password
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()

	var nodes []struct {
		PID int `json:"os_pid,string"`
	}
	if err := json.NewDecoder(response.Body).Decode(&nodes); err != nil {
		return 0, fmt.Errorf("read the broker's nodes: %w", err)
	}
	if len(nodes) == 0 {
		return 0, errNoNode
	}
	return nodes[0].PID, nil
}
