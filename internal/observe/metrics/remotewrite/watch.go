package remotewrite

import (
	"math"
	"os"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Watch samples g now and at every interval. stop takes a last sample and marks the series stale,
// without waiting for the network; call it before Close. Watch does nothing on a nil client. It logs in dir,
// the run's directory, what the receiver accepts.
func (c *Client) Watch(g prometheus.Gatherer, dir, runID string) (stop func()) {
	if c == nil {
		return func() {}
	}
	c.startOnce.Do(c.startSender)
	w := &watcher{client: c, gatherer: g, index: index{}, receipts: c.receiptsOf(dir, runID)}
	w.receipts.write("", os.O_CREATE)
	stopping := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.run(stopping)
	}()
	return sync.OnceFunc(func() {
		close(stopping)
		<-done
	})
}

// watcher samples one run. Its goroutine owns it.
type watcher struct {
	client   *Client
	gatherer prometheus.Gatherer
	index    index
	previous []Sample
	receipts *receipts
}

func (w *watcher) run(stopping <-chan struct{}) {
	ticker := time.NewTicker(w.client.interval)
	defer ticker.Stop()
	w.sample()
	for {
		select {
		case <-ticker.C:
			w.sample()
		case <-stopping:
			w.sample()
			w.client.enqueue(staleMarkers(w.previous, nil, w.client.timestamp()))
			return
		}
	}
}

func (w *watcher) sample() {
	at := w.client.timestamp()
	families, _ := w.gatherer.Gather() // on an error, Gather still returns the valid families
	samples := w.index.flatten(families, at)
	if w.client.transport.options.NativeHistograms {
		samples = append(samples, w.index.nativeHistograms(families, at)...)
	}
	if len(samples) > 0 {
		samples[len(samples)-1].receipts = w.receipts
	}
	w.client.enqueue(append(staleMarkers(w.previous, samples, at), samples...))
	w.previous = samples
}

// timestamp returns the time in Unix milliseconds, always later than its previous result: receivers
// reject a whole request if a timestamp repeats, or goes back because the clock was set back.
func (c *Client) timestamp() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastTimestamp = max(c.lastTimestamp+1, time.Now().UnixMilli())
	return c.lastTimestamp
}

// staleBits is the NaN that ends a series. Without it, queries repeat the last value for five minutes.
const staleBits = 0x7ff0000000000002

// staleMarkers returns a stale marker for each series of previous that current lacks.
func staleMarkers(previous, current []Sample, at int64) (markers []Sample) {
	present := make(map[*series]bool, len(current))
	for _, s := range current {
		present[s.series] = true
	}
	for _, s := range previous {
		if !present[s.series] {
			markers = append(markers, Sample{series: s.series, at: at, value: math.Float64frombits(staleBits)})
		}
	}
	return markers
}
