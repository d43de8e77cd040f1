package monitor

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"spillway/internal/observe/metrics"
	"spillway/internal/observe/metrics/remotewrite"
	"spillway/internal/result"
)

// resultRetention is how long the result of an earlier run stays on /metrics: twice Prometheus's
// default scrape interval.
const resultRetention = 2 * time.Minute

// closeTimeout bounds the shutdown of the server.
const closeTimeout = 5 * time.Second

// Endpoint exports the consecutive runs of one command on one address. It serves all metrics of the
// latest run and the results of recent ones. It listens from the first run until Close. A nil
// Endpoint exports nothing.
type Endpoint struct {
	Addr   string              // host:port; "" is metrics.DefaultAddr
	Remote *remotewrite.Client // the client of --remote-write, which the caller closes; may be nil

	// The goroutine that starts the runs owns the next five fields.
	server     *metrics.Server
	stackURL   string              // of the Prometheus that spillway started; "" if none
	stack      *remotewrite.Client // sends to stackURL; nil if that is "", or if Remote already does
	persistent bool                // the servers of the latest run outlive the command
	logf       func(format string, args ...any)

	mu      sync.Mutex // guards all below
	latest  prometheus.Gatherer
	result  *finished // result of the latest run; nil until the run has one
	earlier []finished
}

// finished holds the final metrics of a run.
type finished struct {
	metrics prometheus.Gatherer
	at      time.Time
}

// export starts exporting a run. The caller calls end with the run's result, or with nil if there is none. The server
// and each remote write client get their own gatherer from newReader, because a gatherer reports the peaks since it
// was last read; see metrics.Metrics.WithPeaks.
func (e *Endpoint) export(c *Config, newReader func() prometheus.Gatherer) (end func(*result.Result), err error) {
	if e == nil {
		return func(*result.Result) {}, nil
	}
	run := newReader()
	e.replace(run, time.Now())
	if e.server == nil {
		if e.server, err = metrics.Serve(context.Background(), e, e.Addr); err != nil {
			return nil, fmt.Errorf("metrics: %w", err)
		}
		c.Logf("metrics: http://%s/metrics", e.server.Addr())
	}
	e.persistent = c.Persistent
	e.logf = c.Logf
	if err := e.connectToStack(c.Prometheus); err != nil {
		return nil, err
	}
	stopRemote := e.Remote.Watch(newReader(), c.Dir, c.Run.ID)
	stopStack := e.stack.Watch(newReader(), c.Dir, c.Run.ID)
	return func(res *result.Result) {
		stopRemote()
		stopStack()
		e.freeze(run, res, time.Now())
	}, nil
}

// replace makes run the latest run. Only the result of the previous run stays exported.
func (e *Endpoint) replace(run prometheus.Gatherer, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.earlier = slices.DeleteFunc(e.earlier, func(f finished) bool { return now.Sub(f.at) > resultRetention })
	if e.result != nil {
		e.earlier = append(e.earlier, *e.result)
	}
	e.latest = run
	e.result = nil
}

// freeze replaces the live metrics of the latest run with a copy of their last values, so that the
// run's ledger can be freed.
func (e *Endpoint) freeze(run prometheus.Gatherer, res *result.Result, now time.Time) {
	last := snapshotOf(run)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.latest = last
	if res == nil {
		return
	}
	if final, err := metrics.OfResult(res); err == nil { // an error is not expected: the run has already registered the same series
		e.result = &finished{snapshotOf(final), now} // collecting it anew for each scrape would count towards the next run's cost
	}
}

// snapshotOf returns a gatherer of the current values of g.
func snapshotOf(g prometheus.Gatherer) prometheus.Gatherer {
	families, err := g.Gather()
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return families, err })
}

// Gather implements prometheus.Gatherer.
func (e *Endpoint) Gather() ([]*dto.MetricFamily, error) {
	e.mu.Lock()
	all := prometheus.Gatherers{e.latest}
	for _, f := range e.earlier {
		all = append(all, f.metrics)
	}
	e.mu.Unlock()
	return all.Gather()
}

// Close gets the last values to Prometheus and stops serving. Call it after the last run, before its
// servers stop.
func (e *Endpoint) Close() {
	if e == nil || e.server == nil {
		return
	}
	var flush sync.WaitGroup
	flush.Go(e.disconnectFromStack) // concurrently, so that the two timeouts do not add up
	e.awaitFinalScrape()
	flush.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = e.server.Close(ctx) // force-closes connections after the timeout
	e.server = nil
}
