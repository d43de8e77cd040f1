package cli

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/experiment"
	"spillway/internal/experiment/gaterun"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
	"spillway/internal/upgrade"
)

// forEachRelease runs a test on a copy of what each release wrote for the built-in profile metastable:
//
//	baseline/     gate --accept
//	profile.json  the profile in the result.json of a run with workers.ack_batch=4
//
// run/ holds a result of the profile steady: 120 messages, and the threshold messages.lost==0. From
// 9b83f011 on, service/ holds one of a user's service with done.sql and without done.effects.
func forEachRelease(t *testing.T, test func(t *testing.T, a *app, dir string, duration time.Duration)) {
	t.Helper()
	durations := map[string]time.Duration{
		"fa378d8":  42 * time.Second,
		"9b83f011": 48 * time.Second,
		"fac2fe9b": 48 * time.Second,
		"16933ef2": 48 * time.Second,
		"6a0c850c": 48 * time.Second,
		"17cc3199": 48 * time.Second,
		"80313110": 48 * time.Second,
		"5b187662": 48 * time.Second,
	}
	for release, duration := range durations {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			must.Do(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "releases", release))))
			test(t, &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }, files: traffic.Files{}}, dir, duration)
		})
	}
}

func metastable(t *testing.T, a *app, sets ...string) *profile.Profile {
	t.Helper()
	return must.Get(a.profileLoader().Load("metastable", nil, loader.Overrides{Sets: sets}))(t)
}

// claim reports whether dir accepts further runs of a profile.
func claim(ctx context.Context, a *app, servers run.Servers, dir string, p *profile.Profile) error {
	rn := &experiment.Runner{Files: a.files, Panel: a.newPanel(true), Servers: servers, Reuse: &experiment.Reuse{}}
	defer rn.Panel.Close()
	rn.DescribeServers = func(context.Context, *profile.Profile) (string, error) { return "RabbitMQ", nil }
	return rn.Claim(ctx, dir, p)
}

func TestGate_acceptsReleasedBaseline(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, a *app, dir string, _ time.Duration) {
		t.Helper()
		for set, other := range map[string]bool{"workers.count=3": false, "load.duration=45s": true, "load.rate=31": true} {
			root := a.newRoot()
			root.SetArgs([]string{"gate", "--baseline", filepath.Join(dir, "baseline"), "metastable", "--set", set, "--uri", "invalid"})
			err := root.ExecuteContext(canceled(t)) // the invalid address ends it before any server is started
			if errors.Is(err, gaterun.ErrOtherSettings) != other || err == nil {
				t.Errorf("--set %s: %v, want other settings = %t", set, err, other)
			}
		}
	})
}

// The profile in a stored result is compared with the same profile as this build records it.
func TestResume_ignoresAddedProfileKeys(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, a *app, dir string, duration time.Duration) {
		t.Helper()
		stored := must.Get(os.ReadFile(filepath.Join(dir, "profile.json")))(t)
		current := must.Get(json.Marshal(metastable(t, a, "workers.ack_batch=4", "load.duration="+duration.String())))(t)
		if d := compare.SettingDifferences([]*result.Result{{Profile: stored}}, []*result.Result{{Profile: current}}); len(d) > 0 {
			t.Errorf("differences: %v", d)
		}
	})
}

// Releases fa378d8 and 9b83f011 stored the password in the directory's profile.
func TestResume_acceptsUnmaskedSecret(t *testing.T) {
	t.Parallel()
	a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }, files: traffic.Files{}}
	p, dir := metastable(t, a, "effect={kind: command, command: [./handler, 'mysql://app:correct-horse@db/orders']}"), t.TempDir()
	writeTestFile(t, filepath.Join(dir, result.FileProfile), string(profile.MarshalWithSecrets(p)))
	if err := claim(t.Context(), a, run.Servers{}, dir, p); err != nil {
		t.Error(err)
	}
}

