package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Instance is another spillway that publishes or works for the run.
type Instance struct {
	Name, Role string        // together they are those of no other
	Messages   int64         // that became due there, or were delivered there
	Lag        time.Duration // from due instants to first writes, summed over messages
	CPU        time.Duration
	ClockError time.Duration // by which its clock may be wrong at most
	EventDelay time.Duration // which its latest events had
}

// instances shows the others that share a run. Their names are no closed set, but there are no more of them than the run was started for.
type instances struct {
	read func() []Instance
	all  []instanceValue
}

type instanceValue struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	of   func(*Instance) float64
}

func (b *builder) instances(read func() []Instance) {
	if read == nil {
		return
	}
	c := &instances{read: read}
	add := func(name, help string, kind prometheus.ValueType, of func(*Instance) float64) {
		c.all = append(c.all, instanceValue{describe("instance_"+name, help, "instance", "role"), kind, of})
	}
	add("messages_total", "Messages that became due at an instance, or were delivered to it.", prometheus.CounterValue,
		func(i *Instance) float64 { return float64(i.Messages) })
	add("schedule_lag_seconds_total", "Schedule lag of an instance's messages, summed. 0 for one that works.",
		prometheus.CounterValue, func(i *Instance) float64 { return i.Lag.Seconds() })
	add("cpu_seconds_total", "Processor time of an instance.", prometheus.CounterValue, func(i *Instance) float64 { return i.CPU.Seconds() })
	add("clock_error_seconds", "Largest possible error of an instance's clock.", prometheus.GaugeValue,
		func(i *Instance) float64 { return i.ClockError.Seconds() })
	add("event_delay_seconds", "Age of an instance's latest events when they were counted.", prometheus.GaugeValue,
		func(i *Instance) float64 { return i.EventDelay.Seconds() })
	b.register(c)
}

// Describe implements prometheus.Collector.
func (s *instances) Describe(to chan<- *prometheus.Desc) {
	for _, one := range s.all {
		to <- one.desc
	}
}

// Collect implements prometheus.Collector.
func (s *instances) Collect(to chan<- prometheus.Metric) {
	for _, i := range s.read() {
		for _, one := range s.all {
			to <- prometheus.MustNewConstMetric(one.desc, one.kind, one.of(&i), i.Name, i.Role)
		}
	}
}
