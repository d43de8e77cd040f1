// Package commits is the part of a run that reads the commits of a user's service. It tells when each
// message took effect, and without service.done which ones did. It also
// holds a commit for the faults that strike there. Package writes judges the commits.
//
// Invariant: if a commit may have been missed, none is evidence.
//
// Terms:
//   - service.done is the profile key that tells which messages were handled. A profile without it is "unchecked".
//   - A tally is all rows that a run has changed. A pairing connects a drill to its reference runs, to compare tallies.
//   - The truth (account.Truth) is where the audit has found each message.
//   - A message is in hand from its delivery until the service settles it. A commit that names only a customer order
//     is credited to the message of that order that was in hand.
//   - A message is exposed if a fault may have reached it.
//   - A job is background work of the service, which finishes rows that a handler has stored.
//   - The shape of a transaction is the list of its tables and operations.
package commits

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/ledger"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// Config configures an Observer.
type Config struct {
	Run               string
	SetUpAt           time.Time // when the set-up of the database began
	Profile           *profile.Profile
	Reader            decoding.Config
	Keys              []envelope.Key
	OrderKeys         []envelope.Key                  // see attribution.Names.AddOrderKeys
	Pairing           *Pairing                        // nil unless the run's writes are compared with another's
	KeepsValues       bool                            // keep the rows even without a Pairing, for a gate
	JobLimit          time.Duration                   // how long a job may take; 0 if the user has not said
	AwaitTransactions func(ctx context.Context) error // waits for the open transactions that have written
}

// Wiring is what an Observer needs of the assembled run.
type Wiring struct {
	TypeOf       func(seq int64) int                // the index of a message's type in message.versions
	FirstOfOrder func(order int64) (drillSeq int64) // see attribution.Names.AddOrderKeys

	Clock       *event.Clock
	Messages    Messages
	IsBad       func(seq int64) bool                      // whether load.bad made a message invalid
	Rejected    func(seq int64) bool                      // whether the service was seen to reject it for good
	MayDiscard  func(seq int64) bool                      // see writes.Evidence
	HasJob      func() bool                               // whether the service was seen to have a job; may be nil
	Text        func(seq int64, due time.Duration) string // renders a message
	Turns       func() *writes.Turns                      // when each message was delivered and settled; may be nil
	AggregateOf writes.AggregateOf                        // the customer order of a message
	// InHand returns the messages that the service held of an order, given by its first message. It may be nil.
	InHand func(first int64, at time.Time) []int64
	Failed func(seq int64) bool // whether an attempt at a message was seen to fail
	// Committed receives each commit that names a message, with the tables that it changed.
	Committed func(seq int64, at time.Duration, shape string, tx *attribution.Transaction)
	// Transaction, if not nil, receives every commit.
	Transaction func(tx *attribution.Transaction)
}

// Messages is the part of the ledger that an Observer reads.
type Messages interface {
	Span() int64
	Counts() ledger.Counts
	account.Messages
}

// Observer reads the commits. Call Open, then Wire.
type Observer struct {
	lifecycle.None
	event.NopLoad

	cfg     Config
	wiring  Wiring
	reader  *decoding.Reader
	reading lifecycle.Background
	names   *attribution.Names
	tx      *attribution.Transaction // belongs to the reader's goroutine
	sampled bool                     // the sample is full; belongs to the reader's goroutine
	hold    atomic.Pointer[holdRequest]

	named        atomic.Bool           // a commit has named a message
	abandoned    atomic.Bool           // see Abandon
	finished     atomic.Bool           // the reader is closed
	withoutUUIDs atomic.Bool           // a valid message had no {{uuid}}, so Arrived stops rendering messages
	asynchronous atomic.Bool           // a commit of a message did not wait for the disk
	gap          atomic.Pointer[error] // why commits may have been missed; nil if none was
	lastExposed  atomic.Int64          // the last message that a fault may have reached
	exposedUntil time.Duration         // messages that are due until then are exposed
	failures     atomic.Int64          // calls of FailWrites

	mu      sync.Mutex // guards log, paths, kept, tally, sample and written
	rules   rows.Rules
	log     *attribution.Log
	kept    *attribution.Tally // the changed rows, for a pairing or for KeepsValues; otherwise nil
	tally   *attribution.Tally // the same as kept in a drill or a reference run; otherwise nil
	paths   *attribution.Paths // the kinds of commit that the service makes, which a fault should all hit
	sample  attribution.Sample // what the first commits wrote
	written map[string]bool    // up to writes.MaxTables, including ignored ones

	waited    time.Duration // for the job; see AwaitsJob
	unlogged  []string      // UNLOGGED tables, whose writes no commit shows
	schema    []result.TableSchema
	judgement writes.Judgement // set by Reconcile
	compared  atomic.Bool      // judgement.Compared, for the goroutine that serves metrics
}

