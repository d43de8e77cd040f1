package inventory

import (
	"context"
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/measure/sparse"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/workers/effect"
)

// ExternalCalls is what the run has of effects beyond the database: the service that handlers call, where it is our own, and the relay that
// calls it for them.
type ExternalCalls struct {
	part.None

	cfg      CallsConfig
	service  *service     // nil for a service that is not ours
	db       *postgres.DB // to see what the relay has left; nil without one
	relay    *intentRelay
	relaying part.Background

	died     error                  // why the relay did not get to the end
	messages sparse.Table[callMark] // by sequence, what is known of them; see Effect
}

// callMark says what is known of the effect of a message beyond the database.
type callMark uint8

const (
	wasApplied callMark = 1 << iota // by the audit
	isPending                       // the relay had still to see to it at the end
	wasHad                          // by the service
)

func (b *ExternalCalls) mark(seq int64, m callMark) { b.messages.Set(seq, b.messages.At(seq)|m) }

// CallsConfig is what the calls need of their run.
type CallsConfig struct {
	Run       string // its id
	Profile   *profile.Profile
	Postgres  func(conns int) postgres.Config // how the relay reaches the run's schema
	Command   func() *effect.Command          // that handlers give deliveries to; nil for none
	Dead      func() bool                     // whether a server has died: it tells nothing more
	Undrained func()                          // hears that effects were left when the drain's time was over
}

// relayPoll is how often the relay's rows are looked at in the end, and relayTimeout bounds one look when all is over.
const (
	relayPoll    = 100 * time.Millisecond
	relayTimeout = 2 * time.Second
)

// NewExternalCalls starts the service and makes the relay, as the profile asks for them. After an error nothing is left.
func NewExternalCalls(ctx context.Context, cfg CallsConfig) (*ExternalCalls, error) {
	e, b := &cfg.Profile.Effect, &ExternalCalls{cfg: cfg}
	if e.OwnService() {
		var err error
		if b.service, err = startService(e.Service, cfg.Run); err != nil {
			return nil, fmt.Errorf("effect.service: %w", err)
		}
	}
	if e.Via != profile.ViaIntent {
		return b, nil
	}
	var err error
	if b.db, err = postgres.Open(ctx, cfg.Postgres(1)); err != nil {
		b.Close()
		return nil, fmt.Errorf("database: %w", err)
	}
	b.relay = &intentRelay{task: intentTask{
		Postgres: cfg.Postgres(effect.RelayConnections), URL: b.url(e), Key: e.Key, BareKey: e.KeyFormat == profile.KeyBare,
	}}
	return b, nil
}

func (b *ExternalCalls) url(e *profile.Effect) string {
	if b.service != nil {
		return b.service.URL()
	}
	return e.URL
}

// OfHandlers returns the effect as the workers are to have it: none of their own where a relay calls, or where our service has ended
// with its run and the messages are redriven later. It may be called on nil.
func (b *ExternalCalls) OfHandlers(e profile.Effect) profile.Effect {
	if e.Via == profile.ViaIntent || e.OwnService() && b == nil {
		return profile.Effect{Kind: profile.EffectNone}
	}
	if b != nil {
		e.URL = b.url(&e)
	}
	return e
}

// Record returns what tells of each message that our service has heard of, and how many effects it had; nil where there is no such service.
func (b *ExternalCalls) Record() func(each func(messageID string, effects int64)) {
	if b == nil || b.service == nil {
		return nil
	}
	return func(each func(string, int64)) { b.service.Record(each) }
}

// Start implements part.Part.
func (b *ExternalCalls) Start(hard context.Context) error {
	if b.relay != nil {
		b.relaying.Begin(hard, func(ctx context.Context) { b.died = b.relay.Run(ctx) })
	}
	return nil
}

// Finish implements part.Part: it lets the relay have the effects that are left, for as long as the profile's drain allows, and ends it.
func (b *ExternalCalls) Finish(ctx context.Context) {
	if b.relay == nil {
		return
	}
	defer b.relaying.End()
	ctx, cancel := context.WithTimeout(ctx, b.cfg.Profile.Drain.Timeout)
	defer cancel()
	for !b.cfg.Dead() {
		if n, err := effect.Pending(ctx, b.db.Pool()); err == nil && n == 0 {
			return
		}
		if !broker.Wait(ctx, relayPoll) {
			b.cfg.Undrained()
			return
		}
	}
}

