package run

import (
	"context"

	"spillway/internal/broker/admin"
	"spillway/internal/observe/serverusage"
	"spillway/internal/observe/stages"
	"spillway/internal/observe/utilization"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/internal/stack"
)

// newTracker returns the observer that splits the time of messages into stages, or nil with
// Options.Unobserved.
func (r *run) newTracker() *stages.Tracker {
	if r.Unobserved {
		return nil
	}
	c := r.startedSystem.Stages
	c.Classes = len(r.Profile.Load.Classes)
	c.ClassOf = settings.ClassOf(&r.Profile.Load, r.id.Seed)
	c.LeftTier = r.ledger.LeftTier
	return stages.New(c)
}

// hiddenStages returns the stages that the run is currently known to be unable to observe.
func (r *run) hiddenStages() (hidden []stages.Stage) {
	observed := r.observed()
	if observed.Lacks(result.SeeEachDelivery) {
		hidden = append(hidden, stages.Ready, stages.RetryDelay)
	}
	if observed.Lacks(result.SeeHandlers) {
		hidden = append(hidden, stages.Prefetch, stages.Admission, stages.Pool, stages.Handler, stages.Database)
	}
	return hidden
}

// flowReporter is a namespace whose broker has flow control, such as RabbitMQ.
type flowReporter interface {
	InFlow(ctx context.Context, prefixes ...string) (flow, known bool, err error)
}

// addMeter adds the part that reports stages and utilization. Call it after the workers and the
// load are added.
func (r *run) addMeter() {
	if r.tracker == nil {
		return
	}

	c := utilization.Config{
		Tracker: r.tracker, Hidden: r.hiddenStages, ConfirmWindow: r.Profile.TotalConfirmWindow(), Blocked: r.monitor.BlockedFor, Relay: r.load.RelayBusy(),
		Redact: r.secrets.Redact,
	}

	if namespace, ok := r.Namespace.(flowReporter); ok {
		c.Flow = func(ctx context.Context) (bool, bool, error) {
			return namespace.InFlow(ctx, "spillway-producer", "spillway-relay")
		}
	}

	r.consumers.Meter(&c)
	r.meter = utilization.New(c)
	r.parts = append(r.parts, r.meter)
	needsMemory := len(r.Profile.Topology.Queues) > 0 || result.NamesBrokerMemory(r.Profile)
	if b, ok := r.Broker.(admin.Metered); ok && needsMemory {
		r.memory = utilization.NewBrokerMemory(b.Memory, r.Profile.Load.Duration)
		r.parts = append(r.parts, r.memory)
	}
	r.addServerUsage()
}

// addServerUsage adds the part that reads the servers' processes, if spillway started one that the run uses.
func (r *run) addServerUsage() {
	c := serverusage.Config{Now: r.clock.Now, Observe: r.monitor.ObserveServers}
	if control := r.controlOf(r.Profile.Broker); control != nil {
		c.Broker = control.Addresses().ServicesOf(r.Profile.Broker)
	}
	if r.OwnDatabase && r.Profile.NeedsDatabase() {
		c.Database = []string{stack.PostgreSQL}
	}

	if len(c.Broker)+len(c.Database) > 0 {
		c.Supervisors = stack.WatchAlone(r.opts.Servers.Control.Occupancy)
		r.parts = append(r.parts, serverusage.New(c))
	}
}
