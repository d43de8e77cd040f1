package validate

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// CheckRun makes the checks of a run of profile p. It reads only what a result saves, so it also
// judges the results of earlier releases. It expects r.Thresholds to be evaluated.
func CheckRun(r *result.Result, p *profile.Profile) result.Checks {
	j := checker{r, &r.Messages, p}
	all := result.Checks{j.checkLoss(), j.checkEffects(), j.checkDuplicates(), j.checkAcks(), j.checkLoops(), j.checkOrder(), j.checkParking(), j.checkPoison()}
	return slices.Concat(j.withProducerChecks(all), j.checkFollowUps(), j.checkThresholds(), j.checkExpectations())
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

// whyUnknown returns why a count is null. It returns remedy unless there is a more basic reason,
// such as an incomplete audit.
func (j checker) whyUnknown(remedy string) string {
	if why, incomplete := j.result.FindingMessage(result.CodeAccount); incomplete {
		return why
	}
	if !j.profile.Service.Configured() {
		return "the run was not audited"
	}
	if !j.result.Observed.Lacks(result.SeeEffects) {
		return remedy
	}
	return SetDone(j.result)
}

// SetDone says what a run needs in order to know which messages its service has handled.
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
	if r.Commits() != nil && p.Unchecked() {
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

// comparedTables returns the tables whose writes equal those of a reference run, or "" if that is not known.
func (j checker) comparedTables() string {
	if c := j.result.Commits(); c != nil && c.Compared {
		return strings.Join(c.Tables, ", ")
	}
	return ""
}

func (j checker) checkLoss() result.Check {
	c := result.Check{Name: result.CheckLoss}
	if f, found := j.findViolation(result.CodeLost, result.CodeRowsSkipped, result.CodeEventsMismatch); found {
		return c.FailedBy(f)
	}
	accountIsInvalid := j.result.HasFinding(result.CodeAccount)
	whyEffectsUnchecked, _ := j.result.FindingMessage(result.CodeEffectsNotChecked)
	switch {
	case accountIsInvalid || !j.result.Known("messages.lost") || j.messages.NotAudited+j.messages.Settled > 0:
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
	switch uneven := j.whyUneven((*result.Effects).Uneven); {
	case uneven != "":
		return c.With(result.CheckUnknown, "%s", j.whyUnknown(uneven))
	case j.result.Observed.Lacks(result.SeeDuplicates) && j.profile.Service.Done.CountsEffects():
		return c.With(result.CheckUnknown, "%s", j.whyUnknown("the service's events have no message_id"))
	case j.result.Observed.Lacks(result.SeeDuplicates) || j.messages.NotAudited > 0 || j.writesLeftOut():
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
	if j.comparedTables() == "" || j.result.Commits().Equal == nil {
		return claim + " " + j.effectSource()
	}
	text := "equal rows in " + j.comparedTables()
	if counted := j.result.CountedText(); len(counted) > 0 {
		text += ", and " + claim + " " + strings.Join(counted, " or ")
	}
	return text
}

// effectSource names everything in which the run has counted effects.
func (j checker) effectSource() string {
	done := &j.profile.Service.Done
	sources := j.result.CountedText()
	switch tables := j.comparedTables(); {
	case tables != "":
		sources = slices.Insert(sources, 0, tables)
	case len(sources) == 0, done.Effects != "", done.SQL == "" && done.Event.Exchange != "":
		sources = slices.Insert(sources, 0, EffectSource(j.profile))
	}
	return strings.Join(sources, " or ")
}

// writesLeftOut reports whether the run has counted effects outside PostgreSQL, such as mails, but has not compared the
// service's database writes as the profile asks. A wrong write would then go unnoticed.
func (j checker) writesLeftOut() bool {
	c := j.result.Commits()
	return len(j.result.Counted()) > 0 && j.profile.ComparesWrites() && c != nil && len(c.Tables) > 0 && !c.Compared && !j.profile.Service.Done.CountsEffects()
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

func (j checker) checkEffects() result.Check {
	c := result.Check{Name: result.CheckEffects}
	if f, found := j.findViolation(result.CodeMissingEffects, result.CodeRemoteMissing); found {
		return c.FailedBy(f)
	}
	without := j.messages.WithoutEffect
	limit := j.profile.Expect.WithoutEffect
	allHaveCountedEffects := len(j.result.Counted()) > 0 && without != nil && *without == 0 && j.messages.NotAudited == 0
	wouldShowMissing := j.comparedTables() != "" || allHaveCountedEffects
	switch {
	case limit != nil && result.OrZero(without) > *limit:
		return c.With(result.CheckFail, "%s messages were handled without an effect, allowed %d", result.CountText(*without), *limit)
	case j.whyUneven(j.mayLackEffects) != "":
		return c.With(result.CheckUnknown, "%s", j.whyUnknown(j.whyUneven(j.mayLackEffects)))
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
	switch {
	case done.Event.Exchange != "" && done.SQL == "" && without == nil:
		return c.With(result.CheckNotApplicable, "the event is the effect")
	case !j.result.Known("messages.missing_effects"), done.SQL != "" && without == nil:
		return c.With(result.CheckUnknown, "%s", j.whyNotCounted())
	case j.externalUnread():
		return c.With(result.CheckUnknown, "the effects outside the database cannot be read")
	case without == nil:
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

// whyUneven returns why the effects in some source, such as the mails, cannot be judged, or "" if all can. The usual
// reason is that messages have different numbers of effects. matters reports whether those numbers could hide the
// defect that the caller checks for. Its perMessage is service.done.per_message, or 0 if that is not set.
func (j checker) whyUneven(matters func(e *result.Effects, perMessage int) bool) string {
	for _, e := range j.result.Counted() {
		switch perMessage := j.profile.Service.Done.PerMessage.Of(e.Source); {
		case e.NotCompared != "":
			return "the effects in " + result.SourceText(e.Source) + " were not compared, since " + e.NotCompared
		case e.Compared, !matters(&e, perMessage):
		case perMessage > 0:
			return "some effects in " + result.SourceText(e.Source) + " were not found, but the broker may still hold their messages"
		default:
			return fmt.Sprintf("a message had %d to %d effects in %s, so only identical ones count as a defect; if the number should be fixed, set service.done.per_message.%s",
				e.Fewest, e.Most, result.SourceText(e.Source), e.Source)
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
	return e.Fewest < perMessage && j.messages.MissingEffects == 0
}
