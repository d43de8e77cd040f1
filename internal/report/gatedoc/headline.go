package gatedoc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// Limits of a headline.
const (
	maxName        = 40  // runes of the profile's name
	maxReason      = 240 // runes: three lines
	maxNewFindings = 4
	maxUnchecked   = 12
)

func (b *builder) verdict() string {
	if b.Status == gate.Broken {
		return "FAIL"
	}
	return strings.ToUpper(string(b.Status))
}

var outcomes = map[gate.Conclusion]string{
	gate.NoRegression:     "OK to merge",
	gate.AcceptedOutcome:  "OK to merge, with an accepted outcome",
	gate.AcceptedSlowdown: "OK to merge, with an accepted slowdown",
	gate.TooManyInvalid:   "too many runs of the candidate are invalid",
	gate.MayBeUnsafe:      "the change may be unsafe",
	gate.LetThrough:       "OK to merge, because --undecided pass is set",
	gate.Unclear:          "rerun with more pairs, longer runs or a quieter machine",
	gate.Regression:       "regression",
	gate.ChangedValues:    "changed values",
	gate.BrokenGuarantee:  "broken guarantee",
}

// outcome says what the verdict means.
func (b *builder) outcome() string {
	if losses := b.where(func(c *check) bool { return c.IsClearLoss }); b.Conclusion == gate.ClearLoss && len(losses) > 0 {
		return "do not merge, since " + losses[0].title() + " measured clearly worse"
	}
	return cmp.Or(outcomes[b.Conclusion], "cannot be judged")
}

// reasons returns the main reason of the verdict, and the others. Further metrics that have failed are only counted, since
// the table has them.
func (b *builder) reasons() (main string, others []string) {
	objections := b.inRole(gate.RoleObjection)
	switch {
	case b.Status == gate.Pass:
		return b.passReason(), nil
	case len(objections) == 0:
		return "", nil
	case b.Conclusion == gate.TooBusy, b.Conclusion == gate.TooManyInvalid && b.Machine.Invalid > 0:
		failures := slices.DeleteFunc(objections, func(c *check) bool { return c.Status != gate.Fail }) // the others lack valid runs
		return "the machine was too busy", state(failures)
	case objections[0].What != "":
		return objections[0].What, nil
	}

	first := objections[0]
	main = first.text()
	first.isStated = utf8.RuneCountInString(result.Plain(main)) <= maxEssentialText

	rest := slices.DeleteFunc(slices.Clone(objections[1:]), func(c *check) bool { return c.metric != nil && c.Status == gate.Fail })
	if first.metric != nil {
		main += result.AndMore(len(objections) - 1 - len(rest))
	}
	return main, slices.Compact(state(rest))
}

func isTooLong(reason string) bool { return utf8.RuneCountInString(result.Plain(reason)) > maxReason }

// shortReason names the check whose reason is too long for the headline.
func (b *builder) shortReason() string {
	named := b.where(func(c *check) bool { return c.Role != "" })
	if len(named) == 0 || checkNames[named[0].Name] != "" {
		return ""
	}
	return named[0].title()
}

// passReason returns the main reservation about a pass, or else the number of metrics that passed.
func (b *builder) passReason() string {
	if named := b.inRole(gate.RoleAccepted); len(named) > 0 {
		all := b.where(func(c *check) bool { return c.Status == gate.Accepted })
		return strings.Join(state(named), "; ") + result.AndMore(len(all)-len(named))
	}
	if doubts := b.inRole(gate.RoleDoubt); len(doubts) > 0 {
		return state(doubts)[0]
	}

	judged := b.where(func(c *check) bool { return c.metric != nil && c.Status != gate.Info && !c.isUnjudged() })
	reason := "no worse than its baseline in " + result.Plural(len(judged), "metric")
	for _, m := range b.Metrics {
		switch name := result.NameOf(m.Metric); m.Role {
		case gate.RoleTolerated:
			return fmt.Sprintf("%s is worse by %s, within the %s allowed", name, strings.TrimPrefix(m.WorseBy, "+"), m.Allowed)
		case gate.RoleAbsoluteLimit:
			reason += fmt.Sprintf(" (%s may increase by %s)", name, m.Allowed)
		}
	}
	return reason
}

