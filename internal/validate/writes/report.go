package writes

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
)

// Report adds the judgement to res, and its findings to f. res.Service.Commits must not be nil.
func (j *Judgement) Report(a *account.Account, res *result.Result, f *validate.Findings) {
	c := res.Service.Commits
	c.Compared = j.Compared
	c.NotCompared = j.gap.why
	if j.KnowsEffects {
		res.Messages.WithoutEffect = &a.WithoutEffect
	}
	if e := &j.evidence; e.IsSteady && e.Tally != nil && !e.Profile.Service.Writes.Configured() {
		c.Draft = e.Tally.draftWrites()
	}
	if j.equal != nil {
		c.Equal = &result.EqualRows{Omitted: append([]string{}, j.equal.Omitted...), TimeToleranceSeconds: math.Ceil(j.equal.Tolerance.Seconds())}
		c.Equal.Counters = j.evidence.Tally.anonymousCounters()
	}
	// A gap that hides a listed effect gets a finding, which makes the drill inconclusive. Any other is only noted.
	if j.gap.fix != "" && j.gap.hidesEffect {
		f.WarnOf(result.CodeEffectNotCompared, result.Finding{What: j.gap.why, Fix: j.gap.fix})
	} else if j.gap.fix != "" {
		c.NotCompared += "; " + j.gap.fix
	}
	if len(j.doubts) > 0 {
		c.NotCompared = doubtText(j.doubts)
		fix, orFix := j.fixesForDoubts()
		f.WarnOf(result.CodeWritesDiffer, result.Finding{What: c.NotCompared, Fix: fix, OrFix: orFix})
	}
	if j.evidence.Asynchronous {
		f.Warn(result.CodeAsynchronousCommit, "the service commits with synchronous_commit off, so a crash of PostgreSQL loses the last messages that it has acked").
			WithFix("turn it on for the transactions that precede an ack")
	}
	if j.referenceFailed {
		f.Invalid(result.CodeReferenceFailed, "the writes could not be compared, since %s", j.gap.why)
	}
	if len(j.silent) > 0 {
		j.reportSilent(a, f)
	}
}

func (j *Judgement) reportSilent(a *account.Account, f *validate.Findings) {
	excuse := "the service may mean to ignore them"
	fix := "allow a number without an effect in expect.without_effect"
	switch {
	case a.Drops.Unknown:
		excuse = a.Drops.Setting + " may have dropped them"
		fix = "run without that limit to tell"
	case len(j.evidence.Rules.Effects) == 0:
		fix = "list its effects in service.writes.effects, and allow a number without any in expect.without_effect"
	}
	f.Warn(result.CodeEffectsNotChecked, "%s left the queues without a commit that names them, starting with message %d, and %s",
		result.Plural(len(j.silent), "message"), j.silent[0], excuse).WithFix("%s", fix)
}

// Diff shows the first rows that differ from those of the reference run. It has their values, which must not
// reach a file.
func (j *Judgement) Diff() (lines []string) {
	const maxLines = 4
	differences := j.proofs
	if len(differences) == 0 {
		differences = j.doubts
	}
	for i := range differences {
		each := max(1, maxLines/len(differences))
		lines = append(lines, differences[i].Lines[:min(each, len(differences[i].Lines))]...)
	}
	return lines[:min(maxLines, len(lines))]
}

