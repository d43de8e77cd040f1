package drill

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/observe/commits"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/sys/owned"
	"spillway/internal/sys/wholefile"
	"spillway/internal/traffic"
	"spillway/internal/traffic/sample"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// This file checks the message template of a service. The sample is the real message from which the template was
// drafted. A template works if each of its messages takes effect, and a row has the message's id or key.
//
// The check sends the sample unchanged. A probe (sample.Probe) finds the sample's fields in the rows that the service
// then writes, and proposes candidate templates. Each candidate is tried in a short run. checkTemplate does this before
// steady-load, and explainFailure after it, if its messages did not work.

const (
	// candidateOrders is enough to show that a field must differ between messages.
	candidateOrders = 5
	// candidateDrain bounds the wait for a service that requeues the messages of a candidate for ever.
	candidateDrain = 10 * time.Second
	// inSequenceRate, in messages per second, lets a service with several threads finish a message of an order before the next.
	inSequenceRate = 5
)

// sampleSearch looks for a template whose messages take effect. It runs on the lane of steady-load,
// before any other drill.
type sampleSearch struct {
	series *Series
	lane   Runner
	steady *Trial
	kept   *sample.Kept // the templates with their samples

	unchanged *sampleRun // the run of the sample before steady-load, if it has written rows
}

// sampleRun is a short run with the sample or with a template.
type sampleRun struct {
	Result                   // the run, reported as a drill
	result    *result.Result // its measurements; nil if an error prevented them
	tally     *writes.Tally  // nil unless all commits were read
	templates []string       // paths
}

// newSampleSearch returns nil unless each template has a sample. An error means that a sample cannot be read, which
// does not stop the drills.
func (s *Series) newSampleSearch(t *task, suite *Suite, steady *Trial) (*sampleSearch, error) {
	if steady.Profile.SendsRequests() || len(suite.TemplatePaths) != len(steady.Profile.Message.Types()) {
		return nil, nil
	}
	kept, err := sample.Open(suite.TemplatePaths)
	if kept == nil {
		return nil, err
	}
	return &sampleSearch{series: s, lane: t.lane, steady: steady, kept: kept}, nil
}

// checkTemplate runs before steady-load. If it proves the template wrong, it returns the result to report in place of
// steady-load, as it does if the service does not start. Otherwise it returns nil. A late or missing effect is no proof.
// All of these must hold:
//   - The rows that the unchanged sample writes cast doubt on the template.
//   - A short run with the template fails.
//   - A candidate template works, or the messages violate a constraint because each needs an existing row.
func (s *sampleSearch) checkTemplate(ctx context.Context) *Result {
	p := *s.steady.Profile
	reliesOnCommits := p.Unchecked() && p.ReadsCommits()
	if !reliesOnCommits {
		return nil
	}
	p.Drain.Timeout = min(p.Drain.Timeout, candidateDrain)
	unchanged := s.sendSample(ctx, p)
	if hasNotStarted := unchanged.result == nil && unchanged.ExitCode == result.ExitEnvironment; hasNotStarted { // steady-load would wait for the same start
		unchanged.Name = s.steady.Drill.Name
		return &unchanged.Result
	}
	if !unchanged.hasRows() {
		return nil
	}
	s.unchanged = &unchanged
	if !sample.NewProbe(s.kept, &unchanged.tally.Run, nil).DoubtsTemplate() || ctx.Err() != nil {
		return nil
	}
	return s.tryOwnTemplate(ctx, &p)
}

