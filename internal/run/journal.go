package run

import (
	"strings"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/recorder"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/validate"
)

// maxNamedIDs is the maximum number of message ids in a finding.
const maxNamedIDs = 3

// problemsByCode maps the finding code of a violated guarantee to the journal's name for the
// problem.
var problemsByCode = map[string]string{
	result.CodeLost: journal.Lost, result.CodeDuplicateEffects: journal.Duplicated, result.CodeMissingEffects: journal.WithoutEffect,
	result.CodeOrderWithoutEvent: journal.OrderWithoutEvent, result.CodeEventWithoutOrder: journal.EventWithoutOrder,
	result.CodeAcceptedWithoutOrder: journal.AcceptedWithoutOrder, result.CodeChangedEventID: journal.ChangedEventID,
}

// journalPart records the timelines of messages, and saves the timelines of messages with a
// problem. It must report after the fault injector, because it reads the faults from the result.
type journalPart struct {
	lifecycle.None
	*recorder.Recorder

	output *outputDir // a pointer, because the directory changes if an interrupted run replaces an earlier result
}

// addJournal adds the part that records the timeline of each message.
func (r *run) addJournal() error {
	if !r.Unobserved {
		r.recorder = recorder.New(recorder.Config{
			Run: r.RunID, Clock: r.clock, Start: lifecycle.LeadTime, TempDir: r.opts.Dir, UserService: r.Profile.Service.Configured(), Redact: r.secrets.Redact,
			FromCommits: r.Profile.Unchecked() && r.Profile.ReadsCommits(), Key: journal.KeyTemplate(r.Profile.Service.Done.Key),
			Requests: r.Profile.SendsRequests(), EndsAtQueue: r.Profile.EndsAtQueue(),
			Unchecked: func() bool { return r.Profile.Unchecked() && r.observed().Lacks(result.SeeEffects) },
		})
		r.parts = append(r.parts, &journalPart{output: &r.outputDir, Recorder: r.recorder})
	}
	return nil
}

// Close closes the recorder.
func (j *journalPart) Close() { j.Recorder.Close() }

// Report saves the timelines, and adds the first affected message ids to the findings. A failure to
// write the files does not change the verdict.
func (j *journalPart) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	defer j.Close()

	summary, messages := j.Extract(recorder.Audit{Exceptions: facts.Exceptions, Messages: &res.Messages, Faults: res.Faults, OfferedUntil: facts.OfferedUntil})
	if summary == nil {
		return
	}

	details := "; run `" + journal.Command(res.Dir) + "`"
	if err := journal.Write(j.output.dir, summary, messages); err != nil {
		f.Warn(result.CodeTimelinesUnsaved, "the timelines of the affected messages were not saved: %v", err)
		details = ""
	}

	for _, p := range summary.Problems {
		for code, problem := range problemsByCode {
			if problem == p.Name && len(p.FirstIDs) > 0 {
				f.AddDetail(code, "first ids "+strings.Join(p.FirstIDs[:min(maxNamedIDs, len(p.FirstIDs))], ", ")+details)
			}
		}
	}
}