// Diagnoses describes the repeated and the missing effects.
func (j *Judgement) Diagnoses(a *account.Account) (all []result.Finding) {
	if i := slices.IndexFunc(j.proofs, func(d rows.Difference) bool { return d.HasRepeats() }); i >= 0 {
		d := &j.proofs[i]
		all = append(all, result.Finding{
			Severity: result.ErrorIf(a.DuplicateEffects > j.evidence.Profile.Expect.DuplicateEffects), Code: result.CodeNotIdempotent,
			What: j.blamedText(d.Repeated) + " took effect more than once", Why: describeDifference(d, d.Repeated),
			Fix: "record the message id under a unique key in the transaction of the effect, and skip the effect if it is there",
		})
	}
	// Among the missing effects, prefer one whose cause and messages are known.
	i := slices.IndexFunc(j.proofs, func(d rows.Difference) bool { return d.Cause != 0 && len(d.Missing) > 0 })
	if i < 0 {
		i = slices.IndexFunc(j.proofs, func(d rows.Difference) bool { return d.HasMissing() })
	}
	if i >= 0 {
		d := &j.proofs[i]
		missing := result.Finding{
			Severity: result.ErrorIf(a.MissingEffects > j.evidence.Profile.Expect.MissingEffects), Code: result.CodeClaimedWithoutEffect,
			What: j.blamedText(d.Missing) + " did not take effect", Why: describeDifference(d, d.Missing),
			Fix: j.job.FixFor(d.Missing, j.fixOfMissing(d)),
		}
		// A column that falls short without any fault, or although it was written as often as in
		// the reference run, points to lost updates rather than to a missing commit.
		writtenAsOften := d.Writes == d.ReferenceWrites && !d.HasRepeats()
		suggestsLostUpdate := j.evidence.IsSteady || writtenAsOften
		if d.Column != "" && suggestsLostUpdate {
			missing.Fix = "if handlers read and then write that row, they lose updates: change it in one statement, lock it, or retry on a conflict"
		}
		all = append(all, j.withCause(missing, d))
	}
	return all
}

// namesOnlyAggregates reports whether the rows of some message type name only the aggregate, and not the message. Those
// writes are credited to an earlier message of the aggregate.
func (t *Tally) namesOnlyAggregates() bool { return len(t.UnnamedTypes) > 0 }

// blamedText counts the messages of a difference. That is a lower bound if one is credited with the writes of others.
func (j *Judgement) blamedText(messages []int64) string {
	if len(messages) > 0 && j.evidence.Tally.namesOnlyAggregates() {
		return "at least " + messageCountText(messages)
	}
	return messageCountText(messages)
}

// fixOfMissing returns the fix for a missing write. It advises one transaction only to a service that may use several.
func (j *Judgement) fixOfMissing(d *rows.Difference) string {
	t := j.evidence.Tally
	hasSeveralCommits := func(s *Span) bool { return s.Last.After(s.First) }
	messagesUnknown := len(d.Missing) == 0
	switch {
	case t.namesOnlyAggregates(): // the commits of one message cannot be counted
		return "in the handler of each type of message, ack only after the commit, and retry after an error"
	case messagesUnknown, slices.ContainsFunc(slices.Collect(maps.Values(t.Named)), hasSeveralCommits):
		return "commit id and effect in one transaction, and ack only after it"
	default:
		return "the transaction was committed without that write: after an error, roll back all of it, including the id"
	}
}

// withCause rewrites the diagnosis of a missing effect, if further runs have shown its cause.
func (j *Judgement) withCause(missing result.Finding, d *rows.Difference) result.Finding {
	switch d.Cause {
	case rows.LostUpdate:
		missing.What = "concurrent handlers lose updates of " + d.Name()
		missing.Why = fmt.Sprintf("at least %s overwrote the change of another, starting with message %d", messageCountText(d.Missing), slices.Min(d.Missing))
		missing.Fix = "change the row in one statement, read it with FOR UPDATE, or retry on a version conflict"
	case rows.SkippedLate:
		missing.What = messageCountText(d.Missing) + " came after a newer event of the same order, and did not take effect"
		missing.Fix = "find duplicates by message id instead of the highest version, or retry an event that comes too early"
		if j.evidence.Profile.Service.LateEvents != profile.LateEventsApply {
			missing.OrFix = result.FixSkipLate
		}
	case rows.AppliedLate:
		missing.What = "events that came out of sequence left another state than in the published order"
		missing.Fix = "let no event overwrite a newer version, and retry one that comes too early"
	}
	return missing
}

func messageCountText(messages []int64) string {
	if len(messages) == 0 {
		return "some messages"
	}
	return result.Plural(len(slices.Compact(slices.Sorted(slices.Values(messages)))), "message")
}

