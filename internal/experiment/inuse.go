package experiment

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strings"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/measure/ledger"
	"spillway/internal/profile"
	"spillway/internal/result/verdict"
)

// before is what the queues of a service held when the run began. It is empty where the queues are the run's own.
type before struct {
	ready map[string]int
}

// planInUse finds the queues of a service that runs already, and refuses those that cannot be measured.
func (r *run) planInUse(ctx context.Context, path topology.Path) (*topology.Plan, error) {
	site := r.broker.Attach("")
	defer site.Close()
	work, err := lookUp(ctx, site, "service.queue", path.Work)
	if err != nil {
		return nil, err
	}
	if work.Consumers == 0 {
		return nil, environment("service.queue: nobody consumes queue %q; start the service first, or let the run start it with service.command", path.Work)
	}
	for _, name := range path.Retry {
		if _, err := lookUp(ctx, site, "service.retry", name); err != nil {
			return nil, err
		}
	}
	if path.Parking != "" {
		if _, err := lookUp(ctx, site, "service.parking", path.Parking); err != nil {
			return nil, err
		}
	}
	plan, err := r.existing(ctx, path)
	if err != nil {
		return nil, err
	}
	r.before = before{ready: map[string]int{}}
	for _, name := range plan.QueueNames() {
		depth, err := site.Depth(ctx, name)
		if err != nil {
			return nil, environment("broker: %w", err)
		}
		r.before.ready[name] = depth.Ready
	}
	return plan, nil
}

// lookUp returns what lies in a queue that a key of the profile names.
func lookUp(ctx context.Context, site admin.Site, key, queue string) (admin.Depth, error) {
	depth, err := site.Depth(ctx, queue)
	switch {
	case errors.Is(err, admin.ErrNotFound):
		return depth, environment("%s: there is no queue %q in virtual host %q; correct the name, or the virtual host at the end of the broker's address", key, queue, site.Scope())
	case errors.Is(err, admin.ErrExclusive):
		return depth, environment("%s: queue %q is exclusive, so only the connection that made it may look at it; let the service declare it without that", key, queue)
	case err != nil:
		return depth, environment("broker: %w", err)
	default:
		return depth, nil
	}
}

// existing asks the broker how the queues hang together. A user who may not export that has to name them.
func (r *run) existing(ctx context.Context, path topology.Path) (*topology.Plan, error) {
	from, can := r.broker.(admin.Exporter)
	if !can {
		return topology.Named(path), nil
	}
	text, err := from.Definitions(ctx)
	switch {
	case errors.Is(err, errors.ErrUnsupported), errors.Is(err, broker.ErrRightMissing), errors.Is(err, broker.ErrLoginRefused):
		r.say("which queues messages wait and are parked in is as service.retry and service.parking say, since the broker does not tell: %v", err)
		return topology.Named(path), nil
	case err != nil:
		return nil, environment("broker: %w", err)
	}
	if path.Policies, err = r.effectivePolicies(ctx, ""); err != nil {
		return nil, err
	}
	plan, err := topology.Existing(text, path)
	if err != nil {
		return nil, environment("broker: %w", err)
	}
	return plan, nil
}

// manyParked is how many messages of others may lie in parking for a look inside to be short.
const manyParked = 10_000

// peek returns what looks into the parking queue; nil where that is not to be done.
func (r *run) peek() func(ctx context.Context, queue string) ([]admin.Stored, error) {
	if site, can := r.site.(admin.Peeker); can && r.before.ready[r.plan.Parking] <= manyParked {
		return site.Peek
	}
	return nil
}

// readInUse learns what is left of the run in queues that others use. Only parking is looked into; elsewhere depths are compared.
func (r *run) readInUse(ctx context.Context, truth *ledger.Truth) {
	parked, err := r.readParking(ctx, truth)
	if err != nil {
		truth.Unaudited(fmt.Sprintf("the parking queue: %v", err))
		return
	}
	truth.Unread(parked, r.underWay(ctx))
}

// readParking notes the run's messages in parking, and returns how many may lie there beside them.
func (r *run) readParking(ctx context.Context, truth *ledger.Truth) (unread int64, err error) {
	queue := r.plan.Parking
	if queue == "" {
		return 0, nil
	}
	depth, err := r.site.Depth(ctx, queue)
	if err != nil {
		return 0, err
	}
	more := depth.Ready - r.before.ready[queue]
	look := r.peek()
	if look == nil {
		return int64(max(0, more)), nil
	}
	found, err := look(ctx, queue)
	if errors.Is(err, errors.ErrUnsupported) {
		return int64(max(0, more)), nil
	}
	for _, m := range found {
		if seq := m.Sequence(r.o.RunID); seq != envelope.NoSeq {
			truth.StoredIn(queue, seq, ledger.InParking)
			more--
		}
	}
	if len(found) >= depth.Ready {
		return 0, err
	}
	return int64(max(0, more)), err
}

// underWay returns how many messages may still be on their way through the service, which goes on. When the drain has seen all end, there are none.
func (r *run) underWay(ctx context.Context) (n int64) {
	t := &r.o.Profile.Topology
	if r.o.Profile.Service.Done.Given() {
		if r.Drained && t.Management != topology.ManagementNone { // without statistics, nobody has seen what the service holds
			return 0
		}
		return math.MaxInt64
	}
	for _, name := range r.plan.QueueNames() {
		if depth, err := r.site.Depth(ctx, name); err == nil && name != r.plan.Parking {
			n += int64(max(0, depth.Ready-r.before.ready[name]))
		}
	}
	work, _ := r.site.Traffic(ctx, r.plan.Work)
	return n + int64(work.Unacked)
}

// warnInUse says what the run has left in queues of others, and what nobody has read there.
func (r *run) warnInUse(f *verdict.Findings) {
	a := &r.Account
	if a.UnreadParked > 0 {
		f.Warn("not-read", "%d messages count as parked since queue %q holds so many more than before the run; which they are was not read, as that counts as a failed delivery "+
			"before RabbitMQ 4.3, or takes long where more than %d lie", a.UnreadParked, r.plan.Parking, manyParked)
	}
	if a.UnreadQueued > 0 {
		f.Warn("not-read", "%d messages count as queued, since the service still had work when the drain ended; whether one of them is lost is not known", a.UnreadQueued)
	}
	if a.Parked > 0 {
		f.Warn("left-behind", "%d messages of this run lie in queue %q, which is not the run's to empty; to remove them: %s", a.Parked, r.plan.Parking, r.removal())
	}
}

// removal is the command that removes the run's messages from parking.
func (r *run) removal() string {
	words := []string{"spillway", "redrive", "--remove", "--run", r.o.RunID, "--from", r.plan.Parking}
	if at := r.o.Profile.Message.ID; at != "message_id" { // where it looks by itself
		words = append(words, "--id-at", at)
	}
	if site, can := r.site.(admin.Addressed); can {
		at, trust := site.Address()
		at.User = url.User(at.User.Username())
		words = append(words, "--uri", at.String())
		if trust.ServerName == at.Hostname() {
			trust.ServerName = ""
		}
		for _, flag := range [][2]string{{"--tls-ca", trust.CAFile}, {"--tls-cert", trust.CertFile}, {"--tls-key", trust.KeyFile}, {"--tls-server-name", trust.ServerName}} {
			if flag[1] != "" {
				words = append(words, flag[:]...)
			}
		}
	}
	for _, host := range r.o.AllowHosts {
		words = append(words, "--allow-host", host)
	}
	for i, word := range words {
		words[i] = profile.ShellWord(word)
	}
	return strings.Join(words, " ")
}
