// Package serverusage is the part of a run that reads, from the operating system, the CPU time and the
// memory of the servers that spillway started. It asks no server, so it treats all brokers alike and delays no confirm.
//
// The figures are those of whole processes. They are therefore reported only if the run had the servers to itself.
package serverusage

import (
	"context"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sys/child"
	"spillway/internal/validate"
)

const (
	// readingLead is how long before each second of the run's clock the servers are read, so that the
	// row of the series for that second has the reading.
	readingLead = 50 * time.Millisecond
	// supervisorTimeout bounds a request to the stack's supervisor.
	supervisorTimeout = 5 * time.Second
	// brokerListAge is for how long the list of a broker's processes is reused. Finding them opens a file for each of their
	// threads, which took 2 % of the CPU time of a load of 3,000/s. PostgreSQL starts a process for each connection.
	brokerListAge = 5 * time.Second
)

// Config configures a Meter.
type Config struct {
	// Supervisors returns the process above each running service, or why their usage is not the run's own.
	Supervisors func(context.Context) (map[string]int, error)

	Broker, Database []string // their services in the stack; empty for a server that was given by address, or is not used
	Now              func() time.Duration
	Observe          func(result.ServerUsage) // receives the usage of each second
}

// Meter is the part that reads the servers. It reports after utilization.Meter.
type Meter struct {
	lifecycle.None

	cfg      Config
	sampling lifecycle.Background

	mu      sync.Mutex // guards all below
	unknown error      // why there are no figures; nil while there are
	servers map[string]*server
	initial reading   // before the first message
	load    []reading // at the start and the end of the measured load
	peak    int64
	unshown int64 // the peak since the last call of Config.Observe
}

// server is the CPU time of one service, which a fault may restart.
type server struct {
	pid             int
	earlier, latest time.Duration // of its earlier processes, and of the present one
	processes       []int         // below pid
	listedAt        time.Time
}

// reading is the usage at one instant.
type reading struct {
	at               time.Duration
	broker, database time.Duration // CPU time so far
	resident         int64         // of the broker's largest node
}

// New returns a Meter.
func New(c Config) *Meter { return &Meter{cfg: c, servers: map[string]*server{}} }

// Start implements lifecycle.Part.
func (m *Meter) Start(hardStopCtx context.Context) error {
	initial, ok := m.read(hardStopCtx)
	if ok {
		m.initial = initial
		m.sampling.Start(hardStopCtx, m.sample)
	}
	return nil
}

// sample reads the servers once a second.
func (m *Meter) sample(ctx context.Context) {
	previous := m.initial
	previousTime := time.Now() // the run's clock is set only later
	for broker.Wait(ctx, time.Second-(m.cfg.Now()+readingLead)%time.Second) {
		now, ok := m.read(ctx)
		if !ok {
			m.cfg.Observe(result.ServerUsage{})
			return
		}

		usage := usageBetween(previous, now, time.Since(previousTime))
		usage.BrokerResident = m.takeUnshownPeak()
		m.cfg.Observe(usage)
		previous = now
		previousTime = time.Now()
	}
}

// read takes a reading. It reports false from the moment at which the figures are not the run's own.
func (m *Meter) read(ctx context.Context) (reading, bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), supervisorTimeout)
	defer cancel()
	m.mu.Lock()
	defer m.mu.Unlock()
	var pids map[string]int
	if m.unknown == nil {
		pids, m.unknown = m.cfg.Supervisors(ctx)
	}
	if m.unknown != nil {
		return reading{}, false
	}

	now := reading{at: m.cfg.Now(), broker: m.cpuOf(m.cfg.Broker, pids, brokerListAge), database: m.cpuOf(m.cfg.Database, pids, 0)}
	for _, node := range m.cfg.Broker {
		now.resident = max(now.resident, child.Resident(m.servers[node].processes))
	}
	m.peak = max(m.peak, now.resident)
	m.unshown = max(m.unshown, now.resident)
	return now, true
}

// cpuOf returns the CPU time of some services so far. Of a process that has ended, the time since the last reading is lost.
func (m *Meter) cpuOf(services []string, pids map[string]int, listAge time.Duration) (total time.Duration) {
	for _, name := range services {
		s := m.servers[name]
		if s == nil {
			s = &server{}
			m.servers[name] = s
		}

		pid := pids[name]
		if pid != s.pid {
			*s = server{pid: pid, earlier: s.earlier + s.latest}
		}
		if pid != 0 {
			s.read(listAge)
		}
		total += s.earlier + s.latest
	}
	return total
}

func (s *server) read(listAge time.Duration) {
	if time.Since(s.listedAt) >= listAge {
		s.processes = child.Descendants(s.pid)
		s.listedAt = time.Now()
	}
	s.latest = max(s.latest, child.CPUBelow(s.pid, s.processes)) // a reading misses a child that exits meanwhile
}

// usageBetween returns the CPU usage between two readings. A server without CPU time was not read.
func usageBetween(from, to reading, elapsed time.Duration) (u result.ServerUsage) {
	if to.broker > 0 {
		u.BrokerCores = result.Number((to.broker - from.broker).Seconds() / elapsed.Seconds())
	}
	if to.database > 0 {
		u.DatabaseCores = result.Number((to.database - from.database).Seconds() / elapsed.Seconds())
	}
	return u
}

func (m *Meter) takeUnshownPeak() *float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	peak := m.unshown
	m.unshown = 0
	return bytesOrNil(peak)
}

func bytesOrNil(bytes int64) *float64 {
	if bytes == 0 {
		return nil
	}
	return new(float64(bytes))
}

// Measure implements lifecycle.Part.
func (m *Meter) Measure(ctx context.Context, _ time.Duration) {
	if now, ok := m.read(ctx); ok {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.load = append(m.load, now)
	}
}

// Finish implements lifecycle.Part. The audit's reading of the queues is not the load's doing.
func (m *Meter) Finish(context.Context) { m.sampling.Stop() }

// Close implements lifecycle.Part.
func (m *Meter) Close() { m.sampling.Stop() }

// Report implements lifecycle.Part.
func (m *Meter) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	m.mu.Lock()
	defer m.mu.Unlock()
	u := res.Utilization
	if m.unknown != nil {
		u.Unknown = append(u.Unknown, "The servers' CPU time and resident size are unknown: "+m.unknown.Error()+".")
		return
	}

	u.BrokerResidentStartBytes = bytesOrNil(m.initial.resident)
	u.BrokerResidentPeakBytes = bytesOrNil(m.peak)
	if len(m.load) < 2 {
		return
	}

	usage := usageBetween(m.load[0], m.load[1], m.load[1].at-m.load[0].at)
	u.BrokerCPUCores = usage.BrokerCores
	u.DatabaseCPUCores = usage.DatabaseCores
	if usage.BrokerCores != nil {
		rate := max(result.OrZero(res.Rates.Confirmed), result.OrZero(res.Rates.Applied)) // a backlog is applied without confirms
		u.BrokerCPUSecondsPerMessage = result.Number(*usage.BrokerCores / rate)
	}
}
