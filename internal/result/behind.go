package result

import "strings"

// Values of Signals.FellBehind.
const (
	BehindProducer  = "producer"  // the broker did not get the offered load
	BehindConsumers = "consumers" // the workers or the service did not finish what the broker got
	BehindBoth      = "both"
)

// FellBehind reports whether messages were processed more slowly than they were offered, whoever
// was too slow. Such a run is no evidence that its rate can be sustained.
func (r *Result) FellBehind() bool {
	_, found := r.FindingMessage(CodeFellBehind)
	return found
}

// ProducerFellBehind reports whether the broker got less than the offered load. The run's
// throughput is then only a lower bound of what the consumers can do, unless they fell behind too.
func (r *Result) ProducerFellBehind() bool {
	return r.Signals.FellBehind == BehindProducer || r.Signals.FellBehind == BehindBoth
}

// ConsumersFellBehind reports whether the workers or the service finished less than the broker got.
func (r *Result) ConsumersFellBehind() bool {
	return r.FellBehind() && r.Signals.FellBehind != BehindProducer
}

// ClassesBehind returns the classes whose unfinished work grew, in the order of the profile.
func (r *Result) ClassesBehind() (names []string) {
	for _, name := range r.ClassNames() {
		if c := r.Classes[name]; c != nil && OrZero(c.UnfinishedGrowth) > 0 {
			names = append(names, name)
		}
	}
	return names
}

// ClassesBehindText names one or two of the ClassesBehind, and counts more.
func (r *Result) ClassesBehindText() string {
	const maxNamed = 2
	names := r.ClassesBehind()
	if len(names) > maxNamed {
		return CountText(int64(len(names))) + " classes"
	}
	return strings.Join(names, " and ")
}

// UnfinishedGrew reports whether the unfinished work grew, in total or in a class. Unlike FellBehind, that includes a
// backlog that grew slowly, or in a small part of the load.
func (r *Result) UnfinishedGrew() bool {
	return OrZero(r.Signals.UnfinishedGrowth) > 0 || len(r.ClassesBehind()) > 0
}

// UnfinishedGrowthText says how fast it grew, in a run for which UnfinishedGrew is true.
func (r *Result) UnfinishedGrowthText() string {
	behind := r.ClassesBehind()
	if len(behind) == 0 {
		return "the wait grew by " + NumberText(OrZero(r.Signals.UnfinishedGrowth)) + " s per second"
	}

	grown := 0.0
	for _, name := range behind {
		grown += *r.Classes[name].UnfinishedGrowth * OrZero(r.Classes[name].Rates.Offered)
	}
	return "the backlog of " + r.ClassesBehindText() + " grew by " + NumberText(grown) + " msg/s"
}

// behindClause says who fell behind, in a run that did.
func (r *Result) behindClause() string {
	consumers := "the workers"
	if r.Service != nil {
		consumers = "the service"
	}
	switch b := r.Bottleneck; {
	case r.NotTaken() > 0:
		return "the service did not take " + CountText(r.NotTaken())
	case !r.ProducerFellBehind():
		return consumers + " fell behind"
	case r.ConsumersFellBehind():
		return "both the producer and " + consumers + " fell behind"
	case b != nil && (b.Name == BottleneckBrokerAlarm || b.Name == BottleneckBroker):
		return "the producer fell behind, held back by the broker"
	default:
		return "the producer fell behind"
	}
}

// ProducerBehindSuffix returns the clause that the first line of a failed or invalid run adds if
// the producer fell behind, with its separator, or "". For a pass, AccountSentence has it.
func (r *Result) ProducerBehindSuffix() string {
	if _, complete := r.CountSentence(); !r.ProducerFellBehind() || (r.Verdict == Pass && complete) {
		return ""
	}
	return "; " + r.behindClause()
}