// tryOwnTemplate makes a short run with the user's template, and tests the last two conditions of checkTemplate.
func (s *sampleSearch) tryOwnTemplate(ctx context.Context, p *profile.Profile) *Result {
	s.series.Logf("drill %s: trying the template", s.steady.Drill.Name)
	own := s.runBodies(ctx, "template", p, s.kept.Templates(), candidateOrders+1) // onlyFirstWorked needs more than candidateOrders
	if own.tally == nil {
		return nil
	}
	short := &Trial{Drill: s.steady.Drill, Profile: p, Result: own.result}
	probe := sample.NewProbe(s.kept, &s.unchanged.tally.Run, own.result.Commits().Tables)
	templateFailed := short.provesMessagesUseless() || s.collides(probe, &own)
	if !templateFailed {
		return nil
	}
	finding, found := s.tryCandidates(ctx, probe)
	if !found {
		needsExistingRows := probe.NeedsSeed() && own.violatedConstraints()
		if !needsExistingRows || ctx.Err() != nil {
			return nil
		}
		finding = probe.Unproven() // advice without a working template
	}
	o := notRun(s.steady.Drill.Name, "", result.ExitInvalid)
	o.setCause(finding, slices.Concat([]string{probe.Stored()}, describe.Findings(own.result, result.CodeLoggedError)))
	return &o
}

// collides reports whether all messages of a run went to the rows of the first message, as they do if a unique field
// is constant in the template. The run must have a tally.
func (s *sampleSearch) collides(probe *sample.Probe, run *sampleRun) bool {
	return probe.CollidesIn(&run.tally.Run, s.steady.Profile.Service.Writes.Effects, run.result.LogsManyErrors())
}

// noteMessageProblem records the cause if steady-load is inconclusive and its messages were useless. That stops the
// series.
func (o *Result) noteMessageProblem(steady *Trial) {
	cause, isUseless := steady.uselessMessages()
	if isUseless && o.Status == Inconclusive && !steady.wroteListedEffect() {
		o.messageProblem = cause.What
	}
}

func (o *Result) hasMessageProblem() bool { return o.messageProblem != "" }

func (o *Result) violatedConstraints() bool { return o.constraintViolations != "" }

// suspectsTemplate reports whether the messages of a run did not work, and the sample may show a template that does.
func (t *Trial) suspectsTemplate() bool {
	if !t.hasDelivered() {
		return false
	}
	_, isUseless := t.uselessMessages()
	messagesFailed := isUseless || t.onlyFirstWorked()
	return messagesFailed && t.mayProbe()
}

// uselessMessages returns the finding that the delivered messages took no effect, named no row or violated a constraint.
func (t *Trial) uselessMessages() (cause result.Finding, found bool) {
	if !t.hasDelivered() {
		return cause, false
	}
	if cause, found = t.Result.FirstMessages(); found { // found only if no message was seen to take effect
		return cause, true
	}
	return t.Result.Finding(result.CodeConstraintViolations)
}

// provesMessagesUseless reports whether the messages of a short run provably did not work. If the service has neither
// committed nor logged an error, their effects may just be late.
func (t *Trial) provesMessagesUseless() bool {
	_, isUseless := t.uselessMessages()
	hasResponded := t.Result.Commits().Count > 0 || len(describe.Findings(t.Result, result.CodeLoggedError)) > 0
	if !hasResponded {
		return false
	}
	return isUseless || t.onlyFirstWorked()
}

// hasDelivered reports whether nothing kept the messages of a run from the service.
func (t *Trial) hasDelivered() bool {
	res := t.Result
	if res == nil || res.Interrupted() || t.Profile.SendsRequests() {
		return false
	}
	return res.Messages.Returned == 0 && !res.HasFinding(result.CodeBrokerRefused)
}

// wroteListedEffect reports whether a service without service.done wrote to a table of service.writes.effects.
// Later drills can then prove a duplicate, even if no row names a message.
func (t *Trial) wroteListedEffect() bool {
	c := t.Result.Commits()
	rules := rows.Rules{Effects: t.Profile.Service.Writes.Effects}
	return c != nil && t.Profile.Unchecked() && slices.ContainsFunc(c.Tables, rules.HasEffectIn)
}

// onlyFirstWorked reports whether the service may have taken all later messages for duplicates: of more than
// candidateOrders orders, it applied no more messages than one order has, which is one of each type.
func (t *Trial) onlyFirstWorked() bool {
	m := &t.Result.Messages
	types := int64(len(t.Profile.Message.Types()))
	return 0 < m.Applied && m.Applied <= types && m.Confirmed > candidateOrders*types
}

