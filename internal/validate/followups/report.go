package followups

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strconv"

	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Judgement is what the events show, besides what Judge adds to the truth. The zero value has no events.
type Judgement struct {
	routes []routeJudgement
	missed string // see Evidence
	job    account.Job
}

// lostMessages returns the messages that have lost an event.
func (j *Judgement) lostMessages() map[int64]bool {
	all := map[int64]bool{}
	for _, r := range j.routes {
		for _, seq := range r.messages[lost] {
			all[seq] = true
		}
	}
	return all
}

// Unexplained removes from the exceptions the problems that Diagnoses explains.
func (j *Judgement) Unexplained(all iter.Seq[account.Exception]) iter.Seq[account.Exception] {
	explained := j.lostMessages()
	return func(yield func(account.Exception) bool) {
		for x := range all {
			if explained[x.Seq] {
				x.Problems &^= account.WithoutEffect
			}
			if !yield(x) {
				return
			}
		}
	}
}

// Diagnoses describes the lost events of the first route that has any.
func (j *Judgement) Diagnoses() []result.Finding {
	for _, r := range j.routes {
		if seqs := r.messages[lost]; len(seqs) > 0 {
			return []result.Finding{{
				Severity: result.Error, Code: result.CodeEventOnlyInMemory, What: r.shortageText(seqs),
				Why: "the service committed as without a fault, and the event never came",
				Fix: j.job.FixFor(seqs, result.UseOutbox), OrFix: r.exemptionAdvice(),
			}}
		}
	}
	return nil
}

// Report adds the judgement to a result that has its service.
func (j *Judgement) Report(res *result.Result, f *validate.Findings) {
	if len(j.routes) == 0 {
		return
	}
	summary := &result.FollowUps{Checked: []string{}, Lost: int64(len(j.lostMessages()))}
	res.Service.FollowUps = summary
	for _, r := range j.routes {
		if len(r.messages) == 0 {
			summary.Checked = append(summary.Checked, r.name)
		}
	}
	for state := pending; state <= unseen; state++ { // only the first undecided state that occurs is reported
		i := slices.IndexFunc(j.routes, func(r routeJudgement) bool { _, has := r.messages[state]; return has })
		if i < 0 {
			continue
		}
		finding := j.describeUndecided(&j.routes[i], state)
		summary.NotChecked = finding.Message()
		if state.isInconclusive() {
			f.WarnOf(result.CodeFollowUpUndecided, finding)
		}
		return
	}
}

const passOnID = "put the id of the message, or a key such as order-{{seq}}, into the event; a key that several messages share names none"

// describeUndecided says why the events of a route were not decided.
func (j *Judgement) describeUndecided(r *routeJudgement, state eventState) result.Finding {
	shortage := r.shortageText(r.messages[state])
	finding := result.Finding{OrFix: r.exemptionAdvice()}
	switch state {
	case pending:
		finding.What = shortage + ", but the event may still be in an outbox"
		finding.Fix = "raise drain.timeout until the relay has tried again, and check that it does"
	case stillComing:
		finding.What = shortage + ", but the event may yet have come"
		finding.Fix = "raise drain.timeout, and check that a relay goes on after the fault"
	case maybeIntended:
		finding.What = shortage + ", but the service may have meant that, or have published it in another form"
		finding.Fix = "if each message must have that event, " + result.UseOutbox
	case notCompared:
		finding.What = shortage + ", although every message had one without a fault"
		finding.Fix = "list the effects in service.writes.effects, so that the drill compares what the message wrote, or require the event with service.done.event"
	case fewerUntraced:
		finding.What = fmt.Sprintf("%s has %s instead of %s, but they name no message", r.name, result.Plural(r.got, "event"), result.CountText(int64(r.want)))
		finding.Fix = passOnID
	case varying:
		return result.Finding{What: "which messages have an event on " + r.name + " may depend on their order or on time"}
	case unconfirmed:
		return result.Finding{What: "the broker may not have taken an event on " + r.name, Fix: "publish with confirms, and repeat a publish that has none"}
	case untraced:
		finding.What = "the events on " + r.name + " name no message"
		finding.Fix = passOnID
	default:
		return result.Finding{What: j.missed}
	}
	return finding
}

func (r *routeJudgement) shortageText(seqs []int64) string {
	if len(seqs) == 0 {
		return ""
	}
	return fmt.Sprintf("%s lacked a follow-up event on %s, starting with message %d", result.Plural(len(seqs), "message"), r.name, seqs[0])
}

// plainRoute matches the routes that YAML takes for text without quotes.
var plainRoute = regexp.MustCompile(`^[\w/][\w./*-]*$`)

func (r *routeJudgement) exemptionAdvice() string {
	name := r.name
	if !plainRoute.MatchString(name) {
		name = strconv.Quote(name)
	}
	return "if such events may be lost, put under service: best_effort: [" + name + "]"
}
