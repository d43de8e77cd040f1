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

// ExternalCalls is the part that manages effects outside the database: the simulated HTTP service
// that handlers call, and the relay that makes the calls for them.
type ExternalCalls struct {
	part.None

	cfg      CallsConfig
	service  *remoteService // nil if the profile names a real service
	db       *postgres.DB   // for reading the relay's pending rows; nil without a relay
	relay    *intentRelay
	relaying part.Background

	relayErr error                  // why the relay did not finish
	messages sparse.Table[callMark] // by sequence; see Effect
}

// callMark is a set of flags about a message's external effect.
type callMark uint8

const (
	wasApplied   callMark = 1 << iota // the audit found it applied
	isPending                         // still pending in the relay at the end
	wasPerformed                      // the simulated service performed the effect
)

func (x *ExternalCalls) mark(seq int64, m callMark) { x.messages.Set(seq, x.messages.At(seq)|m) }

// CallsConfig configures ExternalCalls.
type CallsConfig struct {
	Run       string // run id
	Profile   *profile.Profile
	Postgres  func(conns int) postgres.Config // configures the relay's pool on the run's schema
	Command   func() *effect.Command          // the command that handlers pass deliveries to; nil for none
	Dead      func() bool                     // whether a server has died, so that draining is pointless
	Undrained func()                          // called if effects are left at the drain timeout
}

// relayPoll is the interval at which pending rows are counted during the drain. relayTimeout bounds
// the final count.
const (
	relayPoll    = 100 * time.Millisecond
	relayTimeout = 2 * time.Second
)

// NewExternalCalls starts the simulated service and builds the relay, if the profile asks for them.
// On error, nothing is left open.
func NewExternalCalls(ctx context.Context, cfg CallsConfig) (*ExternalCalls, error) {
	e, x := &cfg.Profile.Effect, &ExternalCalls{cfg: cfg}
	if e.UsesBuiltinEndpoint() {
		var err error
		if x.service, err = startRemoteService(e.Service, cfg.Run); err != nil {
			return nil, fmt.Errorf("effect.service: %w", err)
		}
	}
	if e.Via != profile.ViaIntent {
		return x, nil
	}
	var err error
	if x.db, err = postgres.Open(ctx, cfg.Postgres(1)); err != nil {
		x.Close()
		return nil, fmt.Errorf("database: %w", err)
	}
	x.relay = &intentRelay{task: intentTask{
		Postgres: cfg.Postgres(effect.RelayConnections), URL: x.url(e), Key: e.Key, BareKey: e.KeyFormat == profile.KeyBare,
	}}
	return x, nil
}

func (x *ExternalCalls) url(e *profile.Effect) string {
	if x.service != nil {
		return x.service.URL()
	}
	return e.URL
}

// HandlerEffect returns the effect that the workers should perform. It is none if a relay makes the
// calls, or in a later redrive, when the simulated service has ended with its run. The receiver may
// be nil.
func (x *ExternalCalls) HandlerEffect(e profile.Effect) profile.Effect {
	if e.Via == profile.ViaIntent || e.UsesBuiltinEndpoint() && x == nil {
		return profile.Effect{Kind: profile.EffectNone}
	}
	if x != nil {
		e.URL = x.url(&e)
	}
	return e
}

// Record returns an iterator over the messages that had effects at the simulated service, with
// their number. It returns nil without such a service.
func (x *ExternalCalls) Record() func(each func(messageID string, effects int64)) {
	if x == nil || x.service == nil {
		return nil
	}
	return func(each func(string, int64)) { x.service.Record(each) }
}

// Start implements part.Part.
func (x *ExternalCalls) Start(hard context.Context) error {
	if x.relay != nil {
		x.relaying.Start(hard, func(ctx context.Context) { x.relayErr = x.relay.Run(ctx) })
	}
	return nil
}

// Finish implements part.Part. It lets the relay perform the remaining effects, for up to
// drain.timeout, and then stops it.
func (x *ExternalCalls) Finish(ctx context.Context) {
	if x.relay == nil {
		return
	}
	defer x.relaying.Stop()
	ctx, cancel := context.WithTimeout(ctx, x.cfg.Profile.Drain.Timeout)
	defer cancel()
	for !x.cfg.Dead() {
		if n, err := effect.Pending(ctx, x.db.Pool()); err == nil && n == 0 {
			return
		}
		if !broker.Wait(ctx, relayPoll) {
			x.cfg.Undrained()
			return
		}
	}
}

