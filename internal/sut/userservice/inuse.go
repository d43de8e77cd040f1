package userservice

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strings"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// sharedQueues reads the queues of a service that is already running. They may hold the messages of
// others, so the run counts from their depths at its start, and removes nothing.
type sharedQueues struct {
	*sut.Env

	initialReady map[string]int // ready messages by queue; empty if the run starts the service
}

// planInUse finds the queues of a service that is already running, and records their initial
// depths. It rejects queues that cannot be measured.
func (sq *sharedQueues) planInUse(ctx context.Context, path topology.Path) (*topology.Plan, error) {
	namespace := sq.Broker.Attach("") // the virtual host of the broker's address
	defer namespace.Close()
	work, err := lookupDepth(ctx, namespace, "service.queue", path.Work)
	if err != nil {
		return nil, err
	}
	if work.Consumers == 0 {
		return nil, sut.Errorf("service.queue: queue %q has no consumer; start the service first, or set service.command so that the run starts it", path.Work)
	}
	for _, name := range path.Retry {
		if _, err := lookupDepth(ctx, namespace, "service.retry", name); err != nil {
			return nil, err
		}
	}
	if path.Parking != "" {
		if _, err := lookupDepth(ctx, namespace, "service.parking", path.Parking); err != nil {
			return nil, err
		}
	}
	plan, err := planner{sq.Env}.existingPlan(ctx, path)
	if err != nil {
		return nil, err
	}
	sq.initialReady = map[string]int{}
	for _, name := range plan.QueueNames() {
		depth, err := namespace.Depth(ctx, name)
		if err != nil {
			return nil, sut.Errorf("broker: %w", err)
		}
		sq.initialReady[name] = depth.Ready
	}
	return plan, nil
}

// lookupDepth returns the depth of a queue. key is the profile key that names the queue, for
// errors.
func lookupDepth(ctx context.Context, namespace admin.Namespace, key, queue string) (admin.Depth, error) {
	depth, err := namespace.Depth(ctx, queue)
	switch {
	case errors.Is(err, admin.ErrNotFound):
		return depth, sut.Errorf("%s: there is no queue %q in virtual host %q; correct the name, or the virtual host at the end of the broker address", key, queue, namespace.Scope())
	case errors.Is(err, admin.ErrExclusive):
		return depth, sut.Errorf("%s: queue %q is exclusive, so only the connection that declared it can read it; make the service declare it as non-exclusive", key, queue)
	case err != nil:
		return depth, sut.Errorf("broker: %w", err)
	default:
		return depth, nil
	}
}

// maxPeekDepth is the maximum initial depth of the parking queue at which peeking into it is still
// fast.
const maxPeekDepth = 10_000

// peekFunc returns a function that peeks into the parking queue, or nil if that is unsupported or too
// slow.
func (sq *sharedQueues) peekFunc() func(ctx context.Context, queue string) ([]admin.Stored, error) {
	if namespace, can := sq.Namespace.(admin.Peeker); can && sq.initialReady[sq.Plan.Parking] <= maxPeekDepth {
		return namespace.Peek
	}
	return nil
}

// readInUse audits the queues of a running service. It peeks only into the parking queue, and
// compares depths for the others.
func (sq *sharedQueues) readInUse(ctx context.Context, facts *lifecycle.Facts, truth *account.Truth) {
	parked, err := sq.readParking(ctx, truth)
	if err != nil {
		truth.Unaudited(fmt.Sprintf("read the parking queue: %v", err))
		return
	}
	truth.Unread(parked, sq.inProgress(ctx, facts.Drained))
}

// readParking records the run's messages in the parking queue, and returns how many more the queue
// may hold whose ids were not read.
func (sq *sharedQueues) readParking(ctx context.Context, truth *account.Truth) (unread int64, err error) {
	queue := sq.Plan.Parking
	if queue == "" {
		return 0, nil
	}
	depth, err := sq.Namespace.Depth(ctx, queue)
	if err != nil {
		return 0, err
	}
	growth := int64(max(0, depth.Ready-sq.initialReady[queue]))
	peek := sq.peekFunc()
	if peek == nil {
		return growth, nil
	}
	found, err := peek(ctx, queue) // any error but ErrUnsupported is returned below
	if errors.Is(err, errors.ErrUnsupported) {
		return growth, nil
	}
	var identified int64
	for _, m := range found {
		if seq := m.Sequence(sq.RunID); seq != envelope.NoSeq {
			truth.StoredIn(queue, seq, account.InParking)
			identified++
		}
	}
	if len(found) >= depth.Ready { // the whole queue was read, so any further growth is the messages of others
		return 0, err
	}
	return max(0, growth-identified), err
}

