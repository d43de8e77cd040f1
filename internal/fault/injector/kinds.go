package injector

import (
	"strings"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// builders maps each kind of fault to its constructor.
var builders = map[string]func(*Runner, profile.Fault) fault.Fault{
	profile.FaultPostgresStop:   databaseFault(stack.Stopped),
	profile.FaultPostgresFreeze: databaseFault(stack.Frozen),
	profile.FaultPoolSqueeze:    (*Runner).poolSqueeze,
	profile.FaultHeldSnapshot:   (*Runner).heldSnapshot,
	profile.FaultRowLock:        (*Runner).rowLock,

	profile.FaultBrokerRestart:    brokerFault(stack.Stopped),
	profile.FaultBrokerKill:       brokerFault(stack.Killed),
	profile.FaultBrokerFreeze:     brokerFault(stack.Frozen),
	profile.FaultMemoryAlarm:      brokerFault(stack.MemoryAlarm),
	profile.FaultDiskAlarm:        brokerFault(stack.DiskAlarm),
	profile.FaultCloseConnections: (*Runner).closeConnections,
	profile.FaultOffsetRewind:     (*Runner).offsetRewind,
	profile.FaultNodeKill:         (*Runner).clusterFault,
	profile.FaultLeaderLoss:       (*Runner).clusterFault,
	profile.FaultPartition:        (*Runner).clusterFault,

	profile.FaultBindingRemoved:     (*Runner).bindingRemoved,
	profile.FaultParkingUnavailable: (*Runner).parkingUnavailable,
	profile.FaultPolicyRemoved:      (*Runner).policyRemoved,

	profile.FaultDelay:     (*Runner).networkFault,
	profile.FaultJitter:    (*Runner).networkFault,
	profile.FaultReset:     (*Runner).networkFault,
	profile.FaultBandwidth: (*Runner).networkFault,

	profile.FaultServiceKill:    (*Runner).serviceKill,
	profile.FaultServiceFreeze:  (*Runner).serviceFreeze,
	profile.FaultServiceStop:    (*Runner).serviceStop,
	profile.FaultServiceLostAck: (*Runner).lostAck,

	profile.FaultCrashAfterCommit:     (*Runner).crashAfterCommit,
	profile.FaultLostCommitResponse:   (*Runner).lostCommitResponse,
	profile.FaultDeadlock:             (*Runner).deadlock,
	profile.FaultSerializationFailure: (*Runner).serializationFailure,
	profile.FaultLostResponse:         (*Runner).lostResponse,
	profile.FaultDependencyDown:       (*Runner).dependencyDown,

	profile.FaultCommitFails:     (*Runner).failOrders,
	profile.FaultCommitDelay:     (*Runner).delayOrders,
	profile.FaultLostConfirm:     (*Runner).lostConfirm,
	profile.FaultRepeatedRequest: (*Runner).repeatedRequest,
	profile.FaultQueueFull:       func(r *Runner, f profile.Fault) fault.Fault { return r.blockQueues(f, admin.WorkQueues) },

	profile.FaultWorkersFail:   (*Runner).workersFail,
	profile.FaultWorkersSlow:   (*Runner).workersSlow,
	profile.FaultWorkersKill:   (*Runner).workersKill,
	profile.FaultWorkersFreeze: (*Runner).workersFreeze,
}

// timelineEntries schedules the profile's faults relative to the start of the measured load. Faults of the
// same kind and target, or on the same server, run one after the other, because healing the first
// would also heal the second.
func (r *Runner) timelineEntries() []fault.Entry {
	var entries []fault.Entry
	for _, f := range r.Profile.Faults {
		e := fault.Entry{
			Fault: builders[f.Kind](r, f), From: lifecycle.LeadTime + r.Profile.Load.Warmup + f.From, For: f.For,
			Class: f.Class, Workers: f.Workers, IsStanding: r.Profile.IsStanding(f), Server: f.Kind + " " + f.Target + f.Process,
		}
		if held, isHeld := e.Fault.(*fault.HeldFault); isHeld && held.Server != "" {
			e.Server = held.Server
		}
		if f.Kind == profile.FaultServiceLostAck { // queue it behind kills, since a killed service sends no acks to drop
			e.Server = profile.FaultServiceKill + " " + f.Target
		}
		entries = append(entries, e)
	}
	if r.UntilHit {
		r.prolong(entries)
	} else if r.Profile.Expect.BusyMachine {
		awaitEffects(entries)
	}
	return entries
}

// Unsupported returns the reason why the profile's settings rule out a fault, or "" if they do not.
// Topology faults require queues that the run owns, because a killed run cannot restore what it
// changed.
func Unsupported(p *profile.Profile, f profile.Fault) string {
	family, _, _ := strings.Cut(f.Kind, ".")
	t := &p.Topology
	byPolicy := f.Kind == profile.FaultPolicyRemoved || (f.Kind == profile.FaultParkingUnavailable && f.By == profile.ByLength)
	switch {
	case p.FaultUnsupported(f) != "":
		return p.FaultUnsupported(f)
	case family == "postgres" && !p.NeedsDatabase():
		return "inbox.strategy is none, so the run has no database"
	case family == "service" && !p.Service.Configured():
		return "the profile has no service of your own; see service.queue"
	case family == "dependency" && !p.Service.Has(profile.SourceHTTP):
		return "the profile has no service that is given {{dependency}}"
	case family == "topology" && t.Isolation == topology.IsolationPredeclared:
		return "topology.isolation is predeclared, and spillway does not change queues that the run did not create; set it to vhost or prefix"
	case byPolicy && t.Declare != topology.DeclarePolicy:
		return "topology.declare is " + t.Declare + ", and only policies can be changed under load; set it to policy"
	default:
		return ""
	}
}
