package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"spillway/internal/experiment/part"
	"spillway/internal/lastscrape"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// scrapeTimeout bounds the wait for Prometheus to take the last values: its interval is 1 s.
const scrapeTimeout = 5 * time.Second

// announceTarget tells the stack's Prometheus, by file discovery, where this run serves its metrics.
func (m *Monitor) announceTarget() error {
	if m.cfg.TargetsDir == "" {
		return nil
	}
	data, err := json.Marshal([]map[string]any{{"targets": []string{m.server.Addr()}}})
	if err != nil {
		return fmt.Errorf("metrics target: %w", err)
	}
	// Written beside and renamed, since Prometheus may read at any moment.
	final := m.targetFile()
	// It may run as another user, whatever the umask is.
	if err := errors.Join(os.WriteFile(final+".new", data, 0o644), os.Chmod(final+".new", 0o644)); err != nil {
		return fmt.Errorf("metrics target: %w", err)
	}
	return os.Rename(final+".new", final)
}

func (m *Monitor) targetFile() string {
	dir, err := filepath.Abs(m.cfg.TargetsDir)
	if err != nil {
		dir = m.cfg.TargetsDir
	}
	return filepath.Join(dir, "spillway-"+m.cfg.Run.ID+".json")
}

// offeredRate is what the shape of the load asks for at an instant of a phase, in messages a second.
func offeredRate(shape arrival.Shape, at time.Duration, phase string) float64 {
	switch {
	case shape == nil:
		return math.NaN()
	case phase != part.PhaseWarmup && phase != part.PhaseLoad:
		return 0
	default:
		return shape.Rate(at - part.LeadTime)
	}
}

// ShowVerdict puts verdict and account into the metrics.
func (m *Monitor) ShowVerdict(res *result.Result) { m.Metrics.SetResult(res) }

// regularScrapes is how often somebody has to come before the end of a run waits for him: a single look is a person's.
const regularScrapes = 2

// WatchedByOthers reports whether a Prometheus has been here that is not the stack's.
func (m *Monitor) WatchedByOthers() bool {
	own := 0
	if m.cfg.TargetsDir != "" {
		own = 1
	}
	return len(m.server.Prometheuses()) > own
}

// mustWait reports whether a process with this number has to wait for the last scrape itself. One that stays for the stack's Prometheus does it else; with
// the first process of a container it ends, as that Prometheus does, but another one may be outside.
func (m *Monitor) mustWait(pid int) bool {
	return m.cfg.TargetsDir == "" || pid == 1 && m.WatchedByOthers()
}

// HandOver lets Prometheus take the final values: the stack's, from a process that stays for it, or another one that watches the run, which is waited for.
func (m *Monitor) HandOver() {
	if m.cfg.TargetsDir == "" && m.server.Scrapes() < regularScrapes {
		return
	}
	if !m.mustWait(os.Getpid()) {
		if err := lastscrape.Leave(m.server, m.values, m.targetFile(), lastscrape.DefaultTimeout); err == nil {
			m.left = true
			return
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	if err := m.server.WaitScrape(ctx, m.cfg.TargetsDir != ""); err != nil {
		m.cfg.Say("prometheus did not take the last values within %v", scrapeTimeout)
	}
}

// withdrawTarget lets Prometheus forget the run. It is safe at any point of the protocol.
func (m *Monitor) withdrawTarget() {
	if m.cfg.TargetsDir != "" && !m.left {
		_ = os.Remove(m.targetFile()) // gone with the stack otherwise
	}
}
