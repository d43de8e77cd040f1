package run

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sys/child"
	"spillway/internal/validate"
)

const (
	// alarmGrace is how long after the drain the alarm may take to clear. RabbitMQ compares its
	// memory with the watermark only every few seconds.
	alarmGrace = 3 * time.Second
	alarmPoll  = 500 * time.Millisecond
)

// memoryLimit is the part for topology.memory_limit. It holds the limit from before the first message until after the
// audit, so that nothing that a blocked publisher has written reaches a queue while that is read.
type memoryLimit struct {
	lifecycle.None

	run      *run
	control  stack.Control
	releases []stack.Release // one for each node, until restore

	alarmAtEnd *bool // nil if it is unknown
}

// checkMemoryLimit refuses a limit for a broker whose watermark the run may not set.
func (r *run) checkMemoryLimit(ctx context.Context) error {
	if r.Profile.Topology.MemoryLimit == 0 {
		return nil
	}

	control := r.controlOf(stack.RabbitMQ)
	if control == nil {
		return sut.Errorf("topology.memory_limit needs a RabbitMQ that spillway started, and this one was given by address; " +
			"omit --uri and its environment variable, or remove the key")
	}
	if occupancy, err := control.Occupancy(ctx); err == nil && len(occupancy.PIDs) == 0 {
		return sut.Errorf("topology.memory_limit is not supported under Compose; use --source root or host, or remove the key")
	}
	return nil
}

// addMemoryLimit sets the limit on every node, and adds its part.
func (r *run) addMemoryLimit(ctx context.Context) error {
	bytes := r.Profile.Topology.MemoryLimit
	if bytes == 0 {
		return nil
	}

	m := &memoryLimit{run: r, control: r.controlOf(stack.RabbitMQ)}
	r.memoryLimit = m
	r.parts = append(r.parts, m)
	for _, node := range m.control.Addresses().ServicesOf(stack.RabbitMQ) {
		release, err := m.control.Hold(ctx, node, stack.MemoryLimit(bytes))
		if err != nil {
			return sut.Errorf("set topology.memory_limit: %w", err)
		}
		m.releases = append(m.releases, release)
	}

	if isRaised, _ := stack.HasMemoryAlarm(ctx, m.control); isRaised { // if that is unknown, the blocked publishers still show it
		return sut.Errorf("topology.memory_limit of %s is below the broker's idle size of %s, so it would block publishers from the start; "+
			"raise it, or restart the stack to free what earlier runs have left", result.BytesText(float64(bytes)), result.BytesText(m.residentBytes(ctx)))
	}
	return nil
}

// residentBytes returns the size of the largest node.
func (m *memoryLimit) residentBytes(ctx context.Context) (largest float64) {
	occupancy, _ := m.control.Occupancy(ctx) // checkMemoryLimit has read it
	for _, node := range m.control.Addresses().ServicesOf(stack.RabbitMQ) {
		largest = max(largest, float64(child.Resident(child.Descendants(occupancy.PIDs[node]))))
	}
	return largest
}

// Finish implements lifecycle.Part. It finds out whether the alarm is still raised.
func (m *memoryLimit) Finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, sut.StepTimeout)
	defer cancel()

	for start := time.Now(); ; {
		m.alarmAtEnd = nil
		isRaised, err := stack.HasMemoryAlarm(ctx, m.control)
		if err == nil {
			m.alarmAtEnd = &isRaised
		}
		hasCleared := err == nil && !isRaised
		if hasCleared || time.Since(start) >= alarmGrace || !broker.Wait(ctx, alarmPoll) {
			return
		}
	}
}

// restore gives every node its usual watermark again. It accepts a nil receiver, and may be called twice.
func (m *memoryLimit) restore() {
	if m == nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), sut.StepTimeout)
	defer cancel()
	for _, release := range m.releases {
		if err := release(ctx); err != nil {
			m.run.Logf("warning: the broker's memory watermark was not restored, so restart the stack: %v", err)
		}
	}
	m.releases = nil
}

// Report implements lifecycle.Part.
func (m *memoryLimit) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	res.MemoryLimit = &result.MemoryLimit{
		Bytes: m.run.Profile.Topology.MemoryLimit, BlockedAtBacklog: m.run.monitor.BacklogAtFirstBlock(), AlarmAtEnd: m.alarmAtEnd,
	}
}

// Close implements lifecycle.Part.
func (m *memoryLimit) Close() { m.restore() }
