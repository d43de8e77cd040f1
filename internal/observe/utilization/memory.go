package utilization

import (
	"context"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// A reading of the broker's memory delays confirms, so there are few. The last is just before the end of the load,
// while all clients are still connected.
const (
	memoryInterval = 10 * time.Second
	memoryLead     = 300 * time.Millisecond
	memoryTimeout  = 10 * time.Second
)

// BrokerMemory is the part that reads the broker's memory during the measured load. It reports after the Meter.
type BrokerMemory struct {
	lifecycle.None

	read     func(context.Context) int64
	load     time.Duration
	sampling lifecycle.Background
	start    sync.Once
	peak     int64 // owned by the sampling goroutine until Finish
}

// NewBrokerMemory returns the part for a load of that duration. read returns bytes, or 0 if they are unknown.
func NewBrokerMemory(read func(context.Context) int64, load time.Duration) *BrokerMemory {
	return &BrokerMemory{read: read, load: load}
}

// Measure implements lifecycle.Part.
func (m *BrokerMemory) Measure(hardStopCtx context.Context, _ time.Duration) {
	m.start.Do(func() {
		m.sampling.Start(hardStopCtx, func(loadCtx context.Context) { m.sample(loadCtx, hardStopCtx) })
	})
}

// sample starts readings until loadCtx is done. One that has begun goes on, because a short load has no other.
func (m *BrokerMemory) sample(loadCtx, hardStopCtx context.Context) {
	start := time.Now()
	last := max(0, m.load-memoryLead)
	for at := last % memoryInterval; at <= last && broker.Wait(loadCtx, at-time.Since(start)); at += memoryInterval {
		ctx, cancel := context.WithTimeout(hardStopCtx, memoryTimeout)
		m.peak = max(m.peak, m.read(ctx))
		cancel()
	}
}

// Finish implements lifecycle.Part.
func (m *BrokerMemory) Finish(context.Context) {
	m.start.Do(func() {}) // a later Measure starts nothing
	m.sampling.Stop()
}

// Close implements lifecycle.Part.
func (m *BrokerMemory) Close() { m.sampling.Stop() }

// Report implements lifecycle.Part.
func (m *BrokerMemory) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	if m.peak > 0 {
		res.Utilization.BrokerMemoryPeakBytes = result.Number(float64(m.peak))
	}
}
