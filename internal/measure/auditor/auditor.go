// Package auditor makes a second account of a run, to hold the run's own against. It shares no code with the ledger, the audit or the
// broker's driver: it reads a plain log of publishes, the tables and the queues by itself, and adds up what it finds in the simplest way. So a
// mistake in one of the two accounts shows as a difference.
//
// It is made for runs of some thousand messages, all of which it keeps in memory, and knows nothing of parking lots and inboxes that forget.
package auditor

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"
)

// Run is where a run has left its messages, and how to get there.
type Run struct {
	Log         string      // the file of its publishes; see Log
	AMQP        string      // address of RabbitMQ, with user, password and virtual host
	Management  string      // address of its management API, with user and password
	NATS        string      // address of a NATS server, with user and password, in place of the two before; "" for RabbitMQ
	Kafka       string      // address of a Kafka broker, with user and password, in place of all these; "" for another
	AllowHosts  []string    // others to which it may lead
	SQS         string      // address of an SQS service, with key id and secret, in place of these; "" for another broker
	Credentials string      // file to log in with there, in place of both; "" for none
	TLS         *tls.Config // for all of them, where their addresses ask for it; nil trusts the system's roots
	Postgres    string      // address of the database
	Schema      string
	ID          string   // of the run, as its messages carry it
	Scope       string   // what keeps its queues apart: the virtual host, or the first word of its subjects, topics or queues
	Queues      []string // in which its messages may lie
	Parking     string   // the one of them that is the parking lot
	// Record calls each for every message that had effects at the service which handlers called; nil without one.
	Record func(each func(messageID string, effects int64))
}

// readTimeout bounds the reading of tables and queues, the wait for the broker's statistics included.
const readTimeout = time.Minute

// Audit reads all that a run has left, and returns the account of it. It is called when nothing works on the run's messages any more, and leaves
// them where they are.
func Audit(ctx context.Context, r Run) (*Account, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	b := book{}
	if err := errors.Join(b.readLog(r.Log), b.readTables(ctx, r)); err != nil {
		return nil, fmt.Errorf("auditor: %w", err)
	}
	read := b.readQueues
	switch {
	case r.NATS != "":
		read = b.readStreams
	case r.Kafka != "":
		read = b.readTopics
	case r.SQS != "":
		read = b.readSQS
	}
	held, err := read(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("auditor: %w", err)
	}
	return b.account(held), nil
}

// book is what is known of each message, by its sequence.
type book map[int64]*message

// message is what was found of one.
type message struct {
	offered, confirmed        bool  // by the log
	applied, refused, ignored int64 // rows of the effect log
	claimed                   bool
	ordered, unsent           bool // an order was written; its event lies in the outbox
	parked, queued            bool
	effects                   int64 // at the service
	intended                  bool  // its effect at the service is noted, and still to come
}

// lies notes that a message was found in a queue.
func (b book) lies(r Run, queue string, seq int64) {
	m := b.at(seq)
	m.parked = m.parked || queue == r.Parking
	m.queued = m.queued || queue != r.Parking
}

// at returns the message of a sequence.
func (b book) at(seq int64) *message {
	m := b[seq]
	if m == nil {
		m = &message{}
		b[seq] = m
	}
	return m
}
