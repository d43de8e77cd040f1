package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Instance is another spillway process that publishes or consumes for the run.
type Instance struct {
	Name, Role string        // unique as a pair
	Messages   int64         // messages that became due at the instance, or were delivered to it
	Lag        time.Duration // delay from due time to first write, summed over messages
	CPU        time.Duration
	ClockError time.Duration // upper bound of the instance's clock error
	EventDelay time.Duration // age of its latest events on arrival
}

// instances exports the other instances of a run. Their names are not a closed set, but their
// number is fixed when the run starts.
type instances struct {
	read        func() []Instance
	perInstance []instanceMetric
}

type instanceMetric struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*Instance) float64
}

func (b *builder) registerInstances(read func() []Instance) {
	if read == nil {
		return
	}
	c := &instances{read: read}
	add := func(name, help string, kind prometheus.ValueType, value func(*Instance) float64) {
		c.perInstance = append(c.perInstance, instanceMetric{newDesc("instance_"+name, help, "instance", "role"), kind, value})
	}
	add("messages_total", "Messages that became due at an instance, or were delivered to it.", prometheus.CounterValue,
		func(i *Instance) float64 { return float64(i.Messages) })
	add("schedule_lag_seconds_total", "Total schedule lag of an instance's messages. 0 for a worker instance.",
		prometheus.CounterValue, func(i *Instance) float64 { return i.Lag.Seconds() })
	add("cpu_seconds_total", "CPU time of an instance.", prometheus.CounterValue, func(i *Instance) float64 { return i.CPU.Seconds() })
	add("clock_error_seconds", "Largest possible error of an instance's clock.", prometheus.GaugeValue,
		func(i *Instance) float64 { return i.ClockError.Seconds() })
	add("event_delay_seconds", "Age of an instance's latest events when they were counted.", prometheus.GaugeValue,
		func(i *Instance) float64 { return i.EventDelay.Seconds() })
	b.register(c)
}

// Describe implements prometheus.Collector.
func (in *instances) Describe(to chan<- *prometheus.Desc) {
	for _, metric := range in.perInstance {
		to <- metric.desc
	}
}

// Collect implements prometheus.Collector.
func (in *instances) Collect(to chan<- prometheus.Metric) {
	for _, i := range in.read() {
		for _, metric := range in.perInstance {
			to <- prometheus.MustNewConstMetric(metric.desc, metric.kind, metric.value(&i), i.Name, i.Role)
		}
	}
}
