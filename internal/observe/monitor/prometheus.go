package monitor

import (
	"context"
	"fmt"
	"time"

	"spillway/internal/observe/metrics/remotewrite"
)

// connectToStack sets up remote write to the Prometheus of the stack (the servers that spillway started), or ends it
// if url is "". Runs push to that Prometheus instead of being scraped, because it takes up to 6 s to notice that a
// target has come or gone (github.com/prometheus/prometheus/issues/6913). It would miss the start of a run, and
// afterwards scrape whichever process uses the run's port next.
func (e *Endpoint) connectToStack(url string) error {
	if url == e.stackURL {
		return nil
	}
	e.disconnectFromStack()
	if url == "" {
		return nil
	}
	client, err := remotewrite.New(remotewrite.Options{URL: url, UserAgent: "spillway", NativeHistograms: true})
	if err != nil {
		return fmt.Errorf("the stack's Prometheus: %w", err)
	}
	e.stackURL = url
	if !client.SameReceiver(e.Remote) { // the samples of two senders could make a counter seem to fall
		e.stack = client
	}
	return nil
}

// disconnectFromStack sends the remaining samples, for a limited time.
func (e *Endpoint) disconnectFromStack() {
	if err := e.stack.Close(); err != nil {
		e.logf("warning: the stack's Prometheus lacks metrics: %v", err)
	}
	e.stack = nil
	e.stackURL = ""
}

// scrapeTimeout bounds the wait for Prometheus, whose interval is 1 s, to scrape the final values.
const scrapeTimeout = 5 * time.Second

// regularScrapes is the minimum number of requests that indicates a scraper rather than a manual
// request.
const regularScrapes = 2

// awaitFinalScrape lets whoever has scraped the endpoint scrape the final values.
func (e *Endpoint) awaitFinalScrape() {
	hasResult := e.result != nil || len(e.earlier) > 0
	hasRegularClient := e.persistent && e.server.Scrapes() >= regularScrapes
	isScraped := e.server.ScrapedByPrometheus() || hasRegularClient
	if !hasResult || !isScraped {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	if err := e.server.WaitScrape(ctx); err != nil {
		e.logf("Prometheus did not scrape the last values within %v; --remote-write does not depend on a scrape", scrapeTimeout)
	}
}