// inProgress returns how many messages the service, which keeps running, may still be processing.
// The audit counts up to that many missing messages as queued, and not as lost.
func (sq *sharedQueues) inProgress(ctx context.Context, drained bool) int64 {
	const anyNumber = math.MaxInt64
	if !sq.Profile.Service.Done.Configured() { // only the queues show what is unfinished
		return sq.addedBacklog(ctx)
	}
	seesUnacked := sq.Profile.Topology.Management != topology.ManagementNone && sq.WithoutAPI == nil // only the management API counts them
	if drained && seesUnacked {
		return 0
	}
	return anyNumber
}

// addedBacklog returns the growth of the work and retry queues during the run, plus the unacked messages. A count
// that cannot be read adds nothing.
func (sq *sharedQueues) addedBacklog(ctx context.Context) (n int64) {
	for _, name := range sq.Plan.QueueNames() {
		if depth, err := sq.Namespace.Depth(ctx, name); err == nil && name != sq.Plan.Parking {
			n += int64(max(0, depth.Ready-sq.initialReady[name]))
		}
	}
	unacked, _ := sq.Namespace.Unacked(ctx, sq.Plan.Work)
	return n + int64(unacked)
}

// warnInUse warns of messages that the run left, or could not read, in the queues of a running
// service.
func (sq *sharedQueues) warnInUse(a *account.Account, f *validate.Findings) {
	if a.UnreadParked > 0 {
		f.Warn(result.CodeNotRead, "%d messages count as parked because queue %q grew by that many during the run", a.UnreadParked, sq.Plan.Parking).
			WithDetail("their ids were not read, because peeking counts as a failed delivery before RabbitMQ 4.3, and is slow with more than %d messages in the queue", maxPeekDepth)
	}
	if a.UnreadQueued > 0 {
		f.Warn(result.CodeNotRead, "%d messages count as queued because the service was still busy when the drain ended", a.UnreadQueued).
			WithDetail("it is unknown whether any of them was lost")
	}
	if a.Parked > 0 {
		f.Warn(result.CodeLeftBehind, "%d messages of this run remain in queue %q, which the run does not own", a.Parked, sq.Plan.Parking).
			WithFix("to remove them: %s", sq.removeCommand())
	}
}

// removeCommand returns the command line that removes the run's messages from the parking queue.
func (sq *sharedQueues) removeCommand() string {
	words := []string{"spillway", "redrive", "--remove", "--run", sq.RunID, "--from", sq.Plan.Parking}
	if at := sq.Profile.Message.ID; at != "message_id" { // the default needs no flag
		words = append(words, "--id-at", at)
	}
	if namespace, can := sq.Namespace.(admin.Addressable); can {
		words = append(words, connectionFlags(namespace)...)
	}
	for _, host := range sq.AllowHosts {
		words = append(words, "--allow-host", host)
	}
	for i, word := range words {
		words[i] = profile.ShellWord(word)
	}
	return strings.Join(words, " ")
}

// connectionFlags returns the flags with which a command reaches the broker. They leave out the password.
func connectionFlags(namespace admin.Addressable) []string {
	address, tlsSettings := namespace.Address()
	address.User = url.User(address.User.Username())
	flags := []string{"--uri", address.String()}
	addIfSet := func(flag, value string) {
		if value != "" {
			flags = append(flags, flag, value)
		}
	}
	addIfSet("--tls-ca", tlsSettings.CAFile)
	addIfSet("--tls-cert", tlsSettings.CertFile)
	addIfSet("--tls-key", tlsSettings.KeyFile)
	if tlsSettings.ServerName != address.Hostname() { // the default needs no flag
		addIfSet("--tls-server-name", tlsSettings.ServerName)
	}
	return flags
}
