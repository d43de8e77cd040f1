package describe

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/result"
)

// classesBehind names one or two of Result.ClassesBehind, and counts more.
func classesBehind(r *result.Result) string {
	const maxNamed = 2
	names := r.ClassesBehind()
	if len(names) > maxNamed {
		return result.CountText(int64(len(names))) + " classes"
	}
	return strings.Join(names, " and ")
}

// UnfinishedGrowth says how fast the unfinished work grew, in a run for which UnfinishedGrew is true.
func UnfinishedGrowth(r *result.Result) string {
	behind := r.ClassesBehind()
	if len(behind) == 0 {
		return "the wait grew by " + result.NumberText(result.OrZero(r.Signals.UnfinishedGrowth)) + " s per second"
	}

	grown := 0.0
	for _, name := range behind {
		grown += *r.Classes[name].UnfinishedGrowth * result.OrZero(r.Classes[name].Rates.Offered)
	}
	return "the backlog of " + classesBehind(r) + " grew by " + result.NumberText(grown) + " msg/s"
}

// behindClause says who fell behind, in a run that did.
func behindClause(r *result.Result) string {
	consumers := "the workers"
	if r.Service != nil {
		consumers = "the service"
	}
	switch b := r.Bottleneck; {
	case r.NotTaken() > 0:
		return "the service did not take " + result.CountText(r.NotTaken())
	case !r.ProducerFellBehind():
		return consumers + " fell behind"
	case r.ConsumersFellBehind():
		return "both the producer and " + consumers + " fell behind"
	case b != nil && (b.Name == result.BottleneckBrokerAlarm || b.Name == result.BottleneckBroker):
		return "the producer fell behind, held back by the broker"
	default:
		return "the producer fell behind"
	}
}

// ProducerBehindSuffix returns the clause that the first line of a failed or invalid run adds if
// the producer fell behind, with its separator, or "". For a pass, AccountSentence has it.
func ProducerBehindSuffix(r *result.Result) string {
	if _, complete := CountSentence(r); !r.ProducerFellBehind() || (r.Verdict == result.Pass && complete) {
		return ""
	}
	return "; " + behindClause(r)
}

// Drops says how many messages a limit of the work queue has dropped, or that it may have. Otherwise it is "".
func Drops(r *result.Result) string {
	setting := result.Plain(r.Signals.DropSetting)
	switch parked := result.OrZero(r.Messages.DroppedParked); {
	case setting == "":
		return ""
	case r.Messages.Dropped == nil:
		return setting + " may have dropped messages, so only those with an effect count as handled"
	case parked > 0:
		return result.Plural(int(r.DroppedByBroker()), "message") + " dropped by " + setting + ", " + result.CountText(parked) + " of them to a dead-letter queue"
	default:
		return result.Plural(int(r.DroppedByBroker()), "message") + " dropped by " + setting
	}
}

// SharedLimit describes the limit that all instances of a user's service shared, so that more of them
// cannot help. It returns "" if there is no sign of one. It reads the wait events, so it also finds a
// lock that the stored bottleneck does not name.
func SharedLimit(r *result.Result) string {
	switch b, s := r.Bottleneck, r.Utilization.Sessions(); {
	case b == nil || b.Name == result.BottleneckNone || len(b.Faults) > 0:
	case s.LockContended():
		_, clause := s.Lock()
		return clause
	case b.ServerSaturated():
		return "the " + b.Name + " is saturated"
	case r.DatabaseContended() && (b.Name == result.BottleneckSlowStatement || slices.Contains(b.Candidates, result.BottleneckSlowStatement)):
		return fmt.Sprintf("a slow statement saturates the database, with %s sessions active", result.NumberText(s.Active))
	}
	return ""
}
