package injector

import (
	"context"
	"slices"
	"sync/atomic"

	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// rewinder is a broker whose consumers can be reset to the start of the work queue.
type rewinder interface {
	// Rewind returns the number of committed records that will be delivered again.
	Rewind(ctx context.Context) (records int64, err error)
}

// offsetRewind replays the work queue, as after an operator's offset reset. Only the inbox prevents
// duplicate effects.
func (r *Runner) offsetRewind(f profile.Fault) fault.Fault {
	var rewound atomic.Int64
	namespace, canRewind := r.Broker.(rewinder)
	rewind := &fault.Repeated{
		Name: f.Kind, Times: f.Times, For: f.For, Ping: r.pingBroker,
		Do: func(ctx context.Context) (bool, error) {
			n, err := namespace.Rewind(ctx)
			rewound.Add(n)
			return n > 0, err
		},
		Counters: func() []fault.Evidence {
			return []fault.Evidence{
				{Name: profile.CounterDuplicatesAbsorbed, Value: float64(r.Messages.Counts().Duplicates), Informative: true},
				{Name: profile.CounterRecordsRewound, Value: float64(rewound.Load())},
			}
		},
	}
	if !canRewind {
		rewind.Unavailable = "the broker has no offsets"
	}
	return rewind
}

// noteKafka reports how the profile's faults were adapted to Kafka.
func noteKafka(p *profile.Profile, f *validate.Findings) {
	if p.Broker != profile.BrokerKafka {
		return
	}
	if p.Kafka.Membership == profile.MembershipAuto && p.StaticMembers() {
		f.Info(result.CodeStaticMembers, "the workers were static members (group.instance.id), so each replacement took over immediately").
			WithDetail("with kafka.membership dynamic, each kill stalls the partitions for the session timeout of %v", profile.LeaseOf(p.Workers.Heartbeat))
	}
	if slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.Kind == profile.FaultCloseConnections }) {
		f.Info(result.CodeMembersRemoved, "Kafka cannot close connections on request, so %s removed the workers from their group: "+
			"they lost their partitions without a final commit, and reconnected", profile.FaultCloseConnections)
	}
}
