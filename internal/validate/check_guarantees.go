package validate

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// A repeated or missing effect of a user's service can show in two ways. Its database writes may be compared with those
// of a reference run. Or its effects may be counted for each message: by a query or an event of service.done, or in a
// source outside PostgreSQL, such as a stand-in's mails. Result.Counted lists only those outside sources.

// CheckRun makes the checks of a run of profile p. It reads only what a result saves, so it also
// judges the results of earlier releases. It expects r.Thresholds to be evaluated.
func CheckRun(r *result.Result, p *profile.Profile) result.Checks {
	j := checker{r, &r.Messages, p}
	all := result.Checks{j.checkLoss(), j.checkEffects(), j.checkDuplicates(), j.checkAcks(), j.checkLoops(), j.checkOrder(), j.checkParking(), j.checkPoison()}
	return slices.Concat(j.withProducerChecks(all), j.checkFollowUps(), j.checkSubscribers(), j.checkThresholds(), j.checkExpectations())
}

// checker makes the checks of one run.
type checker struct {
	result   *result.Result
	messages *result.Messages
	profile  *profile.Profile
}

// findViolation returns the first error with one of the codes. The audit reports a
// violated guarantee as a finding, since only it knows the messages concerned.
func (j checker) findViolation(codes ...string) (_ result.Finding, found bool) {
	for _, f := range j.result.Findings {
		if f.Severity == result.Error && slices.Contains(codes, f.Code) {
			return f, true
		}
	}
	return result.Finding{}, false
}

// whyUnknown returns why a check could not be made. That is the caller's reason, unless there is a more basic one: the
// audit is incomplete, or the run does not know which messages were handled.
func (j checker) whyUnknown(reason string) string {
	if why, incomplete := j.result.FindingMessage(result.CodeAccount); incomplete {
		return why
	}
	if !j.profile.Service.Configured() { // an audit of the built-in workers leaves nothing unknown
		return "the run was not audited"
	}
	if j.result.Observed.Lacks(result.SeeEffects) {
		return SetDone(j.result)
	}
	return reason
}

// SetDone returns the advice for a run that does not know which messages were handled, usually to set service.done.
func SetDone(r *result.Result) string {
	const set = "set service.done.sql, event or command"
	if why, unread := r.Finding(result.CodeCommitsUnread); unread {
		return why.Headline() + "; " + set
	}
	if first, found := r.FirstMessages(); found {
		return first.What
	}
	if c := r.Commits(); c != nil && c.Count > 0 {
		return "no commit names a message by its id, or by a key such as order-{{seq}} or {{run}}{{seq}}; " + set
	}
	return set
}

// EffectsKey returns the profile key that says what an effect of the run's service is.
func EffectsKey(r *result.Result, p *profile.Profile) string {
	if r.Commits() != nil && p.Unchecked() { // without service.done, the commits show the effects
		return "service.writes.effects"
	}
	return "service.done.effects"
}

// whyNotCounted explains why the effects of a service were not counted.
func (j checker) whyNotCounted() string {
	switch c := j.result.Commits(); {
	case c == nil || !j.profile.ComparesWrites() || j.messages.NotAudited > 0:
		return j.whyUnknown(setEffects)
	case c.NotCompared != "":
		return c.NotCompared
	default:
		return j.whyUnknown("run spillway drill, which compares the service's writes with those of a reference run")
	}
}

// comparedTables returns the tables whose writes were compared with those of a reference run, or "" if none were.
func (j checker) comparedTables() string {
	if c := j.result.Commits(); c != nil && c.Compared {
		return strings.Join(c.Tables, ", ")
	}
	return ""
}