// mayProbe reports whether the commits can show what is wrong with the template. If the profile has
// service.done, they can only if the service committed nothing.
func (t *Trial) mayProbe() bool {
	c := t.Result.Commits()
	if c == nil {
		return false
	}
	return t.Profile.Unchecked() || c.Count == 0
}

// explainFailure replaces the explanation of steady-load, if it finds a better one. It overrides a
// pass or a failure only if it has found a template that works.
func (s *sampleSearch) explainFailure(ctx context.Context, steady *Result) {
	unchanged := s.unchanged
	if unchanged == nil {
		unchanged = new(s.sendSample(ctx, *s.steady.Profile))
	}
	if unchanged.tally == nil || ctx.Err() != nil {
		steady.Notes = append(steady.Notes, "the run with the unchanged sample showed nothing: "+unchanged.Line())
		return
	}
	if !unchanged.hasRows() {
		// If steady-load has written nothing either, the template is not to blame.
		if steady.hasMessageProblem() && s.steady.Result.Commits().Count == 0 {
			steady.setCause(s.withoutEffect(unchanged), describe.Findings(unchanged.result, result.CodeLoggedError))
		}
		return
	}
	probe := sample.NewProbe(s.kept, &unchanged.tally.Run, s.steady.Result.Commits().Tables)
	notes := slices.Concat([]string{probe.Stored()}, describe.Findings(s.steady.Result, result.CodeLoggedError))
	if finding, found := s.tryCandidates(ctx, probe); found {
		steady.setCause(finding, notes)
		return
	}
	// No candidate works. The probe's advice still improves on "no effect", but not on a violated constraint.
	if steady.hasMessageProblem() && !steady.violatedConstraints() && ctx.Err() == nil {
		steady.setCause(probe.Unproven(), notes)
	}
}

// sendSample runs a profile with the unchanged sample as its only order.
func (s *sampleSearch) sendSample(ctx context.Context, p profile.Profile) sampleRun {
	s.series.Logf("drill %s: sending %s unchanged", s.steady.Drill.Name, s.kept.Files())
	p.Message.ID = "message_id" // the body has the sample's own id, so the run's id goes into this property
	p.Service.Done = profile.Done{}
	return s.runBodies(ctx, "sample", &p, s.kept.Unchanged(), 1)
}

func (r *sampleRun) hasRows() bool { return r.tally != nil && len(r.tally.Changes) > 0 }

// withoutEffect is the finding for a sample that has no effect either.
func (s *sampleSearch) withoutEffect(run *sampleRun) result.Finding {
	first, _ := run.result.FirstMessages()
	return result.Finding{
		What: fmt.Sprintf("%s has no effect either, sent unchanged to the queue %s", s.kept.Files(), profile.Printable(s.steady.Profile.Service.Queue)),
		Why:  first.Why,
		Fix: "see the service's log in " + profile.ShellPath(run.Folder) + "; the sample may need rows that setup.seed adds, or other message.headers or message.properties; " +
			"if the effects are outside PostgreSQL or come later, set service.done",
	}
}

// tryCandidates returns a finding that recommends the first candidate template that works.
func (s *sampleSearch) tryCandidates(ctx context.Context, probe *sample.Probe) (_ result.Finding, found bool) {
	for i, c := range probe.Candidates() {
		if ctx.Err() != nil {
			break
		}
		s.series.Logf("drill %s: trying template %d", s.steady.Drill.Name, i+1)
		p := *s.steady.Profile
		p.Drain.Timeout = min(p.Drain.Timeout, candidateDrain)
		if !c.KeepsID(p.Message.ID) { // the candidate's body no longer has the id, so the property carries it
			p.Message.ID = "message_id"
		}
		run := s.runBodies(ctx, fmt.Sprintf("template-%d", i+1), &p, c.Bodies, candidateOrders)
		if s.hasWorked(probe, &run) {
			return probe.Proven(&c, run.templates, s.steady.Profile.Message.ID), true
		}
	}
	return result.Finding{}, false
}

