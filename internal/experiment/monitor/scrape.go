package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"spillway/internal/measure/metrics/lastscrape"
)

// scrapeTimeout bounds the wait for Prometheus to take the last values: its interval is 1 s.
const scrapeTimeout = 5 * time.Second

// announce tells the stack's Prometheus, by file discovery, where the metrics are served. Runs on the same stack share one file.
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
	// Written beside and renamed, since Prometheus may read at any moment.
	e.target = filepath.Join(dir, "spillway-"+runID+".json")
	// It may run as another user, whatever the umask is.
	if err := errors.Join(os.WriteFile(e.target+".new", data, 0o644), os.Chmod(e.target+".new", 0o644)); err != nil {
		return fmt.Errorf("metrics target: %w", err)
	}
	return os.Rename(e.target+".new", e.target)
}

// withdraw removes the target from the stack's Prometheus.
func (e *Endpoint) withdraw() {
	if e.target != "" {
		_ = os.Remove(e.target) // gone with the stack otherwise
		e.target = ""
	}
}

// regularScrapes is the number of scrapes from which a client counts as a scraper: a single request is a person's.
const regularScrapes = 2

// watchedByOthers reports whether a Prometheus other than the stack's has scraped the endpoint.
func (e *Endpoint) watchedByOthers() bool {
	own := 0
	if e.target != "" {
		own = 1
	}
	return len(e.server.Prometheuses()) > own
}

// mustWait reports whether the process pid has to wait for the last scrape itself. Otherwise a child process stays for the stack's
// Prometheus. That child would end with the first process of a container, while another Prometheus may be outside.
func (e *Endpoint) mustWait(pid int) bool {
	return e.target == "" || pid == 1 && e.watchedByOthers()
}

// handOver lets Prometheus take the final values: the stack's from a child process that stays for it, any other while this process waits.
func (e *Endpoint) handOver() {
	if e.target == "" && e.server.Scrapes() < regularScrapes {
		return
	}
	if !e.mustWait(os.Getpid()) && lastscrape.Leave(e.server, e, e.target, lastscrape.DefaultTimeout) == nil {
		e.target = "" // the child removes it
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	if err := e.server.WaitScrape(ctx, e.target != ""); err != nil {
		e.say("Prometheus did not scrape the last values within %v; --remote-write does not depend on a scrape", scrapeTimeout)
	}
}
