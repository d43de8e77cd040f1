package workload

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/workers/effect"
)

// ExternalCalls is the part that manages effects outside the database: the simulated HTTP service that handlers
// call, and an optional relay. With effect.via set to "intent", a handler makes no call itself. It commits a row that
// requests the call, and that row is pending until the relay has made it.
type ExternalCalls struct {
	lifecycle.None

	cfg      CallsConfig
	service  *remoteService // nil if the profile names a real service
	db       *postgres.DB   // for reading the relay's pending rows; nil without a relay
	relay    *intentRelay
	relaying lifecycle.Background

	relayErr error                  // why the relay did not finish
	marks    sparse.Table[callMark] // by sequence number; Effect and Audit set flags for compare
}

// callMark is a set of flags about a message's external effect.
type callMark uint8

const (
	wasApplied   callMark = 1 << iota // the audit found the message applied
	isPending                         // still pending in the relay at the end
	wasPerformed                      // the simulated service performed the effect
)

func (m callMark) has(flag callMark) bool { return m&flag != 0 }

func (ec *ExternalCalls) mark(seq int64, m callMark) { ec.marks.Set(seq, ec.marks.At(seq)|m) }

// CallsConfig configures ExternalCalls.
type CallsConfig struct {
	Run            string // run id
	Profile        *profile.Profile
	Postgres       func(conns int) postgres.Config // configures the relay's pool on the run's schema
	Command        func() *effect.Command          // returns the command that handlers pass deliveries to, or nil
	ServerDied     func() bool                     // whether a server has died, so that draining is pointless
	OnDrainTimeout func()                          // called if effects are left at the drain timeout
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
	e := &cfg.Profile.Effect
	x := &ExternalCalls{cfg: cfg}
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
		Postgres: cfg.Postgres(effect.RelayConnections), URL: cmp.Or(x.SimulatedURL(), e.URL), Key: e.Key, BareKey: e.KeyFormat == profile.KeyBare,
	}}
	return x, nil
}

// SimulatedURL returns the address of the simulated service, or "" if the profile names a real one.
func (ec *ExternalCalls) SimulatedURL() string {
	if ec.service == nil {
		return ""
	}
	return ec.service.URL()
}

// HandlerEffect returns the effect that the workers should perform. simulatedURL is "" if no simulated service runs, as
// in a redrive after the run.
func HandlerEffect(e profile.Effect, simulatedURL string) profile.Effect {
	relayCalls := e.Via == profile.ViaIntent
	serviceHasEnded := e.UsesBuiltinEndpoint() && simulatedURL == ""
	if relayCalls || serviceHasEnded {
		return profile.Effect{Kind: profile.EffectNone}
	}
	e.URL = cmp.Or(simulatedURL, e.URL)
	return e
}

// PerformedEffects returns an iterator over the messages that had effects at the simulated service, with
// their number. It returns nil without such a service.
func (ec *ExternalCalls) PerformedEffects() func(each func(messageID string, effects int64)) {
	if ec.service == nil {
		return nil
	}
	return func(each func(string, int64)) { ec.service.EachEffect(each) }
}

// Start implements lifecycle.Part.
func (ec *ExternalCalls) Start(hardStopCtx context.Context) error {
	if ec.relay != nil {
		ec.relaying.Start(hardStopCtx, func(ctx context.Context) { ec.relayErr = ec.relay.Run(ctx) })
	}
	return nil
}

// Finish implements lifecycle.Part. It lets the relay perform the remaining effects, for up to
// drain.timeout, and then stops it.
func (ec *ExternalCalls) Finish(ctx context.Context) {
	if ec.relay == nil {
		return
	}
	defer ec.relaying.Stop()
	ctx, cancel := context.WithTimeout(ctx, ec.cfg.Profile.Drain.Timeout)
	defer cancel()
	for !ec.cfg.ServerDied() {
		if ec.isRelayDone(ctx) {
			return
		}
		if !broker.Wait(ctx, relayPoll) {
			ec.cfg.OnDrainTimeout()
			return
		}
	}
}

// isRelayDone reports whether the relay is known to have no pending rows.
func (ec *ExternalCalls) isRelayDone(ctx context.Context) bool {
	pending, err := effect.Pending(ctx, ec.db.Pool())
	return err == nil && pending == 0
}

// Effect records a message that the audit found applied, for comparison with the simulated
// service's record.
func (ec *ExternalCalls) Effect(e postgres.EffectRow) {
	if ec.service != nil && e.Applied > 0 && e.Seq >= 0 {
		ec.mark(e.Seq, wasApplied)
	}
}

// Audit implements lifecycle.Part. It reads the effects that are still pending in the relay.
func (ec *ExternalCalls) Audit(ctx context.Context, truth *account.Truth) error {
	if ec.relay == nil {
		return nil
	}
	return effect.EachPending(ctx, ec.db.Pool(), func(id string) {
		if _, seq, err := envelope.ParseMessageID(id); err == nil && seq < truth.Span() { // a message that was offered
			ec.mark(seq, isPending)
		}
	})
}

