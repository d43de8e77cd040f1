//go:build all

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// TestCompare_reusesFinishedPairs has both sides replay a recording.
func TestCompare_reusesFinishedPairs(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	var arrivals strings.Builder
	for i := range 200 {
		fmt.Fprintf(&arrivals, "%.3f\n", float64(i)/200)
	}
	dir, profile := filepath.Join(t.TempDir(), "pairs"), replayProfile(t, arrivals.String())
	text, err := os.ReadFile(profile)
	slower := filepath.Join(filepath.Dir(profile), "slower.yaml")
	must.Do(t, errors.Join(err, os.WriteFile(slower, append(text, "workers: {service: {mean: 60ms}}\n"...), 0o600)))
	args := slices.Concat([]string{"compare", "--run", profile, slower, "--pairs", "1", "-o", dir, "--set", "load.duration=1s"}, busy)
	first := spillway(t, call{args: args, env: s.env()})
	if first.code != 5 || !strings.Contains(first.stdout, "1 pair is too few for statistical significance") || !strings.Contains(first.stdout, "workers.service.mean: 0s vs 60ms") {
		t.Fatalf("exit %d\n%s", first.code, first.output())
	}
	before, err := upgrade.ReadResult(filepath.Join(dir, "b", "01"))
	if err != nil || before.Messages.Applied != 200 {
		t.Fatalf("%v, account %+v", err, before)
	}
	again := spillway(t, call{args: args, env: s.env()})
	reused := regexp.MustCompile(`  Reused +2 runs of an earlier command\n`)
	isReused := reused.MatchString(again.stdout)
	if _, table, found := strings.Cut(reused.ReplaceAllString(again.stdout, ""), "A  "); again.code != 5 || !isReused || !found || !strings.Contains(first.stdout, table) {
		t.Errorf("the same runs compare differently: exit %d\n%s\nbefore\n%s", again.code, again.output(), first.stdout)
	}
	if after, err := upgrade.ReadResult(filepath.Join(dir, "b", "01")); err != nil || after.Run.ID != before.Run.ID {
		t.Errorf("a run that was there was made again: %v", err)
	}
	other := spillway(t, call{args: append(args, "--set", "workers.prefetch=300"), env: s.env()})
	if other.code != 2 || !strings.Contains(other.stderr, "holds runs of another profile") {
		t.Errorf("another profile in the same folder: exit %d\n%s", other.code, other.output())
	}
}

// blockLaterSchemas makes every CREATE SCHEMA of a database but the first wait for an advisory
// lock, which the session that runs it keeps.
const blockLaterSchemas = `
select pg_advisory_lock(1);
create sequence public.schemas;
create function public.block_later_schemas() returns event_trigger language plpgsql as $$
begin
    if nextval('public.schemas') > 1 then
        perform pg_advisory_xact_lock_shared(1);
    end if;
end $$;
create event trigger block_later_schemas on ddl_command_start when tag in ('CREATE SCHEMA') execute function public.block_later_schemas()`

// blockSecondRun returns the servers with a new database, in which the setup of the second run
// blocks until release. That step has no timeout.
func (s shared) blockSecondRun(t *testing.T) (blocking shared, release func()) {
	t.Helper()
	takeSlot(t, false)
	server, name := s.connect(t), "e2e_"+strings.ToLower(rand.Text())
	must.Get(server.Exec(t.Context(), "create database "+name))(t)
	t.Cleanup(func() { must.Get(server.Exec(context.Background(), "drop database "+name+" with (force)"))(t) })
	blocking = s.database(t, name)
	db := blocking.connect(t)
	must.Get(db.Exec(t.Context(), blockLaterSchemas))(t)
	return blocking, func() { must.Get(db.Exec(t.Context(), "select pg_advisory_unlock_all()"))(t) }
}

// The sweep is interrupted when the first run has finished and the second is blocked. The test also
// checks that no response is faster than the configured network delay.
func TestSweep_resumesAfterInterrupt(t *testing.T) {
	t.Parallel()
	s, release := sharedServers(t).blockSecondRun(t)
	dir := filepath.Join(t.TempDir(), "sweep")
	results := filepath.Join(dir, "cells", "*", "01", result.FileResult)
	args := slices.Concat([]string{"sweep", "steady", "--vary", "workers.prefetch=64,128", "--repeat", "1", "--pairs", "1", "-o", dir, "--set", "thresholds=[]",
		"--set", "load.rate=400", "--set", "load.duration=500ms", "--set", "network.broker_delay=8ms", "--set", "network.database_delay=4ms"}, fewQueues, busy)
	p := start(t, call{args: append(args, "--label", "commit=abc", "--metrics-addr", "127.0.0.1:0", "--grafana", "http://grafana.test"), env: s.env()})
	p.awaitOutput("run 2 of 2: ")
	// The endpoint outlives the first run, and keeps its result.
	if labelled := regexp.MustCompile(`(?m)^spillway_verdict\{.*label_command="sweep",label_commit="abc",label_settings="workers.prefetch=(64|128)".* 1$`); !labelled.MatchString(metricsPage(t, p)) {
		t.Errorf("no verdict of the first run in\n%s", metricsPage(t, p))
	}
	p.signal(syscall.SIGINT)
	end := p.wait()
	if !strings.Contains(end.stderr, "Grafana: http://grafana.test/d/spillway-runs?") {
		t.Errorf("no link to the dashboard in\n%s", end.stderr)
	}
	if end.code != 130 || !strings.Contains(end.stderr, "run the same command with -o "+dir+" to continue") {
		t.Fatalf("exit %d\n%s", end.code, end.output())
	}
	release()
	created, err := filepath.Glob(results)
	if err != nil || len(created) == 0 {
		t.Fatalf("%v, %v", created, err)
	}
	before := map[string]string{}
	for _, path := range created {
		if r, err := upgrade.ReadResult(path); err == nil && r.Measured() {
			before[path] = r.Run.ID
		}
	}

	again := spillway(t, call{args: append(args, "--json"), env: s.env()})
	var report struct {
		Outcome string `json:"outcome"`
		Cells   []struct {
			Runs int `json:"runs"`
		} `json:"cells"`
	}
	if err := json.Unmarshal([]byte(again.stdout), &report); err != nil || again.code != 5 || report.Outcome != "undecided" || len(report.Cells) != 2 {
		t.Fatalf("one pair decides nothing: exit %d, %v\n%s", again.code, err, again.output())
	}
	for path, id := range before {
		r, err := upgrade.ReadResult(path)
		if err != nil || r.Run.ID != id {
			t.Errorf("a run that was there was made again: %v", err)
		} else if r.Latency.Confirm.Min < 0.008 || r.Latency.Service.Min < 0.004 {
			t.Errorf("the fastest confirm took %v s and the fastest handler %v s, want at least the distance", r.Latency.Confirm.Min, r.Latency.Service.Min)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, result.FileReport)); err != nil || len(before) != 1 {
		t.Errorf("%d runs were over before, want 1; page: %v", len(before), err)
	}
}
