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

// Stack is a set of servers owned by this process. It implements Control. The caller closes it; if
// the caller dies, the servers die too.
type Stack struct {
	suite     string // Debian release of the servers, such as "forky"; "" for programs on PATH
	programs  programs
	data      *dataDir
	services  map[string]*service // fixed after Start
	names     []string            // service names in display order
	synced    []string            // services that fsync a message before they confirm it
	epmd      *service            // the name server of RabbitMQ's nodes; nil without RabbitMQ
	peerPorts []*reservation      // for each cluster of JetStream or Kafka; see createNodes
	exits     exits
}

// Start installs missing servers, starts them concurrently, and returns when all are ready. If one
// does not come up, the error wraps ErrNotReady and includes its log tail. After an error nothing
// is left running. Cancelling ctx stops the start, not the stack.
func Start(ctx context.Context, o Options) (*Stack, error) {
	found, err := install(ctx, o)
	if err != nil {
		return nil, err
	}
	if found.omitsPrometheus {
		o = o.withoutPrometheus()
	}
	parent, err := openWorkDir("data")
	if err != nil {
		return nil, err
	}
	data, err := openData(ctx, parent, randomHex(4))
	if err != nil {
		return nil, err
	}
	s := &Stack{suite: found.suite, programs: found.programs, data: data, services: map[string]*service{}, synced: o.fsyncServices()}
	if err := s.startAll(ctx, o); err != nil {
		if _, lookupErr := user.LookupId(strconv.Itoa(data.owner.uid)); lookupErr != nil && s.services[PostgreSQL] != nil {
			err = fmt.Errorf("%w\nPostgreSQL needs a user with a name: add user %d to /etc/passwd", err, data.owner.uid)
		}
		return nil, errors.Join(err, s.Close(context.WithoutCancel(ctx)))
	}
	return s, nil
}

