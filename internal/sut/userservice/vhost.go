package userservice

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/queues"
	"spillway/internal/sut"
	"spillway/internal/validate/account"
)

// newVhostWatcher returns the watcher of all queues in the virtual host. It returns nil if the broker cannot list
// queues, or if the service was already running and so shares its virtual host.
func (ev *evidence) newVhostWatcher() *queues.Vhost {
	namespace, ok := ev.Namespace.(queues.VhostAdmin)
	if !ok || ev.Plan.InUse {
		return nil
	}
	c := queues.VhostConfig{Run: ev.RunID, Admin: namespace, WorkQueue: ev.Plan.Work, Transient: ev.Plan.Transient, NamedRoles: ev.namedQueues(), LoadRoutes: sync.OnceValue(ev.loadRoutes), Unacked: ev.exactUnacked}
	if ev.Plan.Extra != nil { // queues that the run has added for its own use
		c.Ignored = ev.Plan.Extra.QueueNames()
	}
	return queues.NewVhost(c)
}

// namedQueues returns the queue roles that the profile specifies. It omits roles that the plan
// inferred, so that evidence from the run can override them.
func (ev *evidence) namedQueues() map[string]account.Place {
	p := &ev.Profile.Service
	named := map[string]account.Place{ev.Plan.Work + completion.DramatiqRetrySuffix: account.InTier} // Dramatiq's delay queue is a retry queue, although the service consumes it
	for _, name := range p.Retry {
		named[name] = account.InTier
	}
	if p.Parking != "" {
		named[p.Parking] = account.InParking
	}
	named[ev.Plan.Work] = account.InWork
	return named
}

// routeSample is the number of messages sampled to find the routes of the load.
const routeSample = 500

func (ev *evidence) loadRoutes() (routes []queues.Route) {
	if ev.service.producer != nil {
		for _, r := range ev.service.producer.Routes() {
			routes = append(routes, queues.Route{Exchange: r.Exchange, Key: r.RoutingKey})
		}
		return routes
	}
	var sample []int64
	for seq := range int64(routeSample) {
		sample = append(sample, seq)
	}
	// Each of an order's successive events (message.versions) may have its own route. With 1,000 open orders, the
	// first event of each version is message 0, 1,000, 2,000 and so on, which may lie beyond routeSample.
	for i := range ev.Profile.Message.Versions {
		sample = append(sample, int64(i*ev.Profile.Load.Aggregates.Open))
	}
	for _, seq := range sample {
		m := ev.wiring.Load().Message(seq, 0)
		if route := (queues.Route{Exchange: m.Exchange, Key: m.RoutingKey}); !slices.Contains(routes, route) {
			routes = append(routes, route)
		}
	}
	return routes
}

// readVhost reads the ids in every queue of the run's virtual host.
func (au *audit) readVhost(ctx context.Context, truth *account.Truth) {
	snapshot, err := pollForAudit(ctx, au.evidence.vhost)
	if err != nil {
		truth.Unaudited(fmt.Sprintf("read the queues: %v", err))
		return
	}
	reading := &vhostAudit{Env: au.Env, evidence: au.evidence, truth: truth, queues: map[string]queues.Queue{}, recorded: map[string]int{}, mayHoldEvents: map[string]bool{}}
	var names []string
	for _, q := range snapshot {
		if q.Unreadable == "" && !q.OtherSubscriber { // another subscriber's copy says nothing about the service
			names = append(names, q.Name)
			reading.queues[q.Name] = q.Queue
		}
	}
	contents, err := au.Namespace.Read(ctx, names, func(found map[string][]admin.Stored) bool {
		reading.record(found)
		return reading.anyMissing() && au.drain.brokerMayHideMissing(truth) // whether Read should wait for more
	})
	if err != nil {
		truth.Unaudited(fmt.Sprintf("read the queues: %v", err))
		return
	}
	reading.record(contents.Found)
	if err := reading.readOtherVhosts(ctx); err != nil {
		truth.Unaudited(fmt.Sprintf("read the other virtual hosts: %v", err))
		return
	}
	au.doubtWorkQueue(snapshot, truth)
	truth.Unreadable(contents.Unreadable)
	truth.QueuesRead()
	au.doubtUnreadable(ctx, snapshot, truth)
}

// doubtUnreadable records that missing messages may be in queues that the audit cannot read, such as streams.
func (au *audit) doubtUnreadable(ctx context.Context, snapshot queues.Snapshot, truth *account.Truth) {
	vhost := au.evidence.vhost
	places := vhost.Unreadable()
	hasStream := slices.ContainsFunc(snapshot, func(q queues.Count) bool { return q.Stream })
	if hasStream && au.evidence.wiring.Messages.Account(truth).Lost > 0 {
		_, _ = vhost.Poll(ctx, 0) // a stream's depth lags; on error, keep the last poll
		places = vhost.Unreadable()
	}
	if len(places) > 0 {
		truth.Inconclusive("messages that were not found may be in " + strings.Join(places[:min(len(places), maxListedQueues)], ", or in "))
	}
}

// doubtWorkQueue records that the load began too early. If service.queue does not appear within serverNamedWait, the
// run takes a server-named queue (amq.gen-...) for the work queue. That was wrong if service.queue exists now.
func (au *audit) doubtWorkQueue(snapshot queues.Snapshot, truth *account.Truth) {
	named := au.Profile.Service.Queue
	if named != au.Plan.Work && slices.ContainsFunc(snapshot, func(q queues.Count) bool { return q.Name == named }) {
		truth.Inconclusive(fmt.Sprintf("the service declared queue %q only after the load had begun; declare it before the queue that the broker names", named))
	}
}