// clauses returns the end of the headline: what is new, and what the verdict does not cover. Some are "".
func (b *builder) clauses() []string {
	var known []string
	if b.mayBeMerged() {
		known = textsOf(b.ofKind(gate.KindDrill, gate.Known), (*check).DrillName)
		known = append(known, textsOf(b.ofKind(gate.KindPredicted, gate.Known), (*check).title)...)
	}

	return []string{
		editClause(b.Scenarios, gate.Weakened, "the change weakens "),
		editClause(b.Scenarios, gate.Removed, "the change removes "),
		listAfter("new: ", b.newFindings()),
		listAfter("no longer written: ", list(b.Scope.DroppedTables)),
		listAfter("known: like the baseline, it fails ", list(known)),
		b.uncheckedClause(),
		listAfter("the drills used the change's edits of ", list(b.Scope.EditedRules)),
		b.Scope.Caveat,
	}
}

func (b *builder) mayBeMerged() bool { return b.Status == gate.Pass || b.Status == gate.Undecided }

func listAfter(start, names string) string {
	if names == "" {
		return ""
	}
	return start + names
}

// newFindings names the diagnoses and scans that only the candidate has, unless one is the reason of the verdict.
func (b *builder) newFindings() string {
	found := b.where(func(c *check) bool {
		isReason := c.Rank == 0 && c.Status == b.Status
		return c.NewFinding != "" && !isReason
	})

	return result.FirstFew(textsOf(found, func(c *check) string { return c.NewFinding }), maxNewFindings)
}

func (b *builder) uncheckedClause() string {
	titles := map[string]string{}
	for _, c := range b.checks {
		titles[c.Name] = c.title()
	}

	names := textsOf(b.Scope.Unchecked, func(name string) string { return titles[name] })
	if more := len(names) - maxUnchecked; more > 0 {
		names = append(names[:maxUnchecked], fmt.Sprintf("%d more", more))
	}
	return result.NotCheckedClause(names)
}

// certainty describes the confidence in a pass or a failure. It is "" for other verdicts.
func (b *builder) certainty() string {
	pairs := len(b.Baseline.Dirs)
	sample := result.Plural(pairs, "pair")
	if !b.Paired {
		sample = fmt.Sprintf("%d recorded runs and %d new ones", pairs, len(b.Candidate.Dirs))
	}

	switch c := b.Confidence; {
	case len(b.ofKind(gate.KindPredicted, gate.Fail)) > 0 && pairs == 0:
		return "simulated for both sides from one run of the baseline, with the same seeds"
	case c.Basis == gate.ByCounts:
		return "based on " + sample + "; the limits are those that their noise allows"
	case c.Basis == gate.BySequentialTest:
		return fmt.Sprintf("high after %s; a regression beyond the limits has at most a %.0f %% chance of such a result", sample, 100*c.Risk)
	case c.Basis == gate.ByMedians:
		return "based on the medians of " + sample + "; run-to-run noise is up to " + words.Or("unknown", c.Noise, format.Magnitude)
	case c.Basis == gate.ByPairs:
		return fmt.Sprintf("%s was worse in %d of %s%s", result.NameOf(c.Metric), c.WorsePairs, sample, b.intervalSuffix(c.Metric))
	case b.Capacity != nil && len(b.ofKind(gate.KindCapacity, gate.Fail)) > 0:
		return "the loss of capacity repeated over " + result.Plural(len(b.Capacity.Baseline.Dirs), "pair") + " of runs with a backlog"
	case c.Basis == gate.BySignificance:
		return "the difference is significant over " + sample
	case b.Status == gate.Fail, b.Status == gate.Broken:
		return "the failure was observed in the runs, not estimated from timings"
	default:
		return ""
	}
}

// intervalSuffix gives the interval of a metric's change, or is "" if the pairs are too few for one.
func (b *builder) intervalSuffix(metric string) string {
	for _, m := range b.Metrics {
		if interval := intervalText(&m.RowSummary); m.Metric == metric && interval != document.NoValue {
			return " (" + b.Interval + ": " + interval + ")"
		}
	}
	return ""
}