// Effect notes a message that the audit has found applied, where the service's record is to be held against it.
func (b *ExternalCalls) Effect(e postgres.EffectRow) {
	if b.service != nil && e.Applied > 0 && e.Seq >= 0 {
		b.mark(e.Seq, wasApplied)
	}
}

// Audit implements part.Part: it reads which effects the relay has left.
func (b *ExternalCalls) Audit(ctx context.Context, truth *ledger.Truth) error {
	if b.relay == nil {
		return nil
	}
	return effect.EachPending(ctx, b.db.Pool(), func(id string) {
		if _, seq, err := envelope.ParseMessageID(id); err == nil && seq < truth.Span() {
			b.mark(seq, isPending)
		}
	})
}

// Report implements part.Part. The service's record is held against what was applied, and its effects to what the profile allows of those in
// the database.
func (b *ExternalCalls) Report(_ *part.Outcome, res *result.Result, f *verdict.Findings) {
	e, allowed := &b.cfg.Profile.Effect, &b.cfg.Profile.Expect
	res.Effect = &result.Effect{Kind: e.Kind}
	b.reportCommand(res.Effect, f)
	b.reportRelay(res.Effect, f)
	if b.service == nil {
		if e.Kind == profile.EffectHTTP {
			f.Warn("remote-not-audited", "what %s did is its own to know: neither duplicate nor missing effects there were looked for", e.URL)
			suggestHTTPSettings(e, &res.Messages, f)
		}
		return
	}
	s := b.compare()
	res.Effect.Service = s
	if s.Duplicates > allowed.DuplicateEffects {
		f.Broken("remote-duplicates", "the service had %d effects beyond the first of a message, allowed %d: calls that came again "+
			"were not known by a key", s.Duplicates, allowed.DuplicateEffects)
	}
	if s.Missing > allowed.MissingEffects {
		f.Broken("remote-missing", "%d messages were applied without their effect at the service, allowed %d", s.Missing, allowed.MissingEffects)
	}
}

func (b *ExternalCalls) reportCommand(out *result.Effect, f *verdict.Findings) {
	c := b.cfg.Command()
	if c == nil {
		return
	}
	n := c.Counts()
	out.Command = &result.Command{Started: n.Started, Died: n.Died, Silent: n.Silent, Garbled: n.Garbled}
	if why := c.Trouble(); why != nil {
		f.Warn("command-failed", "some deliveries got no answer from the command; the last time: %v", why)
	}
}

// reportRelay says why effects are still to be had, where the relay has a reason.
func (b *ExternalCalls) reportRelay(out *result.Effect, f *verdict.Findings) {
	if b.relay == nil {
		return
	}
	out.RelayDeaths = new(b.relay.Deaths())
	if b.died != nil {
		f.Invalid("relay-died", "%v", b.died)
	}
	why := b.relay.Trouble()
	if why == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), relayTimeout)
	defer cancel()
	if n, err := effect.Pending(ctx, b.db.Pool()); err != nil || n > 0 {
		f.Warn("effects-failed", "the relay did not get to the end of the effects that were noted; it said last: %s", why)
		suggestBareKey(&b.cfg.Profile.Effect, f)
	}
}

// compare reads the record. What of it belongs to no message of the run has a sequence that none has, and counts as unapplied.
func (b *ExternalCalls) compare() *result.Service {
	out := &result.Service{}
	out.Calls = b.service.Record(func(id string, effects int64) {
		out.Effects += effects
		out.Duplicates += effects - 1
		if _, seq, err := envelope.ParseMessageID(id); err == nil && b.messages.At(seq)&wasApplied != 0 {
			b.mark(seq, wasHad)
		} else {
			out.Unapplied++
		}
	})
	for _, m := range b.messages.All() {
		if m&wasApplied == 0 {
			continue
		}
		switch ledger.EffectBeyond(m&wasHad != 0, m&isPending != 0) {
		case ledger.EffectPending:
			out.Pending++
		case ledger.EffectMissing:
			out.Missing++
		default:
		}
	}
	return out
}

// Close implements part.Part.
func (b *ExternalCalls) Close() {
	if b.service != nil {
		_ = b.service.Close() // it holds nothing but sockets
	}
	if b.db != nil {
		b.db.Close()
	}
}
