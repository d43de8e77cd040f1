package bottleneck

import (
	"fmt"
	"strings"

	"spillway/internal/result"
)

// retryBudget is the advised number of retries per first attempt (Site Reliability Engineering,
// "Handling Overload").
const retryBudget = 0.1

// metastable applies if retries alone keep the system overloaded after a fault.
func metastable(m *run) *finding {
	if m.r.RetryStorm.Outcome != result.StormMetastable || m.retried < material {
		return nil
	}
	a := advice{text: "Set a retry budget that all messages share."}
	if ratio := m.p.Retry.Tokens.Ratio; !m.p.Service.Configured() && (ratio == 0 || ratio > retryBudget) {
		a.put("retry.tokens.ratio", retryBudget)
		a.put("retry.tokens.floor", 1)
	}
	return &finding{
		names: []string{result.BottleneckRetries}, advice: a, byProfile: true,
		evidence: fmt.Sprintf("%s of the attempts fail and are retried, and goodput did not recover after the fault.", percent(m.retried)),
	}
}

// orRetries wraps the rule for a resource, for runs with many retries. If the resource would
// suffice without the retries, the finding names them instead of it; otherwise it names both.
func orRetries(resource rule) rule {
	return func(m *run) *finding {
		f := resource(m)
		if f == nil || m.retried < material {
			return f
		}
		f.evidence = sentences(fmt.Sprintf("%s of the attempts fail and are retried, so a message takes %s attempts.",
			percent(m.retried), number(1/(1-m.retried))), f.evidence)
		f.advice.text = sentences("Fix the failures, or add capacity for the retries.", f.advice.text)
		if m.attempts >= m.offered && m.p.Load.Backlog == 0 {
			f.names = nil
		}
		f.names = append(f.names, result.BottleneckRetries)
		return f
	}
}

// sleepingRetries applies if the handlers are full because they sleep through the retry delays.
func sleepingRetries(m *run) *finding {
	if m.p.Topology.Strategy == "sleep" && m.busy() >= saturated && value(m.u.Retries) >= dominant && m.wait.retry >= m.work {
		a := advice{text: "Fix the failures, or let messages wait for their retry in the broker."}
		a.put("topology.strategy", "ttl-tiers")
		return &finding{
			names: []string{result.BottleneckRetries}, advice: a, byProfile: true,
			evidence: fmt.Sprintf("Handlers spend %s of their time in failed attempts and sleeping between attempts%s.", percent(*m.u.Retries), m.whileWaiting()),
		}
	}
	return nil
}

// retryDelays applies if enough attempts fail that the retry delays are a large part of the total
// time.
func retryDelays(m *run) *finding {
	f := &finding{
		names: []string{result.BottleneckRetries}, byProfile: true,
		evidence: fmt.Sprintf("%s of the attempts fail and are retried, and a message spends %s in retry delays on average.", percent(m.retried), formatSeconds(m.wait.retry)),
		advice:   advice{text: "Fix the failures. Shorter delays lower the latency, but make the retry storm after an outage larger."},
	}
	if !m.p.Service.Configured() {
		const shorter = 4
		var tiers []string
		for _, t := range m.p.Topology.Tiers {
			tiers = append(tiers, duration(t.Seconds()/shorter))
		}
		f.advice.put("topology.tiers", "["+strings.Join(tiers, ",")+"]")
	}
	return f
}