// pollForAudit retries after a timeout, because the management API of a busy or restarted broker
// responds slowly.
func pollForAudit(ctx context.Context, vhost *queues.Vhost) (queues.Snapshot, error) {
	const attempts, pause = 4, time.Second
	for attempt := 1; ; attempt++ {
		snapshot, err := vhost.Poll(ctx, 0)
		if !errors.Is(err, broker.ErrUnreachable) || attempt == attempts || !broker.Wait(ctx, pause) {
			return snapshot, err
		}
	}
}

// maxListedQueues is the maximum number of unreadable queues listed in a finding.
const maxListedQueues = 5

// vhostAudit records the contents of a virtual host's queues in the audit. A service may publish
// output events that carry the id of the message that caused them. In a queue that the load's
// messages do not pass through (see queues.Queue.OnPath), the id of a handled message is therefore
// taken for such an event.
type vhostAudit struct {
	*sut.Env
	evidence      *evidence
	truth         *account.Truth
	queues        map[string]queues.Queue
	recorded      map[string]int  // number of messages already recorded, by queue
	mayHoldEvents map[string]bool // parking queues that may hold output events
}

// record adds the messages found to the truth. Each call gets all that were found so far, and records the new ones.
func (a *vhostAudit) record(found map[string][]admin.Stored) {
	for name, messages := range found {
		q := a.queues[name]
		areFirstMessages := a.recorded[name] == 0 && len(messages) > 0
		isParkingOffPath := q.Role == account.InParking && !q.OnPath
		if areFirstMessages && isParkingOffPath {
			a.classify(name, a.overlap(messages))
		}
		for _, m := range messages[a.recorded[name]:] {
			if seq := m.Sequence(a.RunID); a.isMessage(&q, seq) {
				a.truth.StoredIn(name, seq, q.Role)
			}
		}
		a.recorded[name] = len(messages)
	}
}

// readOtherVhosts looks for missing messages in the rest of a broker that belongs to the service. Its
// queues count as parking queues.
func (a *vhostAudit) readOtherVhosts(ctx context.Context) error {
	owner, ok := a.Namespace.(admin.Owner)
	if !ok || !a.BrokerAddress.Dedicated || !a.anyMissing() {
		return nil
	}
	scopes, err := owner.OtherScopes(ctx)
	if err != nil {
		return err
	}
	for _, scope := range scopes {
		if err := a.readOtherVhost(ctx, scope); err != nil {
			return err
		}
	}
	return nil
}

func (a *vhostAudit) readOtherVhost(ctx context.Context, scope string) error {
	namespace := a.Broker.Attach(scope)
	defer namespace.Close()
	lister, ok := namespace.(admin.Lister)
	if !ok {
		return errors.ErrUnsupported
	}
	layout, err := lister.Layout(ctx)
	var names []string
	for _, q := range layout.Queues {
		if q.Stream || q.Exclusive {
			a.truth.Inconclusive(fmt.Sprintf("messages that were not found may be in queue %q of virtual host %q, which cannot be read", q.Name, scope))
		} else {
			names = append(names, q.Name)
		}
	}
	if err != nil || len(names) == 0 {
		return err
	}
	contents, err := namespace.Read(ctx, names, expectNoMore)
	for name, messages := range contents.Found {
		name += " in " + scope // the run's own virtual host may have a queue of the same name
		a.queues[name] = queues.Queue{Queue: admin.Queue{Name: name}, Role: account.InParking}
		a.record(map[string][]admin.Stored{name: messages})
	}
	return err
}

// classify decides whether a queue off the load's path holds parked messages, or may hold output events.
func (a *vhostAudit) classify(queue string, o queues.Overlap) {
	content := o.Content()
	a.mayHoldEvents[queue] = content != queues.ParkedMessages
	if content == queues.Ambiguous && o.Unhandled > 0 {
		a.truth.Inconclusive(fmt.Sprintf("queue %q has the ids of %d handled and %d unhandled messages, so the unhandled ones are either parked there or were lost after an output event; "+
			"if it is a parking queue, name it in service.parking", queue, o.Handled, o.Unhandled))
	}
}

// isMessage reports whether an id found in q stands for a message to account for, rather than for
// an output event.
func (a *vhostAudit) isMessage(q *queues.Queue, seq int64) bool {
	if q.OnPath {
		return true
	}
	return seq != envelope.NoSeq && !a.mayHoldEvents[q.Name] && !a.truth.Handled(seq)
}

// overlap compares the ids in a queue with those of the handled messages. If the service does not
// report what it handled, every message counts as handled.
func (a *vhostAudit) overlap(messages []admin.Stored) queues.Overlap {
	c := a.evidence.wiring.Messages.Counts()
	unchecked := a.evidence.unchecked()
	o := queues.Overlap{AllHandled: a.truth.HandledCount(), Repeats: c.Republished + c.Redelivered}
	if unchecked {
		o.AllHandled = c.Confirmed - c.Repeated
		// Each repeated publish or delivery can explain one parked copy of a handled message. Here a parked message
		// counts as handled too, so allow for any number. Only a queue with nearly all ids then holds output events.
		o.Repeats = o.AllHandled
	}
	seen := map[int64]bool{}
	for _, m := range messages {
		seq := m.Sequence(a.RunID)
		switch {
		case seq == envelope.NoSeq, seen[seq]: // count each of the run's messages once
		case unchecked || a.truth.Handled(seq):
			o.Handled++
		default:
			o.Unhandled++
		}
		seen[seq] = true
	}
	return o
}

// anyMissing reports whether any message is still unaccounted for.
func (a *vhostAudit) anyMissing() bool {
	return a.evidence.wiring.Messages.Account(a.truth).Absent > 0
}