// Open starts to keep the commits of a service that is ready. The error says why they cannot be read.
func Open(ctx context.Context, c Config) (*Observer, error) {
	if c.Pairing != nil || c.KeepsValues {
		if err := decoding.LogOldRows(ctx, c.Reader.Pool); err != nil {
			return nil, err
		}
	}
	reader, err := decoding.Open(ctx, c.Reader)
	if err != nil {
		return nil, err
	}
	w := &c.Profile.Service.Writes
	return &Observer{cfg: c, reader: reader, rules: rows.Rules{Effects: w.Effects, Ignore: w.Ignore}, exposedUntil: exposedUntil(c.Profile)}, nil
}

// Wire connects the observer to the run.
func (o *Observer) Wire(w Wiring) {
	o.wiring = w
	o.log = attribution.NewLog(&o.rules)
	o.log.TypeOf = w.TypeOf
	o.paths = attribution.NewPaths(&o.rules)
	o.written = map[string]bool{}
	o.names = attribution.NewNames(o.cfg.Run, o.cfg.Keys, w.Messages.Span, o.cfg.Pairing.MessageOrder())
	o.names.AddOrderKeys(o.cfg.Run, o.cfg.OrderKeys, w.FirstOfOrder)
	o.tx = attribution.NewTransaction(o.names)
	if o.cfg.Pairing != nil || o.cfg.KeepsValues {
		o.kept = attribution.NewTally(&o.rules, o.names, o.cfg.SetUpAt)
		o.tx = o.kept.NewTransaction()
	}
	if o.cfg.Pairing != nil {
		o.tally = o.kept
	}
}

// Arrived implements event.LoadObserver. It comes before the message is sent.
func (o *Observer) Arrived(e event.Arrival) {
	if e.Scheduled <= o.exposedUntil {
		o.lastExposed.Store(max(o.lastExposed.Load(), e.Seq))
	}
	if o.withoutUUIDs.Load() {
		return
	}
	// A row may name the message by a {{uuid}} of its body. If a valid message has none, the template is taken to have
	// none. An invalid message proves nothing about the template.
	hasUUIDs := o.names.Learn(e.Seq, o.wiring.Text(e.Seq, e.Scheduled))
	if !hasUUIDs && !o.wiring.IsBad(e.Seq) {
		o.withoutUUIDs.Store(true)
	}
}

// Start implements lifecycle.Part.
func (o *Observer) Start(hardStopCtx context.Context) error {
	o.reading.Start(hardStopCtx, func(ctx context.Context) {
		o.reader.Run(ctx, handler{o, ctx.Done()})
		if ctx.Err() == nil { // nobody stopped the reader, so it has failed
			o.gap.CompareAndSwap(nil, new(o.reader.Err()))
		}
	})
	return nil
}

// handler implements decoding.Handler.
type handler struct {
	*Observer
	stopped <-chan struct{}
}

func (h handler) Begin() { h.tx.Reset() }

func (h handler) Change(c *decoding.Change) {
	h.tx.Add(c)
	if !h.sampled {
		h.mu.Lock()
		hasRoom := h.sample.Add(c, h.names)
		h.sampled = !hasRoom
		h.mu.Unlock()
	}
}

// Commit records the transaction, passes it on to the run, and then blocks if a fault wants to hold this commit.
func (h handler) Commit(c decoding.Commit) {
	messageType := h.attribute(c.At)
	h.mu.Lock()
	beyondBookkeeping := h.log.Add(h.tx, c.At) // true if it wrote a table that is not ignored
	if beyondBookkeeping {
		h.paths.Add(h.tx, messageType, c.XID)
	}
	if h.kept != nil {
		h.kept.Add(h.tx, c.At, beyondBookkeeping)
	}
	h.named.Store(h.log.NamesAny())
	for _, table := range h.tx.Tables() {
		if len(h.written) < writes.MaxTables {
			h.written[table] = true
		}
	}
	h.mu.Unlock()
	shape := h.tx.Shape()
	messages := h.tx.Messages()
	if c.Asynchronous && beyondBookkeeping && len(messages) > 0 {
		h.asynchronous.Store(true)
	}
	for _, seq := range messages {
		h.wiring.Committed(seq, h.wiring.Clock.Offset(c.At), shape, h.tx)
	}
	if h.wiring.Transaction != nil {
		h.wiring.Transaction(h.tx)
	}
	h.holdIfRequested(messageType, c)
}

