package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"spillway/internal/observe/metrics/lastscrape"
)

// scrapeTimeout bounds the wait for Prometheus, whose interval is 1 s, to scrape the final values.
const scrapeTimeout = 5 * time.Second

// announce registers the endpoint, through file discovery in dir, with the Prometheus of the stack
// (the servers that spillway started). Consecutive runs on the same stack share one file. An empty
// dir withdraws the registration.
func (e *Endpoint) announce(dir, runID string) error {
	if dir == "" {
		e.withdraw()
		return nil
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return fmt.Errorf("metrics target: %w", err)
	}
	if _, err := os.Stat(e.target); err == nil && filepath.Dir(e.target) == dir {
		return nil
	}
	e.withdraw()
	data, err := json.Marshal([]map[string]any{{"targets": []string{e.server.Addr()}}})
	if err != nil {
		return fmt.Errorf("metrics target: %w", err)
	}
	// Write a temporary file and rename it, because Prometheus may read at any time.
	e.target = filepath.Join(dir, "spillway-"+runID+".json")
	// Prometheus may run as another user, so override the umask.
	if err := errors.Join(os.WriteFile(e.target+".new", data, 0o644), os.Chmod(e.target+".new", 0o644)); err != nil {
		return fmt.Errorf("metrics target: %w", err)
	}
	return os.Rename(e.target+".new", e.target)
}

// withdraw removes the target from the stack's Prometheus.
func (e *Endpoint) withdraw() {
	if e.target != "" {
		_ = os.Remove(e.target) // best effort: the file is removed with the stack anyway
		e.target = ""
	}
}

// regularScrapes is the minimum number of requests that indicates a scraper rather than a manual
// request.
const regularScrapes = 2

// watchedByOthers reports whether a Prometheus other than the stack's has scraped the endpoint.
func (e *Endpoint) watchedByOthers() bool {
	stackScrapers := 0
	if e.target != "" {
		stackScrapers = 1
	}
	return len(e.server.Scrapers()) > stackScrapers
}

// mustWait reports whether this process, whose id is pid, must itself wait for the final scrape
// instead of leaving a child process behind to serve it. The child is only for the stack's
// Prometheus, so the process waits if it is not announced there. It also waits if it is a
// container's PID 1 and another Prometheus is scraping, since the child would die with the
// container.
func (e *Endpoint) mustWait(pid int) bool {
	return e.target == "" || pid == 1 && e.watchedByOthers()
}

// serveFinalScrape lets Prometheus scrape the final values. The stack's Prometheus gets them from a
// child process that stays behind; for any other, this process waits.
func (e *Endpoint) serveFinalScrape() {
	if e.target == "" && e.server.Scrapes() < regularScrapes {
		return
	}
	if !e.mustWait(os.Getpid()) && lastscrape.Start(e.server, e, e.target, lastscrape.DefaultTimeout) == nil {
		e.target = "" // the child removes the file
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	if err := e.server.WaitScrape(ctx, e.target != ""); err != nil {
		e.logf("Prometheus did not scrape the last values within %v; --remote-write does not depend on a scrape", scrapeTimeout)
	}
}
