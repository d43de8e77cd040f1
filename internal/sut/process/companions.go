package process

import (
	"context"
	"errors"
	"fmt"
	"time"

	"spillway/internal/broker"
)

// Companions supervises the servers that run beside the service, such as Redis. They are not part of it: no fault
// reaches them, and neither their errors nor their CPU time count. Close accepts a nil receiver.
type Companions struct{ processes *Service }

// companionPrefix starts the label of a companion. Process names have no dot, so the labels cannot collide.
const companionPrefix = "companion."

// listenTimeout bounds the wait for companions that are not seen to listen, such as containers.
const listenTimeout = 10 * time.Second

// StartCompanions starts commands in the environment of a service, and waits until they listen.
func StartCompanions(ctx context.Context, service *Config, commands map[string][]string) (*Companions, error) {
	if len(commands) == 0 {
		return nil, nil
	}
	s, err := Start(ctx, Config{
		Also: commands, Env: service.Env, Dir: service.Dir, Variables: service.Variables, Checkout: service.Checkout, Logf: service.Logf,
		Ready: func(context.Context) error { return nil }, labelPrefix: companionPrefix, instanceOffset: len(service.slots()),
	})
	if err != nil {
		return nil, err
	}
	c := &Companions{s}
	if err := c.awaitListening(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

var errCompanionExited = errors.New("a companion exited before the service started")

func (c *Companions) awaitListening(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, listenTimeout)
	defer cancel()
	for {
		if len(c.processes.earlyExits) > 0 { // a companion exited just as Start returned
			return <-c.processes.earlyExits
		}
		if exits := c.processes.Exits(); len(exits) > 0 {
			return fmt.Errorf("%w: %s", errCompanionExited, exits[0].Description)
		}
		if c.allListen() || !broker.Wait(waiting, shortestProbePause) {
			return context.Cause(ctx)
		}
	}
}

func (c *Companions) allListen() bool {
	listening := 0
	c.processes.each(func(p *process) {
		if p.container == nil && p.Listens() {
			listening++
		}
	})
	return listening == len(c.processes.slots)
}

// Close sends SIGTERM to the companions, and kills those that outlast the grace period.
func (c *Companions) Close() {
	if c == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), haltGrace)
	defer cancel()
	c.processes.Stop()
	defer context.AfterFunc(ctx, func() { c.processes.each((*process).Kill) })()
	c.processes.supervisors.Wait()
	c.processes.Close()
}
