//go:build all

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// verifiedPlan runs a plan with --verify, and checks its exit code and output. If its run has missed on a busy
// machine, the plan must be undecided instead.
func verifiedPlan(t *testing.T, c call, out string, code int, says string) (answer plan.Plan) {
	t.Helper()
	end := spillway(t, c)
	text, err := os.ReadFile(filepath.Join(out, "answer.json"))
	if err != nil || json.Unmarshal(text, &answer) != nil || answer.Verification == nil {
		t.Fatalf("exit %d without a verification:\n%s", end.code, end.output())
	}
	r := must.Get(upgrade.ReadResult(filepath.Join(out, answer.Verification.Directory)))(t)
	if !answer.Verification.Met && describe.Noise(r) != "" {
		code, says = result.ExitInvalid, "UNDECIDED"
	}
	if end.code != code || !strings.Contains(end.stdout, says) {
		t.Fatalf("exit %d, want %d and %q in\n%s", end.code, code, says, end.output())
	}
	return answer
}

func TestPlan_verify(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	from := runProfile(t, s.call(fourHandlers("load.rate=50", "load.warmup=0s", "load.duration=3s", "topology.tiers=[1s]", "topology.jitter=false", "expect.busy_machine=true")...), 0).dir
	// The model ignores the call to another service, so that only the run shows how long it takes.
	slowCall := set("effect.kind=http", "effect.service.time=2s", "workers.count=2", "workers.concurrency=50")
	for name, row := range map[string]struct {
		args []string
		code int
		says string
	}{
		"a backlog drains": {[]string{"--backlog", "180000"}, 0, "verified by a run of a backlog of "},
		"the run misses":   {append([]string{"--rate", "40", "--slo", "latency_seconds.sojourn.p50<2s"}, slowCall...), 3, "p50<2s is missed: measured "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := t.TempDir()
			c := s.call(slices.Concat([]string{"plan", "--from", from, "--verify", "--verify-for", "3s", "--verbose", "-o", out}, row.args)...)
			c.env = append(c.env, "TMPDIR="+t.TempDir()) // for a machine lock of its own
			answer := verifiedPlan(t, c, out, row.code, row.says)
			if v := answer.Verification; v == nil || v.Rows[0].Predicted == nil || v.Rows[0].Measured == nil || answer.Met != v.Met {
				t.Errorf("answer.json has met %v and the verification %+v", answer.Met, v)
			}
		})
	}
}

func TestPlan_publishesNoFasterThanMaxRate(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "backlog.yaml")
	must.Do(t, os.WriteFile(file, []byte(`load: {rate: 0, backlog: 200, duration: 1m}
workers: {count: 1, concurrency: 4, service: {mean: 20ms}}
expect: {busy_machine: true}
`), 0o600))
	out := t.TempDir()
	c := sharedServers(t).call("plan", file, "--rate", "20", "--max-rate", "50", "-o", out)
	c.env = append(c.env, "TMPDIR="+t.TempDir()) // for a machine lock of its own
	end := spillway(t, c)

	var r result.Result
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile(filepath.Join(out, "run-01", result.FileResult)))(t), &r))
	if b := r.Backlog; end.code != 0 || b.Messages != 200 || b.FillSeconds < 3.9 || !b.RateLimited {
		t.Errorf("200 messages take 4 s, but the backlog is %+v\n%s", b, end.output())
	}
}

func TestPlan_verifiesEachClass(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	out := t.TempDir()
	file := filepath.Join(t.TempDir(), "mail.yaml")
	must.Do(t, os.WriteFile(file, []byte(`name: mail
load: {rate: 60, duration: 3s, classes: [{name: reset}, {name: newsletter, share: 0, backlog: 100, service: {mean: 50ms}}]}
workers: {count: 1, concurrency: 4}
topology: {queues: [{name: urgent, classes: [reset]}, {name: bulk, count: 2}]}
expect: {busy_machine: true}
`), 0o600))
	c := s.call(slices.Concat([]string{"plan", file, "--rate", "40", "--verify", "--verify-for", "3s", "-o", out,
		"--slo", "classes.newsletter.backlog.drain_seconds<1h", "--slo", "classes.reset.messages.parked==0"},
		set("load.classes.1.backlog=1600"))...)
	c.env = append(c.env, "TMPDIR="+t.TempDir()) // for a machine lock of its own
	answer := verifiedPlan(t, c, out, 0, "drain time of newsletter")
	for _, path := range []string{"classes.reset.latency_seconds.sojourn.p99", "classes.newsletter.backlog.drain_seconds"} {
		if !slices.ContainsFunc(answer.Verification.Rows, func(c plan.Comparison) bool { return c.Path == path && c.Predicted != nil && c.Measured != nil }) {
			t.Errorf("%s was not compared: %+v", path, answer.Verification.Rows)
		}
	}
}
