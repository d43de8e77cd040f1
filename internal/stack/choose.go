package stack

import (
	"context"
	"errors"
	"fmt"
)

// Selection is a running stack with what a run must know to use it and to let go of it.
type Selection struct {
	Control
	// Source says where the servers come from; Attached that the stack was up before and stays up after Close.
	Source   Source
	Attached bool
	// Close ends the stack and removes its data, unless it was Attached. Call it once.
	Close func(ctx context.Context) error
}

// Choose returns the registered stack, or else starts one from the source that Pick returns. If that fails no other source is
// tried: it would measure other servers.
func Choose(ctx context.Context, o Options) (*Selection, error) {
	if err := o.CheckRoot(); err != nil {
		return nil, err
	}
	if o.Source == SourceAuto {
		if chosen, err := chooseAttached(ctx, o); chosen != nil || err != nil {
			return chosen, err
		}
	}
	s, err := startHeld(ctx, &o)
	if err != nil {
		return nil, err
	}
	return &Selection{Control: s, Source: o.Source, Close: s.Close}, nil
}

// CheckRoot says whether a root that was named is one, before anything is started or found: the error wraps ErrNoRoot. A
// root is of no interest where another source is asked for.
func (o Options) CheckRoot() error {
	if o.Root == "" || o.wanted() != SourceRoot {
		return nil
	}
	_, err := locate(o)
	return err
}

// Pick returns the source that a start would take: the one asked for, else the first that serves. The error wraps ErrNoRoot
// where a root was named that is none, and ErrUnavailable where nothing serves. Nothing is started.
func Pick(ctx context.Context, o Options) (Candidate, error) {
	if err := o.CheckRoot(); err != nil {
		return Candidate{}, err
	}
	var reasons error // in one line
	for _, s := range sources() {
		c := s.candidate(ctx, o)
		switch {
		case c.Usable():
			return c, nil
		case errors.Is(c.Err, errNotAsked):
		case reasons == nil:
			reasons = fmt.Errorf("%s: no: %w", c.Source, c.Err)
		default:
			reasons = fmt.Errorf("%w; %s: no: %w", reasons, c.Source, c.Err)
		}
	}
	return Candidate{}, fmt.Errorf("%w (%w); %s", ErrUnavailable, reasons, Remedy)
}

// chooseAttached returns the registered stack if it holds all that is asked for.
func chooseAttached(ctx context.Context, o Options) (*Selection, error) {
	remote, ok, err := Attach(ctx)
	if err != nil || !ok {
		return nil, err
	}
	for _, service := range o.needed() {
		if _, has := remote.Versions()[service]; !has {
			fmt.Fprintf(o.progress(), "the stack that is up has no %s, so it is not used\n", service)
			return nil, nil
		}
	}
	warn(o, remote.Versions())
	keep := func(context.Context) error { return nil }
	return &Selection{Control: remote, Source: remote.state.Source, Attached: true, Close: keep}, nil
}

// Remedy says what to do where no source is usable.
const Remedy = "put the servers on PATH (see docs/servers.md), start a Docker engine, or give the addresses of your own servers with --uri and --postgres"

// Candidate is one source of servers, and whether it serves on this machine.
type Candidate struct {
	Source Source
	Detail string // what it is, when usable
	Err    error  // why it is not usable; nil when it is

	Root    string // the directory of SourceRoot, as --root takes it
	Pending bool   // a start would first download or copy servers
}

// Usable reports whether the source serves.
func (c Candidate) Usable() bool { return c.Err == nil }

// Clusters reports whether the source serves with several nodes of RabbitMQ, too.
func (c Candidate) Clusters() bool { return c.Usable() && c.Source != SourceCompose }

// String says in one line what the candidate is or why it does not serve.
func (c Candidate) String() string {
	if c.Err != nil {
		return fmt.Sprintf("%s: no: %v", c.Source, c.Err)
	}
	return fmt.Sprintf("%s: %s", c.Source, c.Detail)
}

// Describe lists every source in the order of choice, with the reason where one does not serve. The first usable one is
// what a run would take, unless a stack is up already. Nothing is started.
func Describe(ctx context.Context, o Options) []Candidate {
	var all []Candidate
	for _, s := range sources() {
		all = append(all, s.candidate(ctx, o))
	}
	return all
}

// place is one source of servers, and the question whether it serves.
type place struct {
	source  Source
	examine func(context.Context, Options) Candidate
}

// sources returns them in the order of choice. Each is asked only when those before it do not serve: an engine that hangs
// must not delay those who need none.
func sources() []place {
	return []place{{SourceRoot, examinePrograms}, {SourceHost, examinePrograms}, {SourceCompose, examineEngine}}
}

// errNotAsked is why a source does not serve when another one, or a root, was named.
var errNotAsked = errors.New("another source was asked for")

// candidate asks the place, unless something else was asked for.
func (p place) candidate(ctx context.Context, o Options) Candidate {
	if w := o.wanted(); w != SourceAuto && w != p.source {
		return Candidate{Source: p.source, Err: errNotAsked}
	}
	o.Source = p.source
	c := p.examine(ctx, o)
	c.Source = p.source
	return c
}

func examinePrograms(_ context.Context, o Options) Candidate {
	found, err := locate(o)
	if err != nil {
		return Candidate{Err: err}
	}
	return Candidate{Detail: found.String(), Root: found.root, Pending: found.pending()}
}

func examineEngine(ctx context.Context, o Options) Candidate {
	err := engineAnswers(ctx)
	if err == nil && o.nodes() > 1 { // known without asking, but where no engine answers that is what has to be mended first
		err = fmt.Errorf("%w: containers are of a single node", ErrNoCluster)
	}
	return Candidate{Detail: "docker compose", Err: err}
}
