package rundoc

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// addStages says how a message's time from due to done divides into stages, and how busy the resources were.
func addStages(s *document.Section, r *result.Result) {
	if b := r.Bottleneck; b != nil && b.Name == result.BottleneckNone { // the opening has the evidence of any other
		s.Note(document.Detail, "", b.Evidence)
	}
	s.Note(document.Detail, "", stagesText(r))
	s.Add(stagesBar(r), stageFacts(r).table("stage", "mean (share)"))
	if r.UnfinishedStages != nil {
		s.Note(document.Detail, "", unfinishedText(r.UnfinishedStages))
	}

	u := r.Utilization
	if u == nil {
		return
	}

	s.Add(utilizationFacts(r).table("utilization during the load", "value"), waitFacts(r).table("database wait event", "mean sessions"))
	if u.DatabaseWaits == nil {
		s.Note(document.Detail, "", "database wait events were "+result.NotMeasured)
	} else if len(u.DatabaseWaits) == 0 {
		s.Note(document.Detail, "", "no database session was active in any sample")
	}
	s.Note(document.Detail, "", u.Unknown...)
}

func stagesText(r *result.Result) string {
	switch s := r.Stages; {
	case s == nil && r.Utilization == nil:
		return "This result has no stages: its run did not time them, or was aborted. Run the profile again to get them."
	case s == nil || s.Total == nil:
		return "The stages were not measured: no message of the measured load is known to have been processed."
	default:
		return fmt.Sprintf("A message took %s from due to done, on average over %s processed messages.", result.DurationText(*s.Total), format.Count(s.Messages))
	}
}

func unfinishedText(s *result.Stages) string {
	longest := slices.MaxFunc(s.List(), byTime)
	return fmt.Sprintf("%s failed and never took effect, after %s on average; %s of that was %s.",
		result.Plural(s.Messages, "message"), result.DurationText(*s.Total), result.DurationText(result.OrZero(longest.Seconds)), longest.Place)
}

func byTime(a, b result.Stage) int {
	return cmp.Compare(result.OrZero(a.Seconds), result.OrZero(b.Seconds))
}

// stageShare is a stage that was measured. The time of the others is part of the last.
type stageShare struct {
	result.Stage

	share float64
}

// Percent returns the length of the stage's segment.
func (s stageShare) Percent() float64 { return math.Round(10000*min(1, s.share)) / 100 }

func stageShares(r *result.Result) (shares []stageShare) {
	if r.Stages == nil || result.OrZero(r.Stages.Total) <= 0 {
		return nil
	}

	for _, stage := range r.Stages.List() {
		if result.OrZero(stage.Seconds) > 0 {
			shares = append(shares, stageShare{stage, *stage.Seconds / *r.Stages.Total})
		}
	}
	return shares
}

func stagesBar(r *result.Result) document.Markup {
	if shares := stageShares(r); shares != nil {
		return diagram("stages", shares)
	}
	return ""
}

func stageFacts(r *result.Result) (f facts) {
	for _, s := range stageShares(r) {
		f.add(s.Title, result.DurationText(*s.Seconds)+" ("+format.Share(s.share)+")")
	}
	return f
}

func utilizationFacts(r *result.Result) (f facts) {
	u := cmp.Or(r.Utilization, &result.Utilization{})
	f.add("handlers busy", ifKnown(u.Handlers, format.Share))
	f.add("busy time waiting for a connection", ifKnown(u.PoolWait, format.Share))
	f.add("busy time in the database", ifKnown(u.Database, format.Share))
	f.add("busy time in failed attempts", ifKnown(u.Retries, format.Share))
	f.add("handlers held by a limit or the breaker", ifKnown(u.Admission, format.Share))
	f.add("prefetch window in use", ifKnown(u.Prefetch, format.Share))
	f.add("connection pool in use", ifKnown(u.Pool, format.Share))
	f.add("confirm window in use", ifKnown(u.ConfirmWindow, format.Share))
	f.add("outbox relay busy", ifKnown(u.Relay, format.Share))
	f.add("publishers blocked by the broker", ifKnown(u.BrokerBlocked, format.Share))
	f.add("broker in flow control", ifKnown(u.BrokerFlow, format.Share))
	f.add("messages ready, mean", ifKnown(u.ReadyMean, result.NumberText))
	f.add("database round trip, median", ifKnown(u.DatabaseRoundTripSeconds, result.DurationText))
	f.add("database's CPU cores", ifKnown(u.DatabaseCPUCores, result.NumberText))
	f.add("broker's CPU cores", ifKnown(u.BrokerCPUCores, result.NumberText))
	f.add("broker's CPU time per message", ifKnown(u.BrokerCPUSecondsPerMessage, result.DurationText))
	f.add("broker's resident size, peak", ifKnown(u.BrokerResidentPeakBytes, result.BytesText))
	return f
}

func waitFacts(r *result.Result) (f facts) {
	for _, w := range cmp.Or(r.Utilization, &result.Utilization{}).DatabaseWaits {
		f.add(result.Joined(": ", w.Type, w.Event), result.NumberText(w.Sessions))
	}
	return f
}
