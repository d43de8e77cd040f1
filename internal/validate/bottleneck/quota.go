package bottleneck

import (
	"cmp"
	"fmt"
	"math"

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
		f.isChosen = true
		f.advice = r.adviseAtQuota()
		return f
	}
	f.advice.text = "With a rate limit, messages wait in the queue and keep their attempts; the throughput stays that of the quota."
	f.advice.addSetting("workers.rate_limit", limit)
	return f
}

// adviseAtQuota is the advice if the rate limit has all the room that the quota leaves.
func (r *run) adviseAtQuota() advice {
	a := advice{text: "No setting helps: it takes a higher quota, or more messages in a call."}
	if len(r.profile.Topology.Queues) > 1 || r.whole != nil {
		a.text = "All queues share the quota, so one gains only what another's rate limit gives up. It takes a higher quota to help all."
	}
	return a
}

// quotaRoom returns the calls per second that advice may use: the quota, less what the other items of topology.queues
// need, with headroom. An item keeps what it has. Without a quota, it returns infinity.
func (r *run) quotaRoom() float64 {
	w := &r.profile.Workers
	if w.Service.Quota == 0 {
		return math.Inf(1)
	}
	if r.whole == nil {
		return w.Service.Quota
	}

	room := w.Service.Quota
	for _, other := range queuesOf(r.whole) {
		if other.item != r.item {
			room -= other.neededCalls()
		}
	}
	present := cmp.Or(w.RateLimit, max(1, math.Floor(r.callRate())))
	return min(w.Service.Quota, max(math.Floor(room), present))
}

// neededCalls returns the calls per second that an item needs with headroom, up to its rate limit.
func (r *run) neededCalls() float64 {
	needed := max(r.offeredRate/(1-r.retriedShare)/r.perCall(), r.callRate()) / targetUtilization
	if limit := r.profile.Workers.RateLimit; limit > 0 {
		return min(needed, limit)
	}
	return needed
}
