package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/drivers"
	"spillway/internal/drill"
	"spillway/internal/experiment"
	"spillway/internal/experiment/drillrun"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/stack"
	"spillway/internal/sys/interrupt"
	"spillway/internal/testutil/must"
	"spillway/profiles"
)

func TestDrill_skipsClusterDrillWithContainers(t *testing.T) {
	path := t.TempDir()
	t.Setenv("PATH", path)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	must.Do(t, os.WriteFile(filepath.Join(path, "docker"), []byte("#!/bin/sh\n"), 0o755)) // a working container engine
	code, out, errs := runCommand(t, "", "drill", "leader-loss", "partition", "--source", "compose", "-o", t.TempDir())
	if code != result.ExitInvalid || strings.Count(out, "  skip  ") != 2 || !strings.Contains(out, "containers run a single node only") {
		t.Errorf("exit %d, want %d and both skipped\n%s\n%s", code, result.ExitInvalid, out, errs)
	}
}

func TestDrill_skipsUnsupportedDrillWithReason(t *testing.T) {
	t.Parallel()
	code, out, errs := runCommand(t, "", "drill", "consumer-timeout", "--broker", "jetstream", "-o", t.TempDir())
	if code != result.ExitInvalid || !strings.Contains(out, "skipped") || !strings.Contains(out, "topology.consumer_timeout") {
		t.Errorf("exit %d, want %d and the reason\n%s\n%s", code, result.ExitInvalid, out, errs)
	}
	for _, flags := range []string{"consumer-timeout --broker pigeon", "--random 1 --broker pigeon", "--random 1 --set broker=pigeon"} {
		if code, _, errs := runCommand(t, "", append([]string{"drill"}, strings.Fields(flags)...)...); code != result.ExitUsage || !strings.Contains(errs, "jetstream") {
			t.Errorf("drill %s: exit %d, want %d and the brokers that there are in\n%s", flags, code, result.ExitUsage, errs)
		}
	}
}

func TestDrill_keepsOutcomesIfServersFailToStart(t *testing.T) {
	t.Setenv("PATH", t.TempDir()) // no container engine either
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }}
	panel := a.newPanel(true)
	t.Cleanup(panel.Close)
	access := a.serverAccess(serverFlags{source: string(stack.SourceCompose)})
	at := closedAddress(t)
	servers := run.Servers{Broker: drivers.Address{URIs: []string{"amqp://" + at + "/"}}, Postgres: "postgres://" + at + "/d"}
	runner := drillrun.NewOnServers(drillrun.Options{Panel: panel, Exporter: experiment.NewExporter(experiment.ExportOptions{}), Servers: access}, servers, 1)
	run := runner.NewSeries(t.TempDir())
	must.Do(t, run.Run(t.Context(), []drill.Job{drillNamed(t, "poison"), drillNamed(t, "leader-loss"), drillNamed(t, "partition")}))
	if len(run.Results) != 2 || run.Results[0].Name != "poison" || run.Results[0].Attempts != 1 {
		t.Fatalf("outcomes %+v", run.Results)
	}
	o := run.Results[1]
	if o.Status != drill.Inconclusive || o.ExitCode != result.ExitEnvironment || o.Attempts != 0 || !strings.Contains(strings.Join(o.Reasons, "\n"), "1 later drill was not run") {
		t.Errorf("the one without servers: %+v", o)
	}
	if code := exit.Code(drillExit(t.Context(), run.Results)); code != result.ExitEnvironment {
		t.Errorf("exit %d, want %d", code, result.ExitEnvironment)
	}
	for _, fault := range run.Coverage.Table().Faults {
		if len(fault.Counts) > 0 {
			t.Errorf("what proved nothing is covered: %v", fault)
		}
	}
}

func drillNamed(t *testing.T, name string) drill.Job {
	t.Helper()
	source := must.Get(profiles.Drill(name))(t)
	p := must.Get(profile.Parse(source, nil))(t)
	return drill.Job{Name: name, Profile: p}
}