func (j checker) checkLoss() result.Check {
	c := result.Check{Name: result.CheckLoss}
	if f, found := j.findViolation(result.CodeLost, result.CodeGivenUp, result.CodeRowsSkipped, result.CodeEventsMismatch); found {
		return c.FailedBy(f)
	}
	accountIsInvalid := j.result.HasFinding(result.CodeAccount)
	whyEffectsUnchecked, _ := j.result.FindingMessage(result.CodeEffectsNotChecked)
	hasUnknownOutcomes := j.messages.NotAudited+j.messages.Settled > 0
	switch {
	case accountIsInvalid || !j.result.Known("messages.lost") || hasUnknownOutcomes:
		return c.With(result.CheckUnknown, "%s", j.whyUnknown(cmp.Or(whyEffectsUnchecked, "the run was not audited")))
	case j.profile.ServiceAlreadyRunning() && j.messages.QueuedAtEnd > 0:
		return c.With(result.CheckUnknown, "%s messages count as queued, but the queues of a running service are not read",
			result.CountText(j.messages.QueuedAtEnd))
	default:
		return c.With(result.CheckPass, "%s of %s confirmed messages were not found, allowed %d",
			result.CountText(j.messages.Lost), result.CountText(j.messages.Confirmed), j.profile.Expect.Lost)
	}
}

const setEffects = "set service.done.effects to a query that counts each message's business effect, not its inbox row"

func (j checker) checkDuplicates() result.Check {
	c := result.Check{Name: result.CheckDuplicates}
	if f, found := j.findViolation(result.CodeDuplicateEffects, result.CodeRemoteDuplicates); found {
		return c.FailedBy(f)
	}
	whyUnjudged := j.whyCountsUnjudged((*result.Effects).Uneven)
	cannotSeeDuplicates := j.result.Observed.Lacks(result.SeeDuplicates)
	switch {
	case whyUnjudged != "":
		return c.With(result.CheckUnknown, "%s", j.whyUnknown(whyUnjudged))
	case cannotSeeDuplicates && j.profile.Service.Done.CountsEffects():
		// Without an id, the event of a second effect looks like the same event published twice.
		return c.With(result.CheckUnknown, "%s", j.whyUnknown("the service's events have no message_id"))
	case cannotSeeDuplicates || j.messages.NotAudited > 0 || j.writesLeftOut():
		return c.With(result.CheckUnknown, "%s", j.whyNotCounted())
	case j.externalUnread():
		return c.With(result.CheckUnknown, "the effects outside the database cannot be read")
	case j.messages.DuplicateEffects > 0:
		return c.With(result.CheckPass, "%s duplicate effects in %s, allowed %d",
			result.CountText(j.messages.DuplicateEffects), j.effectSource(), j.profile.Expect.DuplicateEffects)
	default:
		return c.With(result.CheckPass, "%s", j.noDifferenceText("no second effect in"))
	}
}

// noDifferenceText returns the evidence that no effect is repeated or missing. claim starts the
// part about counted effects, as in "no second effect in".
func (j checker) noDifferenceText(claim string) string {
	hasEqualRows := j.comparedTables() != "" && j.result.Commits().Equal != nil
	if !hasEqualRows {
		return claim + " " + j.effectSource()
	}
	text := "equal rows in " + j.comparedTables()
	if counted := describe.EffectSources(j.result); len(counted) > 0 {
		text += ", and " + claim + " " + strings.Join(counted, " or ")
	}
	return text
}

// effectSource names everything in which the run has counted effects.
func (j checker) effectSource() string {
	done := &j.profile.Service.Done
	sources := describe.EffectSources(j.result)
	switch tables := j.comparedTables(); {
	case tables != "":
		sources = slices.Insert(sources, 0, tables)
	case len(sources) == 0, done.Effects != "", eventIsEffect(done):
		sources = slices.Insert(sources, 0, EffectSource(j.profile))
	}
	return strings.Join(sources, " or ")
}

// eventIsEffect reports whether the event that a service publishes is all that shows a message as handled.
func eventIsEffect(done *profile.Done) bool { return done.Event.Exchange != "" && done.SQL == "" }