// Effect records a message that the audit found applied, for comparison with the simulated
// service's record.
func (x *ExternalCalls) Effect(e postgres.EffectRow) {
	if x.service != nil && e.Applied > 0 && e.Seq >= 0 {
		x.mark(e.Seq, wasApplied)
	}
}

// Audit implements part.Part. It reads the effects that are still pending in the relay.
func (x *ExternalCalls) Audit(ctx context.Context, truth *ledger.Truth) error {
	if x.relay == nil {
		return nil
	}
	return effect.EachPending(ctx, x.db.Pool(), func(id string) {
		if _, seq, err := envelope.ParseMessageID(id); err == nil && seq < truth.Span() {
			x.mark(seq, isPending)
		}
	})
}

// Report implements part.Part. It compares the simulated service's record with the applied
// messages, under the same limits that the profile sets for database effects.
func (x *ExternalCalls) Report(_ *part.Outcome, res *result.Result, f *verdict.Findings) {
	e, allowed := &x.cfg.Profile.Effect, &x.cfg.Profile.Expect
	res.Effect = &result.Effect{Kind: e.Kind}
	x.reportCommand(res.Effect, f)
	x.reportRelay(res.Effect, f)
	if x.service == nil {
		if e.Kind == profile.EffectHTTP {
			f.Warn("remote-not-audited", "effects at %s cannot be audited, so duplicate and missing effects there were not checked", e.URL)
			suggestHTTPSettings(e, &res.Messages, f)
		}
		return
	}
	s := x.compare()
	res.Effect.Service = s
	if s.Duplicates > allowed.DuplicateEffects {
		f.Broken("remote-duplicates", "the service had %d duplicate effects, allowed %d: repeated calls "+
			"were not deduplicated by an idempotency key", s.Duplicates, allowed.DuplicateEffects)
	}
	if s.Missing > allowed.MissingEffects {
		f.Broken("remote-missing", "%d messages were applied without their effect at the service, allowed %d", s.Missing, allowed.MissingEffects)
	}
}

func (x *ExternalCalls) reportCommand(out *result.Effect, f *verdict.Findings) {
	c := x.cfg.Command()
	if c == nil {
		return
	}
	n := c.Counts()
	out.Command = &result.Command{Started: n.Started, Died: n.Died, Silent: n.Silent, Garbled: n.Garbled}
	if why := c.Trouble(); why != nil {
		f.Warn("command-failed", "the command did not respond to some deliveries; last error: %v", why)
	}
}

// reportRelay reports the relay's crashes, and its last error if effects are still pending.
func (x *ExternalCalls) reportRelay(out *result.Effect, f *verdict.Findings) {
	if x.relay == nil {
		return
	}
	out.RelayDeaths = new(x.relay.Deaths())
	if x.relayErr != nil {
		f.Invalid("relay-died", "%v", x.relayErr)
	}
	why := x.relay.LastError()
	if why == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), relayTimeout)
	defer cancel()
	if n, err := effect.Pending(ctx, x.db.Pool()); err != nil || n > 0 {
		f.Warn("effects-failed", "the relay did not finish the pending effects; last error: %s", why)
		suggestBareKey(&x.cfg.Profile.Effect, f)
	}
}

// compare reconciles the simulated service's record with the applied messages. An entry that
// matches none counts as unapplied.
func (x *ExternalCalls) compare() *result.Service {
	out := &result.Service{}
	out.Calls = x.service.Record(func(id string, effects int64) {
		out.Effects += effects
		out.Duplicates += effects - 1
		if _, seq, err := envelope.ParseMessageID(id); err == nil && x.messages.At(seq)&wasApplied != 0 {
			x.mark(seq, wasPerformed)
		} else {
			out.Unapplied++
		}
	})
	for _, m := range x.messages.All() {
		if m&wasApplied == 0 {
			continue
		}
		switch ledger.ExternalStatusOf(m&wasPerformed != 0, m&isPending != 0) {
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
func (x *ExternalCalls) Close() {
	if x.service != nil {
		_ = x.service.Close() // it holds only sockets
	}
	if x.db != nil {
		x.db.Close()
	}
}
