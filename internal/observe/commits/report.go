package commits

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
	"spillway/internal/validate/writes"
)

// Report implements part.Part. res.Service must be set.
func (o *Observer) Report(outcome *lifecycle.Outcome, res *result.Result, f *validate.Findings) {
	if err := o.gap.Load(); err != nil {
		report := f.Info
		if o.cfg.Profile.ComparesWrites() {
			report = f.Warn
		}
		report(result.CodeCommitsUnread, "not all commits of the service were read, so none counts as evidence: %s", (*err).Error())
		return
	}
	c := &result.Commits{Count: o.log.Commits(), Tables: append([]string{}, o.log.Tables()...), Compared: o.compared.Load(), NotCompared: o.notCompared}
	if res.Service.Commits = c; o.knowsEffects {
		res.Messages.WithoutEffect = &outcome.Account.WithoutEffect
	}
	if doubts := slices.DeleteFunc(slices.Clone(o.differences), func(d writes.Difference) bool { return !isDoubt(d) }); len(doubts) > 0 {
		c.NotCompared = doubtText(doubts)
		fix, orFix := o.answers(doubts)
		f.WarnOf(result.CodeWritesDiffer, result.Finding{What: c.NotCompared, Fix: fix, OrFix: orFix})
	}
	if o.twinFailed {
		f.Invalid(result.CodeReferenceFailed, "the writes could not be compared, since %s", o.notCompared)
	}
	if len(o.silent) > 0 {
		f.Warn(result.CodeEffectsNotChecked, "%s left the queues without a commit that names them, starting with message %d, and the service may mean to ignore them", result.Plural(len(o.silent), "message"), o.silent[0]).
			WithFix("list its effects in service.writes.effects, and allow a number without any in expect.without_effect")
	}
}

// Diagnoses describes the repeated and the missing effects. The observer may be nil.
func (o *Observer) Diagnoses(a *lifecycle.Outcome) (all []result.Finding) {
	if o == nil {
		return nil
	}
	expect := &o.cfg.Profile.Expect
	for _, kind := range []struct {
		outcome            writes.Outcome
		code, what, remedy string
		failing            bool
	}{
		{writes.Duplicate, result.CodeNotIdempotent, "took effect more than once", "record the message id under a unique key in the transaction of the effect, and skip the effect if it is there",
			a.Account.DuplicateEffects > expect.DuplicateEffects},
		{writes.Missing, result.CodeClaimedWithoutEffect, "did not take effect", "commit id and effect in one transaction, and ack only after it",
			a.Account.MissingEffects > expect.MissingEffects},
	} {
		if i := slices.IndexFunc(o.differences, func(d writes.Difference) bool { return d.Outcome == kind.outcome }); i >= 0 {
			d, subject := &o.differences[i], "some messages"
			if d.Seqs != nil {
				subject = result.Plural(len(d.Seqs), "message")
			}
			all = append(all, result.Finding{Severity: result.ErrorIf(kind.failing), Code: kind.code, What: subject + " " + kind.what, Why: describe(d), Fix: kind.remedy})
		}
	}
	return all
}

// describe shows a difference by its numbers of writes. Its amounts would reveal the values of rows.
func describe(d *writes.Difference) string {
	subject, action := "the service", d.Kind.Action()
	if d.Seqs != nil {
		subject = "message " + strconv.FormatInt(d.Seqs[0], 10)
	}
	switch {
	case d.Writes == d.CalmWrites:
		return fmt.Sprintf("%s %s as often as in a calm run, with another result", subject, action)
	case d.Writes > d.CalmWrites != d.More:
		return fmt.Sprintf("%s %s by %s than in a calm run", subject, action, map[bool]string{true: "more", false: "less"}[d.More])
	default:
		return fmt.Sprintf("%s %s %s, and %s in a calm run", subject, action, times(d.Writes), times(d.CalmWrites))
	}
}

func times(n int64) string {
	if n == 1 {
		return "once"
	}
	return result.NumberText(float64(n)) + " times"
}

// doubtText describes the first difference that is no proof, preferring one that the user can settle.
func doubtText(doubts []writes.Difference) string {
	d := slices.MinFunc(doubts, func(a, b writes.Difference) int { return cmp.Compare(a.Outcome, b.Outcome) })
	if d.Outcome == writes.Unstable {
		return describe(&d) + ", but that also varies without a fault"
	}
	return describe(&d) + ", and service.writes does not say whether that is an effect"
}

// answers returns the two ways to settle the doubts.
func (o *Observer) answers(doubts []writes.Difference) (fix, orFix string) {
	var unlisted, all []string
	for _, d := range doubts {
		if all = append(all, d.Kind.Name()); d.Outcome == writes.Unlisted {
			unlisted = append(unlisted, d.Kind.Name())
		}
	}
	effects := slices.DeleteFunc(slices.Clone(o.rules.Effects), func(name string) bool { return slices.Contains(all, name) })
	ignore := "if it is bookkeeping, put under service: " + writesLine(effects, slices.Concat(o.rules.Ignore, all))
	if len(unlisted) == 0 {
		return ignore, "if it is a business effect, count it with service.done.sql and service.done.effects"
	}
	return "if it is a business effect, put under service: " + writesLine(slices.Concat(o.rules.Effects, unlisted), o.rules.Ignore), ignore
}

// plainName matches the names that YAML takes for text without quotes.
var plainName = regexp.MustCompile(`^[A-Za-z_][\w.]*$`)

// writesLine returns service.writes as a line of YAML.
func writesLine(effects, ignore []string) string {
	var parts []string
	for i, names := range [][]string{effects, ignore} {
		var items []string
		for _, name := range names {
			if !plainName.MatchString(name) || strings.EqualFold(name, "null") {
				name = strings.ReplaceAll(strconv.Quote(name), ";", `\x3b`)
			}
			if !slices.Contains(items, name) {
				items = append(items, name)
			}
		}
		if len(items) > 0 {
			parts = append(parts, []string{"effects", "ignore"}[i]+": ["+strings.Join(items, ", ")+"]")
		}
	}
	return "writes: {" + strings.Join(parts, ", ") + "}"
}
