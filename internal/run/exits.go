package run

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/stack"
	"spillway/internal/sut"
)

// serverExits records which of the servers that spillway started have exited unexpectedly. Such an
// exit invalidates the run.
type serverExits struct {
	mu   sync.Mutex // guards list
	list []stack.Exit
}

// follow watches the servers until ctx is done. It calls onExit when a server that the run depends
// on exits, because further load would measure nothing. Prometheus and external servers do not
// count.
func (e *serverExits) follow(ctx context.Context, srv *servers, onExit func()) {
	if srv.opts.Servers.Control == nil {
		return
	}

	for exit := range srv.opts.Servers.Control.Exits(ctx) {
		srv.Logf("%v", exit)
		if exit.Service == stack.Prometheus || srv.controlOf(exit.Service) == nil {
			continue
		}
		e.add(exit)
		onExit()
	}
}

// pollTimeout bounds the wait for a supervisor or a container engine that hangs.
const pollTimeout = 10 * time.Second

// poll adds the run's broker and database if they have died while follow was not watching.
func (e *serverExits) poll(ctx context.Context, srv *servers) {
	if srv.opts.Servers.Control == nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pollTimeout)
	defer cancel()
	statuses, _ := srv.opts.Servers.Control.Status(ctx) // after an error, no death is known
	for _, exit := range stack.Deaths(statuses) {
		isUsed := strings.HasPrefix(exit.Service, srv.Profile.Broker) || (exit.Service == stack.PostgreSQL && srv.Profile.NeedsDatabase())
		if isUsed && srv.controlOf(exit.Service) != nil {
			e.add(exit)
		}
	}
}

func (e *serverExits) add(exit stack.Exit) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !slices.ContainsFunc(e.list, func(known stack.Exit) bool { return known.Service == exit.Service }) {
		e.list = append(e.list, exit)
	}
}

func (e *serverExits) seen() []stack.Exit {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.list
}

// anyExited reports whether a server has exited unexpectedly.
func (e *serverExits) anyExited() bool { return len(e.seen()) > 0 }

// deadServerError names a server that has died, or is nil. It replaces any other error, whose advice would mislead.
func (srv *servers) deadServerError(ctx context.Context) error {
	srv.serverExits.poll(ctx, srv)
	if exits := srv.serverExits.seen(); len(exits) > 0 {
		return sut.Errorf("%v; %s", exits[0], srv.deathRemedy(exits[0].Service))
	}
	return nil
}

func (srv *servers) deathRemedy(service string) string {
	if srv.opts.Servers.Shared != nil {
		return stack.DeathRemedy(service)
	}
	return "check free memory and disk space, and repeat the command"
}
