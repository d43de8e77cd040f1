package cli

import (
	"context"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"spillway/internal/experiment"
	"spillway/internal/experiment/drill"
	"spillway/internal/input/secret"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/journal"
)

// serviceTrial follows the run of a service drill, and judges it before its result is saved.
type serviceTrial struct {
	*drill.Trial
	servers *serverFlags
}

// maxIdleGap is how long a service may go without applying a message and still count as working.
const maxIdleGap = 5 * time.Second

// attach adds the callbacks of the trial to a run.
func (t *serviceTrial) attach(o *experiment.Options) {
	t.Result = nil // discard the result of an earlier attempt
	var lastAppliedAt, elapsed atomic.Int64
	show := o.Progress
	o.Progress = func(p experiment.Progress) {
		elapsed.Store(int64(p.Elapsed))
		if p.Counts.Applied > p.PreviousCounts.Applied {
			lastAppliedAt.Store(int64(p.Elapsed))
		}
		show(p)
	}
	o.Judged = func(_ context.Context, res *result.Result, _ experiment.Leftovers) {
		t.Result, t.StillApplying = res, time.Duration(elapsed.Load()-lastAppliedAt.Load()) < maxIdleGap
		t.Judge().AlignResult(res)
	}
}

// finish completes the outcome of the run. Its texts go into files, so they are redacted here.
func (t *serviceTrial) finish(o *drill.Outcome, secrets *secret.Set) {
	if t.Result != nil {
		t.Judge().Apply(o) // judged a second time, because the result's findings have been redacted since the first
	}
	if t.Result != nil && (o.Status == drill.Fail || o.Status == drill.Inconclusive) {
		o.Details = explainCommand(t.Result)
		o.Reproduce = secrets.Redact("spillway run " + profile.ShellWord(filepath.Join(o.Folder, result.FileProfile)) + t.servers.explicitFlags())
	}
	for _, texts := range [][]string{o.Reasons, o.Notes} {
		for i := range texts {
			texts[i] = secrets.Redact(texts[i])
		}
	}
}

// explainCommand returns the command that shows a message with the run's worst problem; "" if no
// message has one.
func explainCommand(res *result.Result) string {
	summary, err := journal.ReadSummary(res)
	if err != nil || len(summary.Problems) == 0 || len(summary.Problems[0].FirstIDs) == 0 {
		return ""
	}
	return journal.Command(res.Dir) + " " + profile.ShellWord(summary.Problems[0].FirstIDs[0])
}

// explicitFlags returns the server flags of the command line, each after a space.
func (f *serverFlags) explicitFlags() string {
	var b strings.Builder
	for _, flag := range []struct {
		name   string
		values []string
	}{
		{"uri", f.uris}, {"management", f.management}, {"postgres", []string{f.postgres}}, {"username", []string{f.username}},
		{"password-file", []string{f.passwordFile}}, {"tls-ca", []string{f.tls.CAFile}}, {"tls-cert", []string{f.tls.CertFile}},
		{"tls-key", []string{f.tls.KeyFile}}, {"tls-server-name", []string{f.tls.ServerName}}, {"allow-host", f.allowHosts},
		{"credentials", []string{f.credentialsFile}}, {"source", []string{f.source}}, {"root", []string{f.root}},
	} {
		for _, value := range flag.values {
			if f.onCommandLine(flag.name) {
				b.WriteString(" --" + flag.name + " " + profile.ShellWord(value))
			}
		}
	}
	if f.onCommandLine("prefer-env-login") && f.preferEnvLogin {
		b.WriteString(" --prefer-env-login")
	}
	return b.String()
}