func TestRead_checksOfReleasedResults(t *testing.T) {
	t.Parallel()
	for dir, unchecked := range map[string][]string{
		"fa378d8/run":      nil,
		"9b83f011/run":     nil,
		"9b83f011/service": {result.CheckEffects, result.CheckDuplicates, result.CheckAcks},
		"fac2fe9b/run":     nil,
		"fac2fe9b/service": {result.CheckEffects, result.CheckDuplicates},
		"16933ef2/run":     nil,
		"16933ef2/service": {result.CheckEffects, result.CheckDuplicates},
		"6a0c850c/run":     nil,
		"6a0c850c/service": {result.CheckEffects, result.CheckDuplicates},
		"17cc3199/run":     nil,
		"17cc3199/service": {result.CheckEffects, result.CheckDuplicates},
		"80313110/run":     nil,
		"80313110/service": {result.CheckEffects, result.CheckDuplicates},
		"5b187662/run":     nil,
		"5b187662/service": {result.CheckEffects, result.CheckDuplicates},
	} {
		dir = filepath.Join("testdata", "releases", dir)
		r := must.Get(upgrade.ReadResult(dir))(t)
		if got := r.Checks.Unchecked(); !slices.Equal(got, unchecked) || r.Checks.Named(result.CheckLoss).Status != result.CheckPass {
			t.Errorf("%s: %v not checked, want %v; %v", dir, got, unchecked, r.Checks)
		}
		want := "is accounted for" + result.NotChecked(unchecked) + "\n"
		code, out, errs := runCommand(t, "", "report", dir, "--format", "text")
		if code != result.ExitPass || !strings.Contains(strings.Replace(out, "; timings are noisy", "", 1), want) {
			t.Errorf("%s: exit %d, want %q in\n%s%s", dir, code, want, out, errs)
		}
	}
}

// drained/ is a run whose backlog needed 60 s under load. Its load ended 3 s after the fault.
func TestRead_releasedRecoveryAfterTheLoadIsUnknown(t *testing.T) {
	t.Parallel()
	r := must.Get(upgrade.ReadResult("testdata/releases/17cc3199/drained"))(t)
	for _, s := range []*result.Storm{&r.RetryStorm, r.Faults[0].Storm} {
		if s.RecoverySeconds != nil || s.Outcome != result.StormUndecided || math.Round(result.OrZero(s.RecoveryAtLeastSeconds)) != 3 {
			t.Errorf("storm %+v, want no recovery in 3 s", s)
		}
	}
	if r.Verdict != result.Pass || r.Production().Recovery != nil {
		t.Errorf("verdict %s, production %+v; want the stored verdict, and no recovery time", r.Verdict, r.Production())
	}
}

// Release 5b187662 was the first to store these:
//
//	classes/        a run of priority, with a backlog of one class
//	queues/         a run of bulkhead
//	batches/        a run of tune-batch
//	quota/          a run of quota with workers.rate_limit
//	campaign/       the run that a plan made of examples/mail.yaml
//	campaign-plan/  the answer of a plan from that run
func TestRead_releasedClassesQueuesAndCalls(t *testing.T) {
	t.Parallel()
	for name, wanted := range map[string][]string{
		"classes":       {"reset 120 120", "newsletter 300 300"},
		"queues":        {"webhook 124 124", "orders 1 21 % 476", "webhooks 1 39 % 124"},
		"batches":       {"41.7 of 50 messages"},
		"quota":         {"Limit quota.", "50 calls/s"},
		"campaign-plan": {"workers.count=2", "workers.prefetch=7", "drain time of newsletter 2 min 42 s 5 min 27 s"},
	} {
		dir := t.TempDir() // the report of a plan writes a page
		must.Do(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "releases", "5b187662", name))))
		code, out, errs := runCommand(t, "", "report", dir, "--format", "text")

		words := strings.Join(strings.Fields(out), " ")
		for _, want := range wanted {
			if code != result.ExitPass || !strings.Contains(words, want) {
				t.Errorf("%s: exit %d, want %q in\n%s%s", name, code, want, out, errs)
			}
		}

		if code, out, errs := runCommand(t, "", "report", dir, "--format", "markdown"); code != result.ExitPass || !strings.Contains(out, "\n| ") {
			t.Errorf("%s: exit %d, want a Markdown table in\n%s%s", name, code, out, errs)
		}
	}
}

func TestPlan_fromReleasedRunWithClasses(t *testing.T) {
	t.Parallel()
	code, out, errs := runCommand(t, "", "plan", "--from", "testdata/releases/5b187662/campaign", "--rate", "5", "-o", t.TempDir(),
		"--set", "load.classes.0.priority=9", "--set", "load.classes.1.backlog=50000",
		"--slo", "classes.reset.oldest_age_seconds.unsettled.max<2s", "--slo", "classes.newsletter.backlog.drain_seconds<10m")
	if code != result.ExitPass || !strings.Contains(out, "2 workers are enough with priority for reset ") {
		t.Errorf("exit %d, want the two workers of campaign-plan/\n%s%s", code, out, errs)
	}
}