// mayHaveMissedCommits reports whether reading has failed, so that no commit is evidence.
func (o *Observer) mayHaveMissedCommits() bool { return o.gap.Load() != nil }

// Names reports whether the commits tell which messages were handled: some have named a message, and
// none was missed. The observer may be nil.
func (o *Observer) Names() bool { return o.MayName() && o.named.Load() }

// MayName reports whether Names is true, or may become so. The observer may be nil.
func (o *Observer) MayName() bool { return o != nil && o.gap.Load() == nil && !o.abandoned.Load() }

// Count returns the number of commits so far that changed a row. The observer may be nil.
func (o *Observer) Count() int64 {
	if o == nil {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.log.Commits()
}

// Abandon gives up waiting for a first commit that names a message, so that Names and MayName are false from then on.
// It does nothing if there has been such a commit.
func (o *Observer) Abandon() {
	if !o.named.Load() {
		o.abandoned.Store(true)
	}
}

// catchUpTimeout is how long a poll waits for the reader.
const catchUpTimeout = 100 * time.Millisecond

// CatchUp waits briefly for the commits that were made before the call.
func (o *Observer) CatchUp(ctx context.Context) error {
	if !o.MayName() || o.finished.Load() {
		return nil
	}
	return o.reader.CatchUp(ctx, catchUpTimeout)
}

// Open returns the open messages: those that a commit has named, and for which Forget was not called yet.
func (o *Observer) Open() []writes.Progress {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.log.Open()
}

// Times returns the times of a message's commits; see attribution.Log.Times. The observer may be nil.
func (o *Observer) Times(seq int64, notBefore, ack time.Time) attribution.Times {
	if !o.MayName() {
		return attribution.Times{}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.log.Times(seq, notBefore, ack)
}

// Forget releases the times of a message. The observer may be nil.
func (o *Observer) Forget(seq int64) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.log.Close(seq)
}

// ClockError returns by how much the time of a commit may be off.
func (o *Observer) ClockError(at time.Time) time.Duration { return o.reader.ClockError(at) }

// hasComparableRows reports whether this is a drill or a reference run, and has read all commits so far.
func (o *Observer) hasComparableRows() bool { return o.tally != nil && o.gap.Load() == nil }

// Quiet reports whether the service has stopped writing, as far as a comparison needs to know. Call it
// until it is true or the time is up, and then stop the service.
func (o *Observer) Quiet(drained time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.hasComparableRows() || o.tally.IsQuiet(drained, o.wiring.Messages.Counts().Offered)
}

// AwaitsJob reports whether rows of a drill still await the service's job. waited is the time since the load ended.
// The audit compares its last value with JobLimit.
func (o *Observer) AwaitsJob(waited time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waited = waited
	return o.hasComparableRows() && len(o.tally.Unfinished(o.cfg.Pairing.JobEndings, o.wiring.IsBad)) > 0
}

// finishTimeout bounds the wait for the last commits. The server decodes a million rows in some seconds.
const finishTimeout = 3 * time.Minute

// Finish implements lifecycle.Part. The service has exited, so it reads the last commits.
func (o *Observer) Finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	if o.gap.Load() == nil {
		if err := o.readRest(ctx); err != nil {
			o.gap.CompareAndSwap(nil, &err)
		}
	}
	o.Close()
}

func (o *Observer) readRest(ctx context.Context) (err error) {
	o.cfg.Reader.Pool.Reset() // a fault may have broken its connections
	if err := o.cfg.AwaitTransactions(ctx); err != nil {
		return err
	}
	if o.unlogged, err = decoding.Unlogged(ctx, o.cfg.Reader.Pool); err != nil {
		return fmt.Errorf("list the unlogged tables: %w", err)
	}
	if err := o.reader.Sync(ctx); err != nil {
		return err
	}
	if o.kept == nil { // the schema is needed only to compare rows
		return nil
	}
	return o.readSchema(ctx)
}

// Close implements lifecycle.Part. It removes the replication slot, which would make the server keep its WAL.
func (o *Observer) Close() {
	o.finished.Store(true)
	o.reading.Stop()
	o.reader.Close()
}
