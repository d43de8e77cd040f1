package stack

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
)

// server knows how one kind of server is set up, started and asked whether it is ready. It holds no process.
type server interface {
	name() string
	// prepare writes the server's files for the given ports, as many as portCount says. It is called again with other ports
	// when one was taken, and must keep data that is there.
	prepare(ports []int) error
	portCount() int
	// setup returns a command to run to its end before the first start, and false when there is none to run (any more).
	setup() (childSpec, bool)
	// spec returns what the keeper is told to start.
	spec() childSpec
	// eval returns a command that evaluates Erlang expressions at the running server; false when it is none that could.
	eval(expressions string) (childSpec, bool)
	// stopSignal asks for an orderly end.
	stopSignal() syscall.Signal
	// confirm makes sure that it is this server which answers, and not another one on a port that it lost.
	confirm(ctx context.Context) error
	// addresses fills in where the server listens.
	addresses(a *Addresses)
}

// newServer returns the server of a service that has no nodes, with its directory made.
func (s *Stack) newServer(service string) (server, error) {
	b, err := s.newBase(service)
	if err != nil {
		return nil, err
	}
	b.password = secret()
	switch service {
	case SQS:
		return &elasticMQ{b}, nil
	case PostgreSQL:
		return &postgres{b}, nil
	default: // locate knows no other name
		return &prometheus{base: b}, s.data.mkdir(callerAccount(), 0o755, targetsDir)
	}
}

// newBase makes the directory of a server. Nobody else may enter it: it has the password.
func (s *Stack) newBase(service string) (base, error) {
	return base{service: service, data: s.data, programs: s.programs}, s.data.mkdir(s.data.owner, 0o700, service)
}

// base is what all servers have in common, and what most do.
type base struct {
	service  string
	data     *dataDir
	programs programs
	ports    []int
	password string // of its user, where it asks for one
}

func (b *base) name() string             { return b.service }
func (*base) portCount() int             { return 1 }
func (*base) setup() (childSpec, bool)   { return childSpec{}, false }
func (*base) stopSignal() syscall.Signal { return syscall.SIGTERM }
func (b *base) addresses(a *Addresses)   { a.add(b.service, b.password, b.ports...) }

// confirm is good for servers that ask for a password: no other one knows it.
func (*base) confirm(context.Context) error { return nil }

// eval is for servers that are not written in Erlang.
func (*base) eval(string) (childSpec, bool) { return childSpec{}, false }

// write creates a file in the server's directory.
func (b *base) write(name, content string) error { return b.data.write(content, b.service, name) }

// command returns the spec of a program that runs in the server's directory. Configuration files name other files relative to
// it, so that no character of the cache's path needs quoting. Erlang's programs find each other on PATH.
func (b *base) command(env []string, argv ...string) childSpec {
	dir, path := b.data.path(b.service), os.Getenv("PATH")+":/usr/bin:/bin"
	if erl := b.programs["erl"]; erl != "" {
		path = filepath.Dir(erl) + ":" + path
	}
	return childSpec{
		Dir:  dir,
		Argv: argv,
		Env:  append([]string{"PATH=" + path, "LANG=C.UTF-8", "TZ=UTC", "HOME=" + dir, "TMPDIR=" + dir}, env...),
		UID:  b.data.owner.uid,
		GID:  b.data.owner.gid,
	}
}
