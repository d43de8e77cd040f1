package brokertest

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker/topology"
)

// promise is a row of the table.
type promise struct {
	text string
	test func(t testing.TB, r *run)
}

// stage is a topology on which promises are tested.
type stage struct {
	name     string
	change   func(*topology.Settings) // of the usual settings; nil for none
	breaks   bool                     // it has a server of its own
	silent   bool                     // consumers fall silent, and their deliveries are to come back soon
	promises []promise
}

// excused reports whether a broker has a reason for each promise.
func (s *stage) excused(cannot map[string]string) bool {
	return !slices.ContainsFunc(s.promises, func(p promise) bool { return cannot[p.text] == "" })
}

// stages has every promise, in the order of the table.
var stages = []stage{
	{name: "publishing", promises: []promise{
		{"what is confirmed is found in its queue, and looking moves nothing", found},
		{"what waits in a retry tier is found there, too", waiting},
		{"a message that no queue takes is returned", homeless},
		{"while the work queue is cut off, messages are returned", cutOff},
		{"headers survive, and every byte of a body", whole},
		{"a body may have 1 MiB", large},
		{"a verbatim copy keeps foreign headers whose names spillway also uses", verbatim},
		{"two messages under one id are two", twins},
		{"only hosts that were named are dialled", namedHosts},
		{"every publish is settled once, also when the connection ends", settledOnce},
	}},
	{name: "a full queue", change: func(s *topology.Settings) { s.MaxLength, s.Strategy = maxLength, topology.Requeue }, promises: []promise{
		{"a full queue refuses what is new, and keeps what is old", full},
	}},
	{name: "consuming", change: func(s *topology.Settings) { s.DeliveryLimit = deliveryLimit }, promises: []promise{
		{"no more is delivered than the prefetch", bounded},
		{"what one consumer has no room for goes to another", shared},
		{"an ack settles one message, or all up to it", acked},
		{"what is rejected or nacked comes back, and is counted", counted},
		{"what was taken and not settled comes back when its consumer closes", comesBack},
		{"a connection that has ended settles nothing of the next", stale},
		{"what is rejected for good is parked", rejected},
		{"what was delivered too often is parked", tooOften},
	}},
	{name: "together", silent: true, promises: []promise{
		{"what was taken and not settled comes back when its consumer dies", outlived},
		{"consumers come and go, and every message is handled", comeAndGo},
		{"a consumer has its deliveries for as long as it lives", kept},
		{"a consumer that falls silent loses them, and its late ack harms nobody", silent},
	}},
	{name: "retry tiers", change: func(s *topology.Settings) { s.Strategy = topology.TTLTiers }, promises: []promise{
		{"a copy in a retry tier comes back after its delay", onTime},
		{"a thousand copies at one instant are a thousand messages", thousand},
		{"messages that wait in a retry tier hold up no new one", overtaken},
	}},
	{name: "delayed retry", change: delayedRetry, promises: []promise{
		{"what the broker is to hold back comes after its delay, and holds up no new message", heldBack},
	}},
	{name: "order", change: func(s *topology.Settings) { s.Strategy, s.WorkShards = topology.Sleep, 2 }, promises: []promise{
		{"the versions of an order come one at a time and in order, retries too", inOrder},
	}},
	{name: "a run of one's own", promises: []promise{
		{"the broker tells what went through a queue", traffic},
		{"the broker tells what lies in a queue, and how many consume it", depths},
		{"a broker on which a run is possible lacks nothing that it needs", fit},
		{"a run under the same id is refused, and the first keeps its messages", occupied},
		{"a server that is not there is said to be so, and no password", absent},
		{"a wrong password is refused, and not repeated", secret},
		{"nothing is left of a run that could not be made whole", halfway},
		{"nothing is left of a run that was removed", removed},
	}},
	{name: "accidents", breaks: true, change: func(s *topology.Settings) { s.Tiers = []time.Duration{3 * time.Second} }, promises: []promise{
		{"no more is under way than the window, and an abort ends the wait", hanging},
		{"what a frozen server does not answer is unknown", frozen},
		{"a kill loses nothing that was confirmed, nor what waits in a retry tier", killed},
	}},
}

// delayedRetry has the broker itself hold back what is returned, for long enough that a new message is surely first.
func delayedRetry(s *topology.Settings) {
	s.Strategy, s.DelayedRetryType, s.Tiers = topology.DelayedRetry, topology.DelayAll, []time.Duration{2 * time.Second, 4 * time.Second}
}

const (
	maxLength     = 10
	deliveryLimit = 3
)

// settings are those of the stage: by default with a short tier and a long one, and queues that never lose patience.
func (s *stage) settings(strategy string) topology.Settings {
	all := topology.Settings{
		DeadLetterStrategy: topology.AtLeastOnce, DeliveryLimit: topology.Unlimited, DeliveryLimitTo: topology.ToParking, ReturnVia: topology.ViaQueue,
		ParkVia: topology.ViaPublish, Tiers: []time.Duration{time.Second, 10 * time.Minute}, TimeScale: 1, Declare: topology.DeclarePolicy,
	}
	if s.change != nil {
		s.change(&all)
	}
	all.Strategy = cmp.Or(all.Strategy, strategy)
	return all
}
