package validate

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file and the other mistakes_*.go diagnose the mistakes that a profile can ask of the built-in producer and
// workers. A setting alone is no evidence: a mistake is named only if the run has measured its harm.

// mistake is a diagnosis whose severity is not decided yet.
type mistake struct {
	result.Finding

	settings []string // the fix, as key=value
	explains []string // prefixes of the names of the checks that its harm can fail
}

// diagnoseMistakes records the mistakes of a run. res must already have its checks and its bottleneck.
func (f *Findings) diagnoseMistakes(res *result.Result, p *profile.Profile) {
	if !res.CountsValid() || res.Messages.NotAudited > 0 {
		return
	}
	rules := []func(*result.Result, *profile.Profile) *mistake{commitFirst, publishFirst}
	if !p.Service.Configured() {
		rules = append(rules, retryLoop, sleepingHandlers, sharedRetryQueue, heldTooLong)
	}
	adviseOnLateRetries(res, p)
	for _, rule := range rules {
		m := rule(res, p)
		if m == nil {
			continue
		}
		// A mistake is an error only if it explains a failed check. If a guarantee is broken, the mistake stays a
		// warning: no mistake explains that, and the answer would present an error as the cause.
		m.Severity = result.ErrorIf(len(f.byWeight[broken]) == 0 && slices.ContainsFunc(res.Checks, m.explainsFailure))
		m.advise(res.Bottleneck, p)
		if m.Severity == result.Error {
			f.record(cause, m.Severity, m.Code, m.Finding)
		} else {
			f.byWeight[remark] = slices.Insert(f.byWeight[remark], 0, &m.Finding) // the answer has room for only two warnings
		}
	}
	res.Findings = f.All()
	res.Checks = CheckRun(res, p) // the check of loops rests on a diagnosis
}

// explainsFailure reports whether the harm of the mistake has failed a check. A threshold with >
// fails from too little harm, which the mistake cannot explain.
func (m *mistake) explainsFailure(c result.Check) bool {
	named := slices.ContainsFunc(m.explains, func(prefix string) bool { return strings.HasPrefix(c.Name, prefix) })
	return named && c.Status == result.CheckFail && !strings.Contains(c.Name, ">")
}

// isValidWith reports whether the profile is valid with the settings.
func isValidWith(p *profile.Profile, settings []string) bool {
	sets := make([]profile.Set, len(settings))
	for i, text := range settings {
		sets[i].Path, sets[i].Value, _ = strings.Cut(text, "=")
	}
	_, err := profile.Parse(profile.Source{Data: profile.MarshalWithSecrets(p)}, sets)
	return err == nil
}

// advise makes the mistake's fix the advice on a bottleneck, which may be nil. The usual advice on retries would be to shorten
// the delays, and any other was sized on a run that the mistake has distorted.
func (m *mistake) advise(b *result.Bottleneck, p *profile.Profile) {
	switch {
	case len(m.settings) == 0 || !isValidWith(p, m.settings):
	case b == nil:
		m.Fix += ": --set " + strings.Join(m.settings, " --set ")
	default:
		b.Advice = result.Capitalised(m.Fix) + ". Try " + strings.Join(m.settings, " ") + "."
		b.Set = m.settings
	}
}

// retryLoop diagnoses retries without a delay. If a class can never succeed, its limit comes first.
func retryLoop(res *result.Result, p *profile.Profile) *mistake {
	return cmp.Or(endlessRetries(res, p), requeueLoop(res, p))
}

// adviseOnLateRetries gives the remedy of that warning, since no shorter delay helps a retry that the broker holds back.
func adviseOnLateRetries(res *result.Result, p *profile.Profile) {
	if late, found := res.Finding(result.CodeLateRetries); found && res.Bottleneck != nil {
		m := mistake{Finding: late, settings: []string{"topology.queue_type=" + profile.QueueClassic}}
		m.advise(res.Bottleneck, p)
	}
}

const useOutbox = "write the event to an outbox in the transaction of the order"

// commitFirst diagnoses the dual write that publishes after its commit.
func commitFirst(res *result.Result, p *profile.Profile) *mistake {
	orders := result.OrZero(res.Publish.OrdersWithoutEvent)
	unknown := res.Messages.Unknown // these events may have arrived
	if p.Publish.Mode != "db-first" || orders <= unknown {
		return nil
	}
	what := subjectHas(orders, "order") + " no event"
	if unknown > 0 {
		what = subjectHas(orders, "order") + " no confirmed event"
	}
	return &mistake{Finding: result.Finding{
		Code: result.CodeEventOnlyInMemory,
		What: what,
		Why:  "the producer commits an order and then publishes its event (a dual write), and a crash or an error came in between",
		Fix:  useOutbox,
	}, settings: []string{"publish.mode=outbox"}, explains: []string{"expect.shed", "expect.confirmed_shortage", "messages.shed", "publish.orders_without_event"}}
}

// publishFirst diagnoses the dual write that publishes before its commit.
func publishFirst(res *result.Result, p *profile.Profile) *mistake {
	events := result.OrZero(res.Publish.EventsWithoutOrder)
	if p.Publish.Mode != "publish-first" || events == 0 {
		return nil
	}
	return &mistake{Finding: result.Finding{
		Code: result.CodePublishedBeforeCommit,
		What: subjectHas(events, "event") + " no order",
		Why:  "the producer publishes an event and then commits its order (a dual write), and a crash or an error came in between",
		Fix:  useOutbox,
	}, settings: []string{"publish.mode=outbox"}, explains: []string{"publish.events_without_order"}}
}

// subjectHas returns "1 order has" or "2 orders have".
func subjectHas(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun + " has"
	}
	return result.CountText(n) + " " + noun + "s have"
}