// describeDifference names a difference and its first message, without the values of rows.
func describeDifference(d *rows.Difference, messages []int64) string {
	run := "a reference run"
	if d.Cause.IsLate() {
		run = "a run in published order"
	}
	var text string
	switch more := d.Writes - d.ReferenceWrites; {
	case d.Column != "":
		text = d.Name() + " differs from " + run
	case more > 0:
		text = fmt.Sprintf("%s has %s more than in %s", d.Table, result.Plural(int(more), "row"), run)
	case more < 0:
		text = fmt.Sprintf("%s has %s fewer than in %s", d.Table, result.Plural(int(-more), "row"), run)
	default:
		text = d.Table + " has other rows than in " + run
	}
	if len(messages) > 0 {
		text += ", starting with message " + strconv.FormatInt(slices.Min(messages), 10)
	}
	return text
}

// doubtText describes the first difference that is no proof, preferring one that the user can resolve.
func doubtText(doubts []rows.Difference) string {
	isOnlyUnlisted := func(d rows.Difference) bool { return d.Doubt == "" } // as a listed effect, it would be a proof
	d := &doubts[max(0, slices.IndexFunc(doubts, isOnlyUnlisted))]
	text := describeDifference(d, slices.Concat(d.Repeated, d.Missing))
	if d.Doubt != "" {
		return text + ", but " + d.Doubt
	}
	return text + ", and service.writes does not say whether that is an effect"
}

const (
	countEffects = "count it with service.done.sql and service.done.effects"
	lookForRaces = "look for handlers that read and then write the same row"
)

// fixesForDoubts returns two alternative fixes that would resolve the doubts. Neither advises
// ignoring a listed effect, and the first never advises ignoring a counter, which may have lost updates.
func (j *Judgement) fixesForDoubts() (fix, orFix string) {
	// unlisted names the differences that service.writes.effects does not list. provable names
	// those among them that would prove a defect if it did.
	var provable, unlisted []string
	hasUnlistedCounter := false
	for i := range j.doubts {
		d := &j.doubts[i]
		if !d.IsEffect {
			unlisted = append(unlisted, d.Name())
			hasUnlistedCounter = hasUnlistedCounter || d.IsCounter
		}
		if !d.IsEffect && d.Doubt == "" {
			provable = append(provable, d.Name())
		}
	}
	rules := j.evidence.Rules
	ignore := "if it is bookkeeping, put under service: " + writesLine(rules.Effects, slices.Concat(rules.Ignore, unlisted))
	switch {
	case len(provable) > 0:
		return "if it is a business effect, put under service: " + writesLine(slices.Concat(rules.Effects, provable), rules.Ignore), ignore
	case hasUnlistedCounter:
		return "if it is a business effect, " + lookForRaces + ", and " + countEffects, ignore
	case len(unlisted) > 0:
		return ignore, "if it is a business effect, " + countEffects
	case j.doubts[0].Stability == rows.Varies: // from here on, all doubts are about listed effects
		return "if its values are not random, " + lookForRaces, "if they are, " + countEffects
	case j.doubts[0].Doubt == doubtConcurrent:
		return "to decide it, lock the row before the handler decides, or drill the service with one handler", "otherwise, " + countEffects
	case j.doubts[0].Doubt == result.DoubtSkipped:
		return result.FixApplyLate, result.FixSkipLate
	case j.doubts[0].Doubt == doubtReordered:
		return result.FixApplyLate, "if it may differ, take " + j.doubts[0].Name() + " out of service.writes.effects"
	default:
		return countEffects, "if the service had not finished, raise drain.timeout and repeat the drill"
	}
}

// plainName matches the names that YAML takes for text without quotes.
var plainName = regexp.MustCompile(`^[A-Za-z_][\w.]*$`)

// writesLine returns service.writes as a line of YAML.
func writesLine(effects, ignore []string) string {
	var parts []string
	addList := func(key string, names []string) {
		var items []string
		for _, name := range names {
			if !plainName.MatchString(name) || strings.EqualFold(name, "null") {
				// Semicolons are escaped because a stored finding is split at "; " when it is read.
				name = strings.ReplaceAll(strconv.Quote(name), ";", `\x3b`)
			}
			if !slices.Contains(items, name) {
				items = append(items, name)
			}
		}
		if len(items) > 0 {
			parts = append(parts, key+": ["+strings.Join(items, ", ")+"]")
		}
	}
	addList("effects", effects)
	addList("ignore", ignore)
	return "writes: {" + strings.Join(parts, ", ") + "}"
}
