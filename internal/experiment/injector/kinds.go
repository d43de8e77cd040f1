package injector

import (
	"strings"

	"spillway/internal/broker/topology"
	"spillway/internal/experiment/part"
	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// makers make a fault of the profile, by its kind.
var makers = map[string]func(*Runner, profile.Fault) fault.Fault{
	profile.FaultPostgresStop:   databaseIn(stack.Stopped),
	profile.FaultPostgresFreeze: databaseIn(stack.Frozen),
	profile.FaultPoolSqueeze:    (*Runner).poolSqueeze,
	profile.FaultHeldSnapshot:   (*Runner).heldSnapshot,
	profile.FaultRowLock:        (*Runner).rowLock,

	profile.FaultBrokerRestart:    brokerIn(stack.Stopped),
	profile.FaultBrokerKill:       brokerIn(stack.Killed),
	profile.FaultBrokerFreeze:     brokerIn(stack.Frozen),
	profile.FaultMemoryAlarm:      brokerIn(stack.MemoryAlarm),
	profile.FaultDiskAlarm:        brokerIn(stack.DiskAlarm),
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

	profile.FaultWorkersFail:   (*Runner).workersFail,
	profile.FaultWorkersKill:   (*Runner).workersKill,
	profile.FaultWorkersFreeze: (*Runner).workersFreeze,
}

// entries places the profile's faults on the run's time base: their times count from the start of the measured load. Two of a kind come one after the
// other, as those of a server do: what mends the first would mend the second, too.
func (r *Runner) entries() []fault.Entry {
	var entries []fault.Entry
	for _, f := range r.Profile.Faults {
		e := fault.Entry{Fault: makers[f.Kind](r, f), From: part.LeadTime + r.Profile.Load.Warmup + f.From, For: f.For, Server: f.Kind + " " + f.Target}
		if held, holds := e.Fault.(*fault.HeldFault); holds && held.Server != "" {
			e.Server = held.Server
		}
		if f.Kind == profile.FaultServiceLostAck { // it waits for acks, which a service that is killed meanwhile does not send
			e.Server = profile.FaultServiceKill + " " + f.Target
		}
		entries = append(entries, e)
	}
	return entries
}

// Unsupported says which setting of the profile keeps it from having a fault; "" when none does. A killed run leaves the topology
// as it is, which harms nobody where nobody else uses it: so what is not the run's own is not taken apart.
func Unsupported(p *profile.Profile, f profile.Fault) string {
	family, _, _ := strings.Cut(f.Kind, ".")
	t := &p.Topology
	byPolicy := f.Kind == profile.FaultPolicyRemoved || (f.Kind == profile.FaultParkingUnavailable && f.By == profile.ByLength)
	switch {
	case p.LacksFault(f) != "":
		return p.LacksFault(f)
	case family == "postgres" && !p.NeedsDatabase():
		return "inbox.strategy is none, so the run has no database"
	case family == "service" && !p.Service.Given():
		return "the profile has no service of your own; see service.queue"
	case family == "topology" && t.Isolation == topology.IsolationPredeclared:
		return "topology.isolation is predeclared, and spillway does not change queues that the run did not create; set it to vhost or prefix"
	case byPolicy && t.Declare != topology.DeclarePolicy:
		return "topology.declare is " + t.Declare + ", and only policies can be changed under load; set it to policy"
	default:
		return ""
	}
}
