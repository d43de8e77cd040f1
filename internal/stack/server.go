package stack

import (
	"context"
	"os"
	"path/filepath"
	"syscall"

	"spillway/internal/sys/child"
)

// server describes how to set up, start and verify one kind of server. It holds no process.
type server interface {
	name() string
	// prepare writes the server's configuration for the ports, whose number is portCount. It is
	// called again with other ports if one was taken, and must keep existing data.
	prepare(ports []int) error
	portCount() int
	// setup returns a command to run to completion before the first start, or false if none is
	// needed.
	setup() (child.Program, bool)
	// spec returns the server's command.
	spec() child.Program
	// eval returns a command that evaluates Erlang expressions on the running server, or false if
	// the server does not support that.
	eval(expressions string) (child.Program, bool)
	// stopSignal returns the signal for a graceful shutdown.
	stopSignal() syscall.Signal
	// verify checks that the responses come from this server, not from another one that took its
	// port.
	verify(ctx context.Context) error
	// addresses fills in where the server listens.
	addresses(a *Addresses)
}

// newServer creates the server and directory of a service that does not support clusters.
func (s *Stack) newServer(service string, o Options) (server, error) {
	b, err := s.newBase(service)
	if err != nil {
		return nil, err
	}
	b.password = newPassword()
	switch service {
	case SQS:
		return &elasticMQ{b}, nil
	case PostgreSQL:
		return &postgres{b, !o.NoDecoding}, nil
	default: // locate has rejected unknown names
		return &prometheus{base: b}, nil
	}
}

// newBase creates a server's directory. It is private, because it contains the password.
func (s *Stack) newBase(service string) (base, error) {
	return base{service: service, data: s.data, programs: s.programs}, s.data.mkdir(s.data.owner, 0o700, service)
}

// base holds the common fields and default methods of servers.
type base struct {
	service  string
	data     *dataDir
	programs programs
	ports    []int
	password string // empty if the server has no authentication
}

func (b *base) name() string               { return b.service }
func (*base) portCount() int               { return 1 }
func (*base) setup() (child.Program, bool) { return child.Program{}, false }
func (*base) stopSignal() syscall.Signal   { return syscall.SIGTERM }
func (b *base) addresses(a *Addresses)     { a.add(b.service, b.password, b.ports...) }

// verify does nothing by default. A server with a password is verified by the login, which no
// other server would accept.
func (*base) verify(context.Context) error { return nil }

// eval is the default for servers that do not run on Erlang.
func (*base) eval(string) (child.Program, bool) { return child.Program{}, false }

// write creates a file in the server's directory.
func (b *base) write(name, content string) error { return b.data.write(content, b.service, name) }

// command returns the spec of a program that runs in the server's directory. Configuration files
// name other files relative to that directory, so that no character of the cache's path needs
// quoting. Erlang's directory is added to PATH, where its programs look for each other.
func (b *base) command(env []string, argv ...string) child.Program {
	dir := b.data.path(b.service)
	path := os.Getenv("PATH") + ":/usr/bin:/bin"
	if erl := b.programs["erl"]; erl != "" {
		path = filepath.Dir(erl) + ":" + path
	}
	return child.Program{
		Dir:  dir,
		Args: argv,
		Env:  append([]string{"PATH=" + path, "LANG=C.UTF-8", "TZ=UTC", "HOME=" + dir, "TMPDIR=" + dir}, env...),
	}
}
