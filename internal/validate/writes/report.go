package writes

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Report adds the judgement to a result that has its service's commits.
func (j *Judgement) Report(a *account.Account, res *result.Result, f *validate.Findings) {
	c := res.Service.Commits
	c.Compared, c.NotCompared = j.Compared, j.notCompared
	if j.KnowsEffects {
		res.Messages.WithoutEffect = &a.WithoutEffect
	}
	if doubts := slices.DeleteFunc(slices.Clone(j.differences), func(d Difference) bool { return !isDoubt(d) }); len(doubts) > 0 {
		c.NotCompared = doubtText(doubts)
		fix, orFix := j.answers(doubts)
		f.WarnOf(result.CodeWritesDiffer, result.Finding{What: c.NotCompared, Fix: fix, OrFix: orFix})
	}
	if j.referenceFailed {
		f.Invalid(result.CodeReferenceFailed, "the writes could not be compared, since %s", j.notCompared)
	}
	if len(j.silent) > 0 {
		f.Warn(result.CodeEffectsNotChecked, "%s left the queues without a commit that names them, starting with message %d, and the service may mean to ignore them", result.Plural(len(j.silent), "message"), j.silent[0]).
			WithFix("list its effects in service.writes.effects, and allow a number without any in expect.without_effect")
	}
}

// Diagnoses describes the repeated and the missing effects.
func (j *Judgement) Diagnoses(a *account.Account) (all []result.Finding) {
	if len(j.differences) == 0 {
		return nil
	}
	expect := &j.evidence.Profile.Expect
	for _, kind := range []struct {
		meaning            Meaning
		code, what, remedy string
		failing            bool
	}{
		{Duplicate, result.CodeNotIdempotent, "took effect more than once", "record the message id under a unique key in the transaction of the effect, and skip the effect if it is there",
			a.DuplicateEffects > expect.DuplicateEffects},
		{Missing, result.CodeClaimedWithoutEffect, "did not take effect", "commit id and effect in one transaction, and ack only after it",
			a.MissingEffects > expect.MissingEffects},
	} {
		if i := slices.IndexFunc(j.differences, func(d Difference) bool { return d.Meaning == kind.meaning }); i >= 0 {
			d, subject := &j.differences[i], "some messages"
			if d.Seqs != nil {
				subject = result.Plural(len(d.Seqs), "message")
			}
			all = append(all, result.Finding{Severity: result.ErrorIf(kind.failing), Code: kind.code, What: subject + " " + kind.what, Why: describe(d), Fix: kind.remedy})
		}
	}
	return all
}

// describe shows a difference by its numbers of writes. Its amounts would reveal the values of rows.
func describe(d *Difference) string {
	subject, action := "the service", d.Kind.Action()
	if d.Seqs != nil {
		subject = "message " + strconv.FormatInt(d.Seqs[0], 10)
	}
	switch {
	case d.Writes == d.ReferenceWrites:
		return fmt.Sprintf("%s %s as often as in a reference run, with another result", subject, action)
	case d.Writes > d.ReferenceWrites != d.More:
		return fmt.Sprintf("%s %s by %s than in a reference run", subject, action, map[bool]string{true: "more", false: "less"}[d.More])
	default:
		return fmt.Sprintf("%s %s %s, and %s in a reference run", subject, action, times(d.Writes), times(d.ReferenceWrites))
	}
}

func times(n int64) string {
	if n == 1 {
		return "once"
	}
	return result.NumberText(float64(n)) + " times"
}

// doubtText describes the first difference that is no proof, preferring one that the user can settle.
func doubtText(doubts []Difference) string {
	d := slices.MinFunc(doubts, func(a, b Difference) int { return cmp.Compare(a.Meaning, b.Meaning) })
	if d.Meaning == Unstable {
		return describe(&d) + ", but that also varies without a fault"
	}
	return describe(&d) + ", and service.writes does not say whether that is an effect"
}

// answers returns the two ways to settle the doubts.
func (j *Judgement) answers(doubts []Difference) (fix, orFix string) {
	var unlisted, all []string
	for _, d := range doubts {
		all = append(all, d.Kind.Name())
		if d.Meaning == Unlisted {
			unlisted = append(unlisted, d.Kind.Name())
		}
	}
	effects := slices.DeleteFunc(slices.Clone(j.evidence.Rules.Effects), func(name string) bool { return slices.Contains(all, name) })
	ignore := "if it is bookkeeping, put under service: " + writesLine(effects, slices.Concat(j.evidence.Rules.Ignore, all))
	if len(unlisted) == 0 {
		return ignore, "if it is a business effect, count it with service.done.sql and service.done.effects"
	}
	return "if it is a business effect, put under service: " + writesLine(slices.Concat(j.evidence.Rules.Effects, unlisted), j.evidence.Rules.Ignore), ignore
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