func TestDrill_replaysRandomDrillWithSettings(t *testing.T) {
	t.Parallel()
	const want = ` --broker jetstream --set load.rate=100 --set 'labels={a: '\''b'\''}'`
	if got := (&drillFlags{broker: "jetstream", sets: []string{"load.rate=100", "labels={a: 'b'}"}}).replayFlags(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestNewestKept_picksRunWithParkedMessages(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := newestKeptRun(dir); exit.Code(err) != result.ExitUsage || !strings.Contains(err.Error(), "name the parking queue") {
		t.Errorf("without any: %v", err)
	}
	started := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for i, r := range []struct {
		folder string
		kept   bool
		parked int64
	}{{"old", true, 5}, {"drill-1/db-outage-long", true, 5}, {"removed", false, 5}, {"empty", true, 0}} {
		dir := filepath.Join(dir, r.folder)
		if err := errors.Join(os.MkdirAll(dir, 0o755), result.Write(dir, &result.Result{
			Schema: result.Schema, Run: result.Run{StartedAt: started.Add(time.Duration(i) * time.Hour), Kept: r.kept}, Messages: result.Messages{Parked: r.parked},
		})); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := newestKeptRun(dir); err != nil || got != filepath.Join(dir, "drill-1", "db-outage-long") {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestDrillExit_agreesWithTheHeadline(t *testing.T) {
	t.Parallel()
	passed := drill.Result{Status: drill.Pass}
	skipped := drill.Result{Status: drill.Skipped, ExitCode: result.ExitInvalid}
	failed := drill.Result{Status: drill.Fail, ExitCode: result.ExitMissed}
	inconclusive := func(code int) drill.Result { return drill.Result{Status: drill.Inconclusive, ExitCode: code} }
	for name, row := range map[string]struct {
		outcomes []drill.Result
		verdict  result.Verdict
		code     int
	}{
		"failed and inconclusive":    {[]drill.Result{inconclusive(result.ExitInvalid), failed, passed}, result.Fail, result.ExitMissed},
		"failed and not started":     {[]drill.Result{failed, inconclusive(result.ExitEnvironment)}, result.Fail, result.ExitMissed},
		"failed and broken":          {[]drill.Result{failed, {Status: drill.Fail, ExitCode: result.ExitBroken}}, result.Fail, result.ExitBroken},
		"inconclusive twice":         {[]drill.Result{inconclusive(result.ExitEnvironment), inconclusive(result.ExitInvalid)}, result.Invalid, result.ExitInvalid},
		"inconclusive, without code": {[]drill.Result{passed, inconclusive(result.ExitPass)}, result.Invalid, result.ExitInvalid},
		"refused settings":           {[]drill.Result{passed, inconclusive(result.ExitUsage)}, result.Invalid, result.ExitUsage},
		"passed and skipped":         {[]drill.Result{skipped, passed}, result.Pass, result.ExitPass},
		"all skipped":                {[]drill.Result{skipped}, result.Invalid, result.ExitInvalid},
	} {
		verdict := (&drill.Report{Drills: row.outcomes}).Verdict()
		if code := exit.Code(drillExit(t.Context(), row.outcomes)); code != row.code || verdict != row.verdict {
			t.Errorf("%s: %s with exit code %d, want %s with %d", name, verdict, code, row.verdict, row.code)
		}
	}
}

func TestDrillExit_afterAnInterrupt(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(interrupt.ErrInterrupted)
	for want, o := range map[int]drill.Result{
		result.ExitInterrupted: {Status: drill.Inconclusive, ExitCode: result.ExitInvalid},
		result.ExitBroken:      {Status: drill.Fail, ExitCode: result.ExitBroken},
	} {
		if code := exit.Code(drillExit(ctx, []drill.Result{o})); code != want {
			t.Errorf("%s: exit %d, want %d", o.Status, code, want)
		}
	}
}

func TestDrillExit_accountMismatchOutranksBrokenGuarantee(t *testing.T) {
	t.Parallel()
	outcomes := []drill.Result{{Status: drill.Fail, ExitCode: result.ExitBroken}, {Status: drill.Inconclusive, ExitCode: result.ExitInvalid}}
	if code := exit.Code(drillExit(t.Context(), outcomes)); code != result.ExitBroken {
		t.Errorf("exit %d, want %d", code, result.ExitBroken)
	}
	if code := exit.Code(drillExit(t.Context(), append(outcomes, drill.Result{Status: drill.Fail, ExitCode: result.ExitInternal}))); code != result.ExitInternal {
		t.Errorf("exit %d, want %d", code, result.ExitInternal)
	}
}

func TestProgress_showsDrillFaults(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	runner := must.Get(newDrillRunner(t.Context(), &app{stdout: &out}, &drillFlags{}))(t)
	runner.NewSeries(t.TempDir()).Progress("drill 1 of 1", 0, 1, -1)
	fmt.Fprintln(runner.Log(), "fault: postgres.stop begins at 1.0s")
	must.Do(t, runner.Close())
	if want := "drill 1 of 1\nfault: postgres.stop begins at 1.0s\n"; out.String() != want {
		t.Errorf("output = %q, want %q", out.String(), want)
	}
}
