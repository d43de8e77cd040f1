package bottleneck

import (
	"fmt"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// doubtsAbout returns the reasons why a finding may be wrong, as sentences.
func (r *run) doubtsAbout(f *finding) (doubts []string) {
	holdsDespiteShortage := f.causedByProfile || f.fastestWasSlow // a lack of CPU explains neither
	if shortage := r.cpuShortage(); shortage != "" && !holdsDespiteShortage {
		doubts = append(doubts, shortage+", which may be the real cause.")
	}
	// A broker alarm and a consumer timeout both close connections, so these warnings are then only their symptoms.
	explained := slices.Contains(f.names, result.BottleneckBrokerAlarm) || r.timedOut()
	for _, code := range []string{result.CodeDisconnected, result.CodeBrokerThrottled} {
		if r.result.HasFinding(code) && !explained {
			doubts = append(doubts, "The warning "+code+" may explain the waits.")
		}
	}
	if doubt := r.unackedCapDoubt(f); doubt != "" {
		doubts = append(doubts, doubt)
	}
	if len(f.names) > 0 { // the remaining doubts say why no limit was found
		return doubts
	}
	if loadVaries := len(r.profile.Load.Shape) > 0; loadVaries {
		doubts = append(doubts, "Utilizations are averaged over a varying load; run a constant load at the peak rate to find the limit.")
	}
	if r.profile.Load.TotalBacklog() > 0 {
		doubts = append(doubts, "The initial backlog may have drained before the load ended; use a backlog that outlasts the load to find the limit.")
	}
	return doubts
}

// unackedCapDoubt names a cap on unacked messages, which starves the handlers just as a low prefetch or a slow
// broker does. It returns "" if the cap cannot explain the finding.
func (r *run) unackedCapDoubt(f *finding) string {
	foundNoLimit := len(f.names) == 0
	mayBeUnackedCap := foundNoLimit || slices.Contains(f.names, result.BottleneckPrefetch) || slices.Contains(f.names, result.BottleneckBroker)
	switch c, n := r.caps(), r.profile.JetStream.MaxAckPending; {
	case !mayBeUnackedCap || slices.Contains(f.names, result.BottleneckMaxUnacked):
	case r.result.Caps == nil && n > 0:
		return fmt.Sprintf("JetStream stops delivering while %d messages are unacked (jetstream.max_ack_pending), which is not measured.", n)
	case c.AtMax >= significant && !r.profile.Sharded():
		return fmt.Sprintf("The unacked messages were at MaxAckPending %d for %s of the load.", c.MaxUnacked, percentText(c.AtMax))
	}
	return ""
}

// distortingFaults returns the kinds of the faults that may have distorted the measurements. It omits a
// fault that the finding names as the bottleneck, or that lasts for nearly the whole load and so acts like a setting.
func (r *run) distortingFaults(f *finding) (kinds []string) {
	// A metastable storm is observed after the fault has ended.
	if r.result.RetryStorm.Outcome == result.StormMetastable && slices.Equal(f.names, []string{result.BottleneckRetries}) {
		return nil
	}
	for _, fault := range r.profile.Faults {
		alarm := fault.Kind == profile.FaultMemoryAlarm || fault.Kind == profile.FaultDiskAlarm
		named := alarm && slices.Contains(f.names, result.BottleneckBrokerAlarm)
		if named || r.spansLoad(fault) {
			continue
		}
		if !slices.Contains(kinds, fault.Kind) {
			kinds = append(kinds, fault.Kind)
		}
	}
	return kinds
}

// cpuShortage describes a shortage of CPU time, or returns "" if there was none.
func (r *run) cpuShortage() string {
	for _, f := range r.result.Findings {
		if f.IsOwnLimit() || f.Code == result.CodeStolenCPU {
			return "Spillway itself was short of CPU (" + f.Code + ")"
		}
	}
	if others := orNaN(r.result.Process.OthersShareOfMachine); others >= dominant {
		return "Other programs used " + percentText(others) + " of the machine's CPU"
	}
	return ""
}

// caveatsFor returns the caveats for a named bottleneck.
func (r *run) caveatsFor(b *result.Bottleneck) (notes []string) {
	if b.ServerSaturated() && r.result.Environment.Colocated {
		notes = append(notes, "The servers share this machine's CPUs with spillway, so the limit applies to this setup only.")
	}
	if r.profile.Load.Closed() {
		notes = append(notes, "A closed-loop load always saturates something.")
	}
	if n := r.profile.Load.TotalBacklog(); n > 0 {
		notes = append(notes, fmt.Sprintf("The run started with a backlog of %s messages.", numberText(float64(n))))
	}
	return notes
}
