package userservice

import (
	"context"

	"spillway/internal/event"
	"spillway/internal/fault/injector"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/standin"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
)

// sources holds the counters of the service's effects outside PostgreSQL. A field is nil if the run does not need it.
type sources struct {
	*sut.Env

	dependency *standin.Dependency
	mail       *standin.Mail
	command    *process.Command
}

// startStandIns starts the stand-ins whose placeholders the service uses, and adds their addresses to servers.
func (src *sources) startStandIns(servers *process.Servers) (err error) {
	p := &src.Profile.Service
	if p.Has(profile.SourceHTTP) {
		c := standin.DependencyConfig{Response: "{}", Headers: p.Dependency.Headers, Slots: p.Dependency.Slots}
		c.Remote = profile.Remote{Time: p.Dependency.Time, Busy: p.Dependency.Busy, Down: p.Dependency.Down}
		c.Key, _ = p.Dependency.KeyPlace()
		if p.Dependency.Response != "" { // validated with the profile
			c.Response = string(src.Files.Text(p.Dependency.Response))
		}
		dependency, err := standin.StartDependency(c)
		if err != nil {
			return sut.Errorf("start the mock server for {{dependency}}: %w", err)
		}
		src.dependency = dependency
		servers.Dependency = dependency.URL
	}
	if p.Has(profile.SourceMail) {
		if src.mail, err = standin.StartMail(); err != nil {
			return sut.Errorf("start the mock server for {{smtp_port}}: %w", err)
		}
		servers.SMTPHost = src.mail.Host
		servers.SMTPPort = src.mail.Port
	}
	return nil
}

// checkCommand runs service.done.command, if the profile has one, before the load.
func (src *sources) checkCommand(ctx context.Context, c *process.Config) (err error) {
	done := &src.Profile.Service.Done
	if len(done.Command) == 0 {
		return nil
	}
	if src.Plan.InUse {
		c.Env, _ = process.Environment(&profile.UserService{}, &process.Servers{}) // it has no variable that could be invalid
	}
	src.command = &process.Command{Run: src.RunID, Args: done.Command, Key: done.Key, Service: c, Timeout: process.CommandTimeout}
	if err := src.command.Check(ctx); err != nil {
		return sut.Errorf("%w", err)
	}
	return nil
}

// dependencyTarget returns what service.lost-response and dependency.down act on.
func (src *sources) dependencyTarget() injector.Dependency {
	if src.dependency == nil {
		return nil
	}
	return src.dependency
}

// newEffects connects the sources to the run. It returns nil if there are none, or if the run ends at the queue.
func (ev *evidence) newEffects() *completion.Effects {
	if ev.Profile.EndsAtQueue() {
		return nil
	}
	w := &ev.wiring
	src := ev.service.sources
	counters := map[string]completion.Counter{}
	if ev.Profile.Service.Has(profile.SourceEvent) {
		counters[profile.SourceEvent] = ev.newEvents()
	}
	if src.command != nil {
		src.command.Span = w.Messages.Span
		counters[profile.SourceCommand] = src.command
	}
	if src.dependency != nil {
		counters[profile.SourceHTTP] = completion.StandIn{Tally: src.dependency.Tally, Source: profile.SourceHTTP}
	}
	if src.mail != nil {
		counters[profile.SourceMail] = completion.StandIn{Tally: src.mail.Tally, Source: profile.SourceMail}
	}
	if src.dependency != nil || src.mail != nil || src.command != nil {
		ev.teachNames(counters)
	}
	return completion.NewEffects(completion.EffectsConfig{
		Profile: ev.Profile, Counters: counters, Messages: w.Messages, IsBad: func(seq int64) bool { return w.Load().IsBad(seq) },
		TypeOf:  func(seq int64) int { return w.Load().TypeOf(seq) },
		Pairing: ev.EffectPairing, DrillSeqOf: ev.WritePairing.MessageOrder().DrillSeq,
		RowsCount: func() bool { return ev.Profile.Service.Done.Effects != "" || ev.commits.KnowsEffects() },
	})
}

// teachNames lets the stand-ins and the command recognise a message by its id, business key or {{uuid}}.
func (ev *evidence) teachNames(counters map[string]completion.Counter) {
	names := attribution.NewNames(ev.RunID, ev.Files.BusinessKeys(ev.Profile), ev.wiring.Messages.Span, ev.WritePairing.MessageOrder())
	for _, c := range counters {
		if standIn, ok := c.(completion.StandIn); ok {
			standIn.Watch(names.FindEncoded)
		}
	}
	if ev.service.sources.command != nil {
		ev.service.sources.command.Find = func(line string) []int64 {
			if found := names.Find(line); len(found) > 0 || ev.service.producer == nil {
				return found
			}
			return []int64{ev.service.producer.OfEvent(line)}
		}
	}
	ev.wiring.Add(&uuidLearner{names: names, wiring: &ev.wiring})
}

// uuidLearner is the part that adds each message's values of {{uuid}} to an attribution.Names before it is sent.
type uuidLearner struct {
	lifecycle.None
	event.NopLoad
	names  *attribution.Names
	wiring *sut.Wiring
}

// Arrived implements event.LoadObserver.
func (l *uuidLearner) Arrived(e event.Arrival) {
	l.names.Learn(e.Seq, l.wiring.Load().Text(e.Seq, e.Scheduled))
}

func (src *sources) close() {
	if src.dependency != nil {
		_ = src.dependency.Close() // everything was counted
	}
	if src.mail != nil {
		_ = src.mail.Close()
	}
}