func (s *Stack) startAll(ctx context.Context, o Options) error {
	newService := func(srv server) *service {
		return &service{
			server: srv, data: s.data, readyTimeout: o.readyTimeout(), reserve: reservePorts, onExit: s.exits.publish,
		}
	}
	if err := s.createServices(o, newService); err != nil {
		return err
	}
	if s.epmd != nil {
		if err := s.epmd.firstStart(ctx); err != nil {
			return err
		}
	}
	if promService := s.services[Prometheus]; promService != nil {
		if err := promService.server.(*prometheus).readVersion(ctx, promService); err != nil {
			return err
		}
	}
	progress := &lineWriter{w: o.progress()}
	group, ctx := errgroup.WithContext(ctx)
	for name, service := range s.services {
		group.Go(func() error {
			started := time.Now()
			if err := service.firstStart(ctx); err != nil {
				return err
			}
			progress.printf("%s %s ready after %.1f s", name, service.status().Version, time.Since(started).Seconds())
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	printWarnings(o, s.Versions())
	return s.addScrapeTargets()
}

// createServices creates the requested services without starting them.
func (s *Stack) createServices(o Options, newService func(server) *service) error {
	for _, name := range o.services() {
		var err error
		switch name {
		case RabbitMQ:
			err = s.createRabbitMQNodes(o.nodes(), newService)
		case JetStream:
			err = s.createNodes(name, o.nodes(), func(b base, peerPorts []int, node int) *service {
				return newService(&jetstream{base: b, fsync: o.Fsync, forService: o.ForService, noLogin: o.NoLogin, routePorts: peerPorts, node: node})
			})
		case Kafka:
			err = s.createNodes(name, o.nodes(), func(b base, peerPorts []int, node int) *service {
				return newService(&kafka{base: b, fsync: o.Fsync, forService: o.ForService, noLogin: o.NoLogin, tuning: o.KafkaTuning, controllerPorts: peerPorts, node: node})
			})
		default:
			var srv server
			if srv, err = s.newServer(name, o); err == nil {
				s.add(newService(srv))
			}
		}
		if err != nil {
			return err
		}
	}
	slices.SortStableFunc(s.names, func(a, b string) int { return displayIndex(a) - displayIndex(b) })
	return nil
}

// createNodes creates the servers of a broker. Those of a cluster share a password, and know each other's
// ports before the first one starts.
func (s *Stack) createNodes(broker string, nodes int, newNode func(b base, peerPorts []int, node int) *service) error {
	var peerPorts []int
	if nodes > 1 {
		reserved, err := reservePorts(nodes)
		if err != nil {
			return err
		}
		s.peerPorts = append(s.peerPorts, reserved)
		peerPorts = reserved.ports
	}

	password := newPassword()
	for i := range nodes {
		b, err := s.newBase(nodeServiceName(broker, i))
		if err != nil {
			return err
		}
		b.password = password
		s.add(newNode(b, peerPorts, i))
	}
	return nil
}

// add registers a service.
func (s *Stack) add(svc *service) {
	name := svc.server.name()
	s.services[name], s.names = svc, append(s.names, name)
}

// displayIndex returns a service's position in display order. The nodes of a cluster share one.
func displayIndex(service string) int { return slices.Index(AllServices(), baseServiceName(service)) }

func (s *Stack) createRabbitMQNodes(nodes int, newService func(server) *service) error {
	epmdBase, err := s.newBase(epmdService)
	if err != nil {
		return err
	}
	s.epmd = newService(&epmd{epmdBase})
	c := newCluster(s.data, nodes, s.epmd)
	for i := range nodes {
		b, err := s.newBase(nodeServiceName(RabbitMQ, i))
		if err != nil {
			return err
		}
		s.add(newService(&rabbitmq{base: b, cluster: c, node: i}))
	}
	return nil
}

// addScrapeTargets adds RabbitMQ's metrics to the Prometheus targets, if the stack has both.
func (s *Stack) addScrapeTargets() error {
	promService := s.services[Prometheus]
	if promService == nil {
		return nil
	}
	for name, svc := range s.services {
		if node, ok := svc.server.(*rabbitmq); ok {
			if err := promService.server.(*prometheus).addTarget(name, node.ports[rabbitPrometheus]); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close kills all services concurrently and removes their data. Since the data is discarded, a
// graceful shutdown would be pointless.
func (s *Stack) Close(context.Context) error {
	var group errgroup.Group
	for _, service := range s.services {
		group.Go(service.killIfRunning)
	}
	if err := group.Wait(); err != nil {
		return err // keep the data: a server that cannot be killed still uses it
	}
	for _, service := range s.services {
		service.releasePorts()
	}
	if s.epmd != nil {
		if err := s.epmd.killIfRunning(); err != nil {
			return err
		}
		s.epmd.releasePorts()
	}
	for _, ports := range s.peerPorts {
		ports.release()
	}
	return s.data.remove()
}

// Stop stops a server gracefully, and kills it after a grace period.
func (s *Stack) Stop(ctx context.Context, name string) error {
	return s.withService(name, func(svc *service) error { return svc.stop(ctx) })
}

// Start restarts a stopped server.
func (s *Stack) Start(ctx context.Context, name string) error {
	return s.withService(name, func(svc *service) error { return svc.start(ctx) })
}

// Signal sends a signal to a server.
func (s *Stack) Signal(_ context.Context, name string, signal syscall.Signal) error {
	return s.withService(name, func(svc *service) error { return svc.signal(signal) })
}

// Eval evaluates Erlang expressions on a RabbitMQ node. It implements Control.
func (s *Stack) Eval(ctx context.Context, name, expressions string) error {
	return s.withService(name, func(svc *service) error { return svc.eval(ctx, expressions) })
}

// Hold applies a disruption until it is released. It implements Control. If this process dies
// first, the servers die too, so nothing is left to release.
func (s *Stack) Hold(ctx context.Context, name string, d Disruption) (Release, error) {
	return hold(ctx, s, name, d)
}

// withService calls do with the named service.
func (s *Stack) withService(name string, do func(*service) error) error {
	svc, ok := s.services[name]
	if !ok {
		have := slices.Sorted(maps.Keys(s.services))
		return fmt.Errorf("%w: %q (this stack has %s)", ErrUnknownService, name, strings.Join(have, ", "))
	}
	return do(svc)
}

// Addresses implements Control.
func (s *Stack) Addresses() Addresses {
	a := Addresses{Synced: s.synced}
	for _, name := range s.names {
		s.services[name].server.addresses(&a)
	}
	return a
}

// LogEnds returns the current end position of each service's log. It implements Control.
func (s *Stack) LogEnds(ctx context.Context) map[string]string { return logEnds(ctx, s.names, s) }

// CopyLogs implements Control.
func (s *Stack) CopyLogs(dir string, after map[string]string) error {
	return copyLogs(dir, s.names, s, after)
}

// Versions implements Control.
func (s *Stack) Versions() map[string]string {
	versions := map[string]string{}
	for name, service := range s.services {
		versions[name] = service.status().Version
	}
	return versions
}

// Exits reports servers that exit unexpectedly, until ctx ends. It implements Control.
func (s *Stack) Exits(ctx context.Context) <-chan Exit { return s.exits.subscribe(ctx) }

// Status returns the state of each service, in the order of AllServices. It never fails.
func (s *Stack) Status(context.Context) ([]Status, error) {
	var statuses []Status
	for _, name := range s.names {
		statuses = append(statuses, s.services[name].status())
	}
	return statuses, nil
}

// Suite returns the Debian release of the servers; empty for programs on PATH.
func (s *Stack) Suite() string { return s.suite }

// Log opens a service's log at a position that LogEnd returned. It implements logSource.
func (s *Stack) Log(_ context.Context, name, after string) (log io.ReadCloser, err error) {
	err = s.withService(name, func(svc *service) error {
		log, err = openLog(svc.logPath(), after)
		return err
	})
	return log, err
}

// LogEnd returns the current end of a service's log, as a byte offset. It implements logSource.
func (s *Stack) LogEnd(_ context.Context, name string) (end string, err error) {
	err = s.withService(name, func(svc *service) error {
		end, err = endOfLog(svc.logPath())
		return err
	})
	return end, err
}
