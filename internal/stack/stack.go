package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// Stack is a set of servers that this process holds. It implements Control. The caller closes it; if the caller dies,
// the servers die too.
type Stack struct {
	suite    string // Debian release of the servers; "" for programs on PATH
	programs programs
	data     *dataDir
	services map[string]*service // fixed after Start
	shown    []string            // their names, in the order in which they are shown
	synced   []string            // see Addresses
	epmd     *service            // the name server of RabbitMQ's nodes; nil without any
	routes   *reservation        // of a cluster of JetStream; nil without one
	quorum   *reservation        // the controller ports of a cluster of Kafka; nil without one
	exits    exits
}

// Start installs the servers where they are missing, brings them up side by side, and returns when all are ready. A server
// that does not come up gives ErrNotReady with the end of its log. After an error nothing is left running. Cancelling ctx
// stops the start, not the stack.
func Start(ctx context.Context, o Options) (*Stack, error) {
	found, err := install(ctx, o)
	if err != nil {
		return nil, err
	}
	parent, err := openWorkDir("data")
	if err != nil {
		return nil, err
	}
	data, err := openData(ctx, parent, randomHex(4))
	if err != nil {
		return nil, err
	}
	s := &Stack{suite: found.suite, programs: found.programs, data: data, services: map[string]*service{}, synced: o.synced()}
	if err := s.startAll(ctx, o); err != nil {
		if _, unnamed := user.LookupId(strconv.Itoa(data.owner.uid)); unnamed != nil && s.services[PostgreSQL] != nil {
			err = fmt.Errorf("%w\nPostgreSQL needs a user with a name: add user %d to /etc/passwd", err, data.owner.uid)
		}
		return nil, errors.Join(err, s.Close(context.WithoutCancel(ctx)))
	}
	return s, nil
}