// hasWorked reports whether each message of a run was applied to rows of its own, in the tables that the sample wrote.
func (s *sampleSearch) hasWorked(probe *sample.Probe, run *sampleRun) bool {
	if run.tally == nil || run.violatedConstraints() || s.collides(probe, run) {
		return false
	}
	return run.result.Messages.Applied == run.result.Messages.Offered && probe.IsWrittenIn(run.result.Commits().Tables)
}

// runBodies offers some orders to one instance, each with one message of each body. It changes p.
func (s *sampleSearch) runBodies(ctx context.Context, name string, p *profile.Profile, bodies []string, orders int) (run sampleRun) {
	dir := filepath.Join(s.series.Dir, DirReferences, name)
	templates, err := writeTemplates(ctx, dir, bodies)
	if err != nil {
		return sampleRun{Result: NewResult(name, nil, err, 0)}
	}
	run.templates = templates
	p.Description = "A run that looks for a template whose messages take effect."
	p.Message.Body = traffic.PrivateName(templates[0])
	p.Message.Versions = slices.Clone(p.Message.Versions)
	for i := range p.Message.Versions {
		p.Message.Versions[i].Body = traffic.PrivateName(templates[i])
	}
	if len(p.Message.Versions) > 0 {
		p.Load.Aggregates.Open = 1 // send all messages of an order before the next order starts
	}
	n := orders * len(bodies)
	if len(bodies) > 1 {
		p.Load.Rate = min(p.Load.Rate, inSequenceRate)
	}
	p.Load.Duration = loadDurationFor(n, p.Load.Rate)
	p.Load.Publishers = 1 // so that the messages of an order arrive in sequence
	p.Service.Count = 1
	trial := &Trial{Drill: s.steady.Drill, Profile: p}
	pairing := &commits.Pairing{Order: writes.FirstMessages(int64(n)), Inspect: func(t *writes.Tally) { run.tally = t }}
	run.Result = s.series.runOn(ctx, s.lane, Job{Name: name, Profile: p, Trial: trial, Pairing: pairing, IsReference: true, Templates: templates}, dir)
	run.result = trial.Result // the runner has set it
	if run.result == nil || run.result.Commits() == nil {
		run.tally = nil
	}
	return run
}

// writeTemplates writes the bodies of the run in dir, and returns their paths. A sample may hold private data, so only the
// owner can read the files, and uploads leave them out.
func writeTemplates(ctx context.Context, dir string, bodies []string) (paths []string, err error) {
	var files []owned.File
	for i, body := range bodies {
		name := traffic.PrivateName(dir + ".json")
		if len(bodies) > 1 {
			name = traffic.PrivateName(fmt.Sprintf("%s-%d.json", dir, i+1))
		}
		paths = append(paths, filepath.Join(filepath.Dir(dir), name))
		files = append(files, owned.File{Name: name, Data: []byte(body), Mode: wholefile.Private})
	}
	return paths, owned.In(ctx, filepath.Dir(dir)).Write(files...)
}

// setCause makes a drill inconclusive because of its messages.
func (o *Result) setCause(f result.Finding, notes []string) {
	o.Status = Inconclusive
	o.ExitCode = result.ExitInvalid
	o.messageProblem = f.What
	o.Summary = result.Joined(": ", f.What, f.Why)
	o.Reasons = []string{o.Summary}
	o.Remedies = []string{f.Fix}
	o.Notes = notes
	o.Problems = nil
	// The cause replaces the general warning that no row has a known id.
	o.Warnings = slices.DeleteFunc(o.Warnings, func(w result.Finding) bool { return w.Code == result.CodeNoKnownID })
	o.Details = ""
	o.Reproduce = "" // it would use the old template
}