// writesLeftOut reports whether the run has counted effects outside PostgreSQL, such as mails, but has not compared the
// service's database writes as the profile asks. A wrong write would then go unnoticed.
func (j checker) writesLeftOut() bool {
	c := j.result.Commits()
	countsOnlyOutside := len(j.result.Counted()) > 0 && !j.profile.Service.Done.CountsEffects()
	hasUncomparedWrites := c != nil && len(c.Tables) > 0 && !c.Compared
	return countsOnlyOutside && j.profile.ComparesWrites() && hasUncomparedWrites
}

// externalUnread reports whether the built-in workers had effects of which the run has no record.
func (j checker) externalUnread() bool {
	return j.result.Effect != nil && j.result.Effect.Service == nil
}

// tableName finds the tables of a plain query. It skips a function, and a column as in
// extract(epoch from at), by the parenthesis that follows.
var tableName = regexp.MustCompile(`(?i)\b(?:from|join)\s+([\w."]+)\s*([()]?)`)

// EffectSource names where a run counts effects. It leaves out those of Result.Counted.
func EffectSource(p *profile.Profile) string {
	switch done := &p.Service.Done; {
	case !p.Service.Configured():
		return "the effect log"
	case done.SQL == "" && done.Event.Exchange == "":
		return "service.done.command"
	case done.SQL == "":
		return "the events of exchange " + done.Event.Exchange
	}
	var tables []string
	for _, match := range tableName.FindAllStringSubmatch(p.Service.Done.Effects, -1) {
		name := match[1]
		hasParenthesis := match[2] != ""
		if !hasParenthesis && !slices.Contains(tables, name) {
			tables = append(tables, name)
		}
	}
	if len(tables) == 0 {
		return "service.done.effects"
	}
	return "service.done.effects (" + strings.Join(tables, ", ") + ")"
}

// checkEffects checks that no handled message lacks its effect. It reads two counts. MissingEffects are violations.
// WithoutEffect are messages that a service may have ignored on purpose, so they fail the check only above
// expect.without_effect. That count is nil if it was not taken, and its limit is nil if any number is allowed.
func (j checker) checkEffects() result.Check {
	c := result.Check{Name: result.CheckEffects}
	if f, found := j.findViolation(result.CodeMissingEffects, result.CodeRemoteMissing); found {
		return c.FailedBy(f)
	}
	without := j.messages.WithoutEffect
	limit := j.profile.Expect.WithoutEffect
	whyUnjudged := cmp.Or(j.whyCountsUnjudged(j.mayLackEffects), j.whyTypeUnjudged())
	allHaveEffects := without != nil && *without == 0 && j.messages.NotAudited == 0
	allHaveCountedEffects := len(j.result.Counted()) > 0 && allHaveEffects
	wouldShowMissing := j.comparedTables() != "" || allHaveCountedEffects
	switch {
	case limit != nil && result.OrZero(without) > *limit:
		return c.With(result.CheckFail, "%s messages were handled without an effect, allowed %d", result.CountText(*without), *limit)
	case whyUnjudged != "":
		return c.With(result.CheckUnknown, "%s", j.whyUnknown(whyUnjudged))
	case j.writesLeftOut() && limit == nil:
		return c.With(result.CheckUnknown, "%s", j.whyNotCounted())
	case j.messages.MissingEffects == 0 && wouldShowMissing:
		return c.With(result.CheckPass, "%s", j.noDifferenceText("no effect is missing in"))
	default:
		return j.checkCountedEffects(c)
	}
}