func (s *Stack) startAll(ctx context.Context, o Options) error {
	serve := func(one server) *service {
		return &service{
			server: one, data: s.data, timeout: o.readyTimeout(), reserve: reservePorts, died: s.exits.tell,
		}
	}
	if err := s.plan(o, serve); err != nil {
		return err
	}
	if s.epmd != nil {
		if err := s.epmd.first(ctx); err != nil {
			return err
		}
	}
	if watcher := s.services[Prometheus]; watcher != nil {
		if err := watcher.server.(*prometheus).readVersion(ctx, watcher); err != nil {
			return err
		}
	}
	progress := &lines{w: o.progress()}
	group, ctx := errgroup.WithContext(ctx)
	for name, service := range s.services {
		group.Go(func() error {
			began := time.Now()
			if err := service.first(ctx); err != nil {
				return err
			}
			progress.printf("%s %s ready after %.1f s", name, service.status().Version, time.Since(began).Seconds())
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	warn(o, s.Versions())
	return s.watchServers()
}

// plan makes the services that are asked for, none of them started.
func (s *Stack) plan(o Options, serve func(server) *service) error {
	for _, name := range o.services() {
		var err error
		switch name {
		case RabbitMQ:
			err = s.planRabbitMQ(o.nodes(), serve)
		case JetStream:
			err = s.planJetStream(o.nodes(), o.Fsync, serve)
		case Kafka:
			err = s.planKafka(o, serve)
		default:
			var one server
			if one, err = s.newServer(name); err == nil {
				s.add(serve(one))
			}
		}
		if err != nil {
			return err
		}
	}
	slices.SortStableFunc(s.shown, func(a, b string) int { return placeOf(a) - placeOf(b) })
	return nil
}

// add notes a service that is asked for.
func (s *Stack) add(one *service) {
	name := one.server.name()
	s.services[name], s.shown = one, append(s.shown, name)
}

// placeOf returns where a service is shown; nodes of one cluster stay in their order.
func placeOf(service string) int { return slices.Index(AllServices(), kindOf(service)) }

func (s *Stack) planRabbitMQ(nodes int, serve func(server) *service) error {
	names, err := s.newBase(epmdService)
	if err != nil {
		return err
	}
	s.epmd = serve(&epmd{names})
	c := newCluster(s.data, nodes, s.epmd)
	for i := range nodes {
		b, err := s.newBase(nodeOf(RabbitMQ, i))
		if err != nil {
			return err
		}
		s.add(serve(&rabbitmq{base: b, cluster: c, node: i}))
	}
	return nil
}

// watchServers tells Prometheus about RabbitMQ's own metrics, when the stack holds both.
func (s *Stack) watchServers() error {
	watcher := s.services[Prometheus]
	if watcher == nil {
		return nil
	}
	for name, one := range s.services {
		if node, ok := one.server.(*rabbitmq); ok {
			if err := watcher.server.(*prometheus).watch(name, node.ports[rabbitPrometheus]); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close kills all services side by side and removes their data, for which an orderly end would be of no use.
func (s *Stack) Close(context.Context) error {
	var group errgroup.Group
	for _, service := range s.services {
		group.Go(service.end)
	}
	if err := group.Wait(); err != nil {
		return err // a server that cannot be killed still uses its data, so that stays
	}
	for _, service := range s.services {
		service.release()
	}
	if s.epmd != nil {
		if err := s.epmd.end(); err != nil {
			return err
		}
		s.epmd.release()
	}
	s.routes.release()
	s.quorum.release()
	return s.data.remove()
}

// Stop ends a server in order, and by force after a bound.
func (s *Stack) Stop(ctx context.Context, name string) error {
	return s.at(name, func(one *service) error { return one.stop(ctx) })
}

// Start brings a stopped server back.
func (s *Stack) Start(ctx context.Context, name string) error {
	return s.at(name, func(one *service) error { return one.start(ctx) })
}

// Signal sends a signal to a server.
func (s *Stack) Signal(_ context.Context, name string, signal syscall.Signal) error {
	return s.at(name, func(one *service) error { return one.signal(signal) })
}

// Eval implements Control.
func (s *Stack) Eval(ctx context.Context, name, expressions string) error {
	return s.at(name, func(one *service) error { return one.eval(ctx, expressions) })
}

// Hold implements Control. The servers end with this process, and so does their trouble.
func (s *Stack) Hold(ctx context.Context, name string, t Disruption) (Release, error) {
	return hold(ctx, s, name, t)
}

// at does something with a service that the stack holds.
func (s *Stack) at(name string, do func(*service) error) error {
	one, ok := s.services[name]
	if !ok {
		have := slices.Sorted(maps.Keys(s.services))
		return fmt.Errorf("%w: %q (this stack holds %s)", ErrUnknownService, name, strings.Join(have, ", "))
	}
	return do(one)
}

// Addresses implements Control.
func (s *Stack) Addresses() Addresses {
	a := Addresses{Synced: s.synced}
	for _, name := range s.shown {
		s.services[name].server.addresses(&a)
	}
	return a
}

// LogEnds implements Control.
func (s *Stack) LogEnds(ctx context.Context) map[string]string { return logEnds(ctx, s.shown, s) }

// CopyLogs implements Control.
func (s *Stack) CopyLogs(dir string, after map[string]string) error {
	return copyLogs(dir, s.shown, s, after)
}

// Versions implements Control.
func (s *Stack) Versions() map[string]string {
	versions := map[string]string{}
	for name, service := range s.services {
		versions[name] = service.status().Version
	}
	return versions
}

// Exits implements Control.
func (s *Stack) Exits(ctx context.Context) <-chan Exit { return s.exits.listen(ctx) }

// Status returns the state of each service, in the order of AllServices. It never fails.
func (s *Stack) Status(context.Context) ([]Status, error) {
	var all []Status
	for _, name := range s.shown {
		all = append(all, s.services[name].status())
	}
	return all, nil
}

// Suite returns the Debian release of the servers; empty for programs on PATH.
func (s *Stack) Suite() string { return s.suite }

// Log implements logged.
func (s *Stack) Log(_ context.Context, name, after string) (log io.ReadCloser, err error) {
	err = s.at(name, func(one *service) error {
		log, err = openLog(one.logPath(), after)
		return err
	})
	return log, err
}

// LogEnd implements logged: a number of bytes.
func (s *Stack) LogEnd(_ context.Context, name string) (end string, err error) {
	err = s.at(name, func(one *service) error {
		end, err = endOfLog(one.logPath())
		return err
	})
	return end, err
}
