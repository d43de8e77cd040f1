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

// sources has what counts the service's effects outside PostgreSQL. Each field is nil if the run has no use for it.
type sources struct {
	dependency *standin.Dependency
	mail       *standin.Mail
	command    *process.Command
}

// startStandIns starts those whose placeholders the service has, and adds their addresses to servers.
func (u *System) startStandIns(servers *process.Servers) (err error) {
	p := &u.Profile.Service
	if p.Has(profile.SourceHTTP) {
		c := standin.DependencyConfig{Response: "{}", Headers: p.Dependency.Headers, Slots: p.Dependency.Slots}
		c.Remote = profile.Remote{Time: p.Dependency.Time, Busy: p.Dependency.Busy, Down: p.Dependency.Down}
		c.Key, _ = p.Dependency.KeyPlace()
		if p.Dependency.Response != "" { // validated with the profile
			c.Response = string(u.Files.Text(p.Dependency.Response))
		}
		dependency, err := standin.StartDependency(c)
		if err != nil {
			return sut.Errorf("start the stand-in for {{dependency}}: %w", err)
		}
		u.dependency = dependency
		servers.Dependency = dependency.URL
	}
	if p.Has(profile.SourceMail) {
		if u.mail, err = standin.StartMail(); err != nil {
			return sut.Errorf("start the stand-in for {{smtp_port}}: %w", err)
		}
		servers.SMTPHost = u.mail.Host
		servers.SMTPPort = u.mail.Port
	}
	return nil
}

// checkCommand runs service.done.command, if the profile has one, before the load.
func (u *System) checkCommand(ctx context.Context, c *process.Config) (err error) {
	done := &u.Profile.Service.Done
	if len(done.Command) == 0 {
		return nil
	}
	if u.Plan.InUse {
		c.Env, _ = process.Environment(&profile.UserService{}, &process.Servers{}) // it has no variable that could be invalid
	}
	u.command = &process.Command{Run: u.RunID, Args: done.Command, Key: done.Key, Service: c, Timeout: process.CommandTimeout}
	if err := u.command.Check(ctx); err != nil {
		u.service.Close()
		return sut.Errorf("%w", err)
	}
	return nil
}

// dependencyTarget returns what service.lost-response and dependency.down act on.
func (u *System) dependencyTarget() injector.Dependency {
	if u.dependency == nil {
		return nil
	}
	return u.dependency
}

// newEffects connects the sources to the run. It returns nil if there are none.
func (u *System) newEffects() *completion.Effects {
	w := &u.wiring
	counters := map[string]completion.Counter{}
	if u.Profile.Service.Has(profile.SourceEvent) {
		counters[profile.SourceEvent] = u.newEvents()
	}
	if u.command != nil {
		u.command.Span, counters[profile.SourceCommand] = w.Messages.Span, u.command
	}
	if u.dependency != nil {
		counters[profile.SourceHTTP] = completion.StandIn{Tally: u.dependency.Tally, Source: profile.SourceHTTP}
	}
	if u.mail != nil {
		counters[profile.SourceMail] = completion.StandIn{Tally: u.mail.Tally, Source: profile.SourceMail}
	}
	if u.dependency != nil || u.mail != nil || u.command != nil {
		u.teachNames(counters)
	}
	return completion.NewEffects(completion.EffectsConfig{
		Profile: u.Profile, Counters: counters, Messages: w.Messages, IsBad: func(seq int64) bool { return w.Load().IsBad(seq) },
		TypeOf:  func(seq int64) int { return w.Load().TypeOf(seq) },
		Pairing: u.Effects, ContentOf: u.Pairing.Contents().Content,
		RowsCount: func() bool { return u.Profile.Service.Done.Effects != "" || u.commits.KnowsEffects() },
	})
}

// teachNames lets the stand-ins and the command recognise a message as commits do.
func (u *System) teachNames(counters map[string]completion.Counter) {
	names := attribution.NewNames(u.RunID, u.Files.BusinessKeys(u.Profile), u.wiring.Messages.Span, u.Pairing.Contents())
	for _, c := range counters {
		if standIn, ok := c.(completion.StandIn); ok {
			standIn.Watch(names.FindEncoded)
		}
	}
	if u.command != nil {
		u.command.Find = func(line string) []int64 {
			if found := names.Find(line); len(found) > 0 || u.producer == nil {
				return found
			}
			return []int64{u.producer.OfEvent(line)}
		}
	}
	u.wiring.Add(&uuidLearner{names: names, wiring: &u.wiring})
}

// uuidLearner is the part that tells names the values of {{uuid}} in each message before it is sent.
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

func (s *sources) close() {
	if s.dependency != nil {
		_ = s.dependency.Close() // everything was counted
	}
	if s.mail != nil {
		_ = s.mail.Close()
	}
}
