package drillrun

import (
	"context"
	"path/filepath"

	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/run"
	"spillway/internal/secret"
)

// serviceTrial judges the run of a service drill before its result is saved.
type serviceTrial struct {
	*drill.Trial
	serverFlags string // see ServerAccess.Flags
	judgement   drill.Judgement
}

// applyTo adds the settings and the callback of the trial to a run.
func (t *serviceTrial) applyTo(o *run.Options) {
	t.Result = nil // discard the result of an earlier attempt
	o.Drill = true
	o.UntilHealed = t.Drill.UntilHealed || t.CatchUp
	o.CatchUp = t.CatchUp
	o.Judged = func(_ context.Context, res *result.Result, _ run.Leftovers) {
		t.Result = res
		t.judgement = t.Judge()
		t.judgement.AlignResult(res)
	}
}

// completeOutcome completes the outcome of the run.
func (t *serviceTrial) completeOutcome(o *drill.Result, secrets *secret.Set) {
	if t.Result != nil {
		t.judgement.Apply(o)
	}
	if t.Result != nil && (o.Status == drill.Fail || o.Status == drill.Inconclusive) {
		o.Details = explainCommand(t.Result)
		saved := profile.ShellWord(filepath.Join(o.Folder, result.FileProfile))
		o.Reproduce = "spillway run " + saved + t.serverFlags
		if t.needsReferenceRun() { // a single run has none
			o.Reproduce = "spillway drill " + saved + " --only " + t.Drill.Name + t.serverFlags
		}
	}
	o.Redact(secrets.Redact)
}

func (t *serviceTrial) needsReferenceRun() bool {
	comparesCommits := t.Profile.ComparesWrites() && t.Result.Commits() != nil
	return t.Profile.SendsRequests() || t.Profile.ComparesEffects() || comparesCommits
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