// checkCountedEffects judges effects that no reference run was compared with, and that exceed no limit.
func (j checker) checkCountedEffects(c result.Check) result.Check {
	done := &j.profile.Service.Done
	without := j.messages.WithoutEffect
	limit := j.profile.Expect.WithoutEffect
	lacksEffectsQuery := done.SQL != "" && without == nil // service.done.sql only lists the handled messages
	switch {
	case eventIsEffect(done) && without == nil:
		return c.With(result.CheckNotApplicable, "the event is the effect")
	case !j.result.Known("messages.missing_effects"), lacksEffectsQuery:
		return c.With(result.CheckUnknown, "%s", j.whyNotCounted())
	case j.externalUnread():
		return c.With(result.CheckUnknown, "the effects outside the database cannot be read")
	case without == nil: // as for the built-in workers, whose inbox is compared with their effects
		return c.With(result.CheckPass, "%s messages were claimed without an effect, allowed %d",
			result.CountText(j.messages.MissingEffects), j.profile.Expect.MissingEffects)
	case limit == nil && *without > 0:
		return c.With(result.CheckNotApplicable, "%s messages were handled without an effect, and expect.without_effect allows any", result.CountText(*without))
	default:
		return c.With(result.CheckPass, "%s messages were handled without an effect", result.CountText(*without))
	}
}

func (j checker) checkOrder() result.Check {
	c := result.Check{Name: result.CheckOrder}
	if f, found := j.findViolation(result.CodeOrderViolations); found {
		return c.FailedBy(f)
	}
	switch n := j.messages.OrderViolations; {
	case !j.profile.ChecksOrder():
		return c.With(result.CheckNotApplicable, "each order has one event")
	case n == nil:
		why, _ := j.result.FindingMessage(result.CodeNoKnownOrder)
		return c.With(result.CheckUnknown, "%s", j.whyUnknown(cmp.Or(why, "set service.done.versions to a query for each order's stored version")))
	case *n > 0 && j.profile.Expect.OrderViolations == nil:
		return c.With(result.CheckNotApplicable, "%s violations, which order.policy %s allows", result.CountText(*n), j.profile.Order.Policy)
	default:
		return c.With(result.CheckPass, "%s violations", result.CountText(*n))
	}
}

// whyCountsUnjudged returns why the effects in some outside source cannot be judged, or "" if all can. The usual reason
// is uneven counts: if messages have one or two mails, the second may be a duplicate, or a single one may lack its
// second. mayHideDefect reports whether a source's counts could hide the defect that the caller checks for. Its
// perMessage is the number that service.done.per_message expects, or 0 if that is not set.
func (j checker) whyCountsUnjudged(mayHideDefect func(e *result.Effects, perMessage int) bool) string {
	for _, e := range j.result.Counted() {
		switch perMessage := j.profile.Service.Done.PerMessage.Of(e.Source); {
		case e.NotCompared != "":
			return "the effects in " + result.SourceText(e.Source) + " were not compared, since " + e.NotCompared
		case e.Compared, !mayHideDefect(&e, perMessage): // this source can be judged
		case perMessage > 0:
			return "some effects in " + result.SourceText(e.Source) + " were not found, but the broker may still hold their messages"
		default:
			return fmt.Sprintf("a message had %d to %d effects in %s, so only identical ones count as a defect; if the number should be fixed, set service.done.per_message.%s",
				e.Fewest, e.Most, result.SourceText(e.Source), e.Source)
		}
	}
	return ""
}

// whyTypeUnjudged names a source in which service.done.per_message expects effects, and one type of message had none. That may be
// by design, or the service may have forgotten them. It returns "" if there is no such source.
func (j checker) whyTypeUnjudged() string {
	for _, e := range j.result.Counted() {
		if e.HasExemptType && j.profile.Service.Done.PerMessage.Of(e.Source) > 0 {
			return "a type of message.versions never had an effect in " + result.SourceText(e.Source) + "; if it should, run that type alone"
		}
	}
	return ""
}

// mayLackEffects reports whether messages have fewer effects than others, and nothing says whether they may.
func (j checker) mayLackEffects(e *result.Effects, perMessage int) bool {
	if e.Fewest == 0 && j.profile.Expect.WithoutEffect != nil { // that limit judges the messages without any effect
		return e.Uneven(perMessage)
	}
	if perMessage == 0 {
		return e.Fewest < e.Most
	}
	return e.Fewest < perMessage && j.messages.MissingEffects == 0 // too few, yet the audit could call none missing
}
