// Package auditor builds an independent account of a run, to cross-check the run's own. It shares
// no code with package ledger, the run's own audit or the broker drivers: it reads a plain log of
// publishes, the tables and the queues itself, and adds them up in the simplest way. A bug in
// either account shows up as a difference.
//
// The effect log is the table in which the built-in workers add a row whenever they apply, refuse or ignore a message.
// The downstream is the HTTP service that their handlers may call. Type evidence has all that was read, by message.
//
// It is designed for runs of a few thousand messages, which it keeps in memory. It does not support
// runs in which parked messages or inbox rows expire.
package auditor

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"
)

// Run specifies where a run left its messages, and how to connect.
type Run struct {
	LogFile         string      // path of the publish log; see Log
	AMQP            string      // address of RabbitMQ, with user, password and virtual host
	Management      string      // address of its management API, with user and password
	NATS            string      // NATS address with user and password, instead of AMQP and Management
	Kafka           string      // Kafka address with user and password, instead of AMQP or NATS
	AllowHosts      []string    // hosts, besides the one in its address, that the Kafka cluster may advertise
	SQS             string      // SQS address with key id and secret, instead of AMQP, NATS or Kafka
	CredentialsFile string      // credentials file, instead of the credentials in the address; optional
	TLS             *tls.Config // for addresses that use TLS; nil trusts the system roots
	Postgres        string      // address of the database
	Schema          string      // schema of the run's tables
	ID              string      // run id, as in the messages
	Scope           string      // namespace: the virtual host, or the prefix of subjects, topics or queues
	Queues          []string    // queues that may hold the run's messages
	Parking         string      // the parking queue; one of Queues
	// ForEachEffect calls its argument for every message that had effects at the downstream service, which
	// the handlers call. It is nil without a downstream.
	ForEachEffect func(each func(messageID string, effects int64))
}

// readTimeout bounds reading the tables and queues, including the wait for the broker's statistics.
const readTimeout = time.Minute

// timeout returns the time limit of the run's audit. SQS gets more, since readSQS may have to outwait its counts.
func (r Run) timeout() time.Duration {
	if r.SQS != "" {
		return readTimeout + countsLag
	}
	return readTimeout
}

// Audit reads what a run left behind, and returns its account. Call it after all consumers have
// stopped. It leaves the messages in their queues.
func Audit(ctx context.Context, r Run) (*Account, error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout())
	defer cancel()
	ev := evidence{}
	if err := errors.Join(ev.readLog(r.LogFile), ev.readTables(ctx, r)); err != nil {
		return nil, fmt.Errorf("auditor: %w", err)
	}
	read := ev.readRabbitMQ
	switch {
	case r.NATS != "":
		read = ev.readStreams
	case r.Kafka != "":
		read = ev.readTopics
	case r.SQS != "":
		read = ev.readSQS
	}
	held, err := read(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("auditor: %w", err)
	}
	return ev.buildAccount(held), nil
}

// evidence holds what the auditor has found about each message, by sequence number.
type evidence map[int64]*message

// message is the evidence for one message.
type message struct {
	offered, confirmed        bool  // according to the publish log
	applied, refused, ignored int64 // number of rows of each kind in the effect log
	claimed                   bool  // its id is in the inbox
	hasOrder, unsent          bool  // its order was written; its event is unsent in the outbox
	parked, queued            bool
	downstreamEffects         int64 // number of effects at the downstream
	effectPending             bool  // its downstream effect is requested and pending
}

// foundIn records that a message was found in a queue.
func (ev evidence) foundIn(r Run, queue string, seq int64) {
	m := ev.messageAt(seq)
	m.parked = m.parked || queue == r.Parking
	m.queued = m.queued || queue != r.Parking
}

// messageAt returns the message with a sequence number, adding it if needed.
func (ev evidence) messageAt(seq int64) *message {
	m := ev[seq]
	if m == nil {
		m = &message{}
		ev[seq] = m
	}
	return m
}