// Report implements lifecycle.Part. It compares the simulated service's record with the applied
// messages.
func (ec *ExternalCalls) Report(_ *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	e := &ec.cfg.Profile.Effect
	res.Effect = &result.Effect{Kind: e.Kind}
	ec.reportCommand(res.Effect, f)
	ec.reportRelay(res.Effect, f)
	if ec.service == nil {
		if e.Kind == profile.EffectHTTP {
			f.Warn(result.CodeRemoteNotAudited, "effects at %s cannot be audited, so duplicate and missing effects there were not checked", e.URL)
			suggestHTTPSettings(e, &res.Messages, f)
		}
		return
	}
	res.Effect.Service = ec.compare()
	f.RemoteEffects(res.Effect.Service, &ec.cfg.Profile.Expect)
}

func (ec *ExternalCalls) reportCommand(out *result.Effect, f *validate.Findings) {
	c := ec.cfg.Command()
	if c == nil {
		return
	}
	n := c.Counts()
	out.Command = &result.Command{Started: n.Started, Died: n.Died, Silent: n.Silent, Garbled: n.Garbled}
	if lastErr := c.Trouble(); lastErr != nil {
		f.Warn(result.CodeCommandFailed, "the command did not respond to some deliveries").
			WithDetail("last error: %v", lastErr)
	}
}

// reportRelay reports the relay's crashes, and its last error if effects are still pending.
func (ec *ExternalCalls) reportRelay(out *result.Effect, f *validate.Findings) {
	if ec.relay == nil {
		return
	}
	out.RelayDeaths = new(ec.relay.Deaths())
	if ec.relayErr != nil {
		f.Invalid(result.CodeRelayDied, "%v", ec.relayErr)
	}
	lastErr := ec.relay.LastError()
	if lastErr == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), relayTimeout)
	defer cancel()
	if !ec.isRelayDone(ctx) {
		f.Warn(result.CodeEffectsFailed, "the relay did not finish the pending effects").
			WithDetail("last error: %s", lastErr)
		suggestBareKey(&ec.cfg.Profile.Effect, f)
	}
}

// compare reconciles the simulated service's record with the messages that were applied in the
// database. It first finds the effects without an applied message, and then the applied messages without an effect.
func (ec *ExternalCalls) compare() *result.Service {
	out := &result.Service{}
	out.Calls = ec.service.EachEffect(func(id string, effects int64) {
		out.Effects += effects
		out.Duplicates += effects - 1
		if _, seq, err := envelope.ParseMessageID(id); err == nil && ec.marks.At(seq).has(wasApplied) {
			ec.mark(seq, wasPerformed)
		} else {
			out.Unapplied++
		}
	})
	for _, m := range ec.marks.All() {
		if !m.has(wasApplied) {
			continue
		}
		switch account.ExternalStatusOf(m.has(wasPerformed), m.has(isPending)) {
		case account.EffectPending:
			out.Pending++
		case account.EffectMissing:
			out.Missing++
		default:
		}
	}
	return out
}

// Close implements lifecycle.Part.
func (ec *ExternalCalls) Close() {
	if ec.service != nil {
		_ = ec.service.Close() // the service holds only sockets
	}
	if ec.db != nil {
		ec.db.Close()
	}
}

// suggestHTTPSettings suggests the settings for a service that expects its idempotency key without
// quotes, or that refuses orders with status 409. It guesses from message counts, since handlers in
// other processes do not report HTTP statuses.
func suggestHTTPSettings(e *profile.Effect, m *result.Messages, f *validate.Findings) {
	handlersSendKey := e.Key && e.Via != profile.ViaIntent
	unfinished := m.Parked + m.QueuedAtEnd + result.OrZero(m.GivenUp)
	if !handlersSendKey || unfinished <= 0 {
		return
	}
	if noneHandled := m.Applied+m.Refused == 0; noneHandled {
		suggestBareKey(e, f)
	}
	retries409 := e.Conflict == profile.ConflictBusy
	if retries409 && m.RetriesScheduled > 0 {
		f.Warn(result.CodeEffectConflict, "messages were retried, and %d are still queued or parked. A 409 response is retried: "+
			"if your service refuses orders with 409, set effect.conflict: refused", unfinished)
	}
}

// suggestBareKey suggests an unquoted idempotency key, for a run whose calls kept failing.
func suggestBareKey(e *profile.Effect, f *validate.Findings) {
	if e.Key && e.KeyFormat == profile.KeyQuoted && !e.UsesBuiltinEndpoint() {
		f.Warn(result.CodeEffectKeyFormat, "calls to the service failed. The Idempotency-Key header is sent in double quotes: "+
			"if your service expects the id alone, set effect.key_format: bare")
	}
}
