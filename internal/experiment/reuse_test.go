package experiment

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/console"
	"spillway/internal/experiment/origin"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/testutil/must"
)

// command makes the runs 01 and 02 in a directory, without servers.
type command struct {
	dir      string
	profile  *profile.Profile
	servers  string
	verdict  result.Verdict
	exitCode int
	reuse    Reuse
}

func newCommand(t *testing.T) command {
	t.Helper()
	return command{dir: t.TempDir(), profile: must.Get(loader.Read("steady", nil))(t), servers: "RabbitMQ 4.3.6", verdict: result.Pass}
}

func (c command) run(t *testing.T) (series.Reused, error) {
	t.Helper()
	rn := &Runner{Panel: console.NewPanel(console.PanelOptions{Out: io.Discard}), Exporter: NewExporter(ExportOptions{}), Reuse: &c.reuse}
	defer rn.Panel.Close()
	rn.DescribeServers = func(context.Context, *profile.Profile) (string, error) {
		if c.servers == "" {
			return "", errors.New("connection refused")
		}
		return c.servers, nil
	}
	rn.Execute = func(_ context.Context, o run.Options) (*result.Result, error) {
		r := &result.Result{Verdict: c.verdict, Run: result.Run{ID: time.Now().String()}}
		return r, errors.Join(os.MkdirAll(o.Dir, 0o755), result.Write(o.Dir, r))
	}
	for _, name := range []string{"01", "02", "01"} { // the final of a sweep reads a run again
		if _, err := rn.RunOnce(t.Context(), filepath.Join(c.dir, name), "", EarlyEnd{}, c.profile); err != nil {
			return series.Reused{}, err
		}
	}
	c.reuse.Finish(c.exitCode)
	return c.reuse.Reused(), nil
}

func TestRunOnce_countsOnlyTheRunsOfEarlierCommands(t *testing.T) {
	t.Parallel()
	c := newCommand(t)
	first := must.Get(c.run(t))(t)
	second := must.Get(c.run(t))(t)
	must.Do(t, os.RemoveAll(filepath.Join(c.dir, "02")))
	if third := must.Get(c.run(t))(t); first != (series.Reused{}) || second != (series.Reused{Runs: 2}) || third != (series.Reused{Runs: 1}) {
		t.Errorf("reused %v, %v and %v; want 0, 2 and 1 runs", first, second, third)
	}
}

func TestRunOnce_refusesRunsOfAnotherOrigin(t *testing.T) {
	t.Parallel()
	removeRecord := func(c *command) { must.Do(t, os.Remove(filepath.Join(c.dir, origin.File))) }
	for name, row := range map[string]struct {
		change func(*command)
		code   int
		want   string
	}{
		"a release without records": {removeRecord, result.ExitUsage, "another build of spillway"},
		"the same, and a damaged run": {func(c *command) {
			removeRecord(c)
			must.Do(t, os.WriteFile(filepath.Join(c.dir, "02", result.FileResult), []byte("{"), 0o644))
		}, result.ExitUsage, "another build of spillway"},
		"another program of the same revision": {func(c *command) {
			o := origin.Read(c.dir)
			o.Build = o.Build[:strings.LastIndex(o.Build, " ")+1]
			must.Do(t, o.Write(c.dir))
		}, result.ExitUsage, "another build of spillway"},
		"an upgraded broker": {func(c *command) { c.servers = "RabbitMQ 4.4.0" }, result.ExitUsage, "other servers (RabbitMQ 4.3.6, now RabbitMQ 4.4.0)"},
		"no broker":          {func(c *command) { c.servers = "" }, result.ExitEnvironment, "connection refused"},
	} {
		for _, exitCode := range []int{result.ExitPass, result.ExitInterrupted} {
			c := newCommand(t)
			c.exitCode = exitCode
			must.Get(c.run(t))(t)
			row.change(&c)
			for range 2 { // a refusal must not record the new origin
				if _, err := c.run(t); exit.Code(err) != row.code || !strings.Contains(err.Error(), row.want) {
					t.Errorf("%s after exit code %d: %v, want %q", name, exitCode, err, row.want)
				}
			}
		}
	}
}

func TestRunOnce_repeatsInvalidRunsOfAnyOrigin(t *testing.T) {
	t.Parallel()
	c := newCommand(t)
	c.verdict = result.Invalid
	must.Get(c.run(t))(t)
	c.verdict, c.servers = result.Pass, "RabbitMQ 4.4.0"
	if first, second := must.Get(c.run(t))(t), must.Get(c.run(t))(t); first.Runs != 0 || second.Runs != 2 {
		t.Errorf("reused %v, then %v; want 0, then 2 runs", first, second)
	}
}

func TestRunOnce_continuesUnknownCodeOnlyUntilItIsDecided(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		exitCode               int
		isUndecided, continues bool
	}{
		{result.ExitInterrupted, false, true}, {result.ExitInvalid, false, true}, {result.ExitPass, true, true},
		{result.ExitPass, false, false}, {result.ExitMissed, false, false}, {result.ExitBroken, false, false},
	} {
		c := newCommand(t)
		c.profile.Effect.URL = "http://127.0.0.1/never-called"
		c.exitCode, c.reuse.IsUndecided = row.exitCode, row.isUndecided
		must.Get(c.run(t))(t)

		c.exitCode, c.reuse.IsUndecided = result.ExitPass, false
		if reused, err := c.run(t); row.continues != (err == nil && reused == series.Reused{Runs: 2, Unknown: "code"}) {
			t.Errorf("%+v: reused %v, error %v", row, reused, err)
		}
		if _, err := c.run(t); exit.Code(err) != result.ExitUsage || !strings.Contains(err.Error(), "a finished command, whose code may have changed") {
			t.Errorf("%+v, once finished: %v", row, err)
		}
	}
}
