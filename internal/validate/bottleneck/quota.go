package bottleneck

import (
	"fmt"

	"spillway/internal/result"
)

// fewRefusals is the share of the calls that a quota may refuse in bursts, without being the limit.
const fewRefusals = 0.05

// quota applies if the dependency refuses calls, or if messages wait while its quota is used up or below the load.
func quota(r *run) *finding {
	w := &r.profile.Workers
	calls := r.result.Quota
	if calls == nil {
		return nil
	}
	limit := w.Service.Quota
	needed := r.offeredRate / float64(max(1, w.Batch.Size))
	isRefusing := calls.Refused > 0 && (float64(calls.Refused) >= fewRefusals*float64(calls.Calls) || needed > limit)
	isUsedUp := r.callRate() >= (1-fewRefusals)*limit || needed > limit
	if !isRefusing && (!isUsedUp || !r.consumersMatter(0)) {
		return nil
	}
	f := &finding{names: []string{result.BottleneckQuota}, causedByProfile: true}
	f.evidence = fmt.Sprintf("The dependency accepts %s calls/s", numberText(limit))
	if needed > limit {
		f.evidence += fmt.Sprintf(", and the load needs %s", numberText(needed))
	}
	f.evidence += "."
	if calls.Refused > 0 {
		f.evidence += fmt.Sprintf(" It refused %s of the calls, whose retries cause further refusals.", percentText(float64(calls.Refused)/float64(calls.Calls)))
	}
	if w.RateLimit > 0 && w.RateLimit <= limit {
		f.advice.text = "More handlers do not help. It takes a higher quota, or more messages in a call."
		return f
	}
	f.advice.text = "With a rate limit, messages wait in the queue and keep their attempts; the throughput stays that of the quota."
	f.advice.addSetting("workers.rate_limit", limit)
	return f
}
