package stack

import (
	"context"
	"errors"
	"fmt"

	"spillway/internal/sys/walltime"
)

// Selection is a running stack, with its origin and the means to release it.
type Selection struct {
	Control
	// Source is where the servers come from. Attached is true if the stack was already running, and
	// stays up after Close.
	Source   Source
	Attached bool
	// Close stops the stack and removes its data, unless it is Attached. Call it once.
	Close func(ctx context.Context) error
}

// Choose returns the running stack that Attach finds, if no source is requested and that stack has
// the required services. Otherwise it starts one from the source that Pick returns. If the start
// fails, there is no fallback to another source, which would measure different servers.
func Choose(ctx context.Context, o Options) (*Selection, error) {
	defer walltime.Begin(ctx, walltime.Servers)()
	if err := o.CheckRoot(); err != nil {
		return nil, err
	}
	if o.Source == SourceAuto {
		if chosen, err := chooseAttached(ctx, o); chosen != nil || err != nil {
			return chosen, err
		}
	}
	s, err := startManaged(ctx, &o)
	if err != nil {
		return nil, err
	}
	stop := func(stopCtx context.Context) error {
		defer walltime.Begin(ctx, walltime.Servers)()
		return s.Close(stopCtx)
	}
	return &Selection{Control: s, Source: o.Source, Close: stop}, nil
}

// CheckRoot validates Options.Root before anything is started or attached. The error wraps
// ErrNoRoot. The root is ignored if another source is requested.
func (o Options) CheckRoot() error {
	if o.Root == "" || o.requestedSource() != SourceRoot {
		return nil
	}
	_, err := locate(o)
	return err
}

// Pick returns the source that a start would use: the requested one, or else the first usable one.
// The error wraps ErrNoRoot for an invalid Options.Root, and ErrUnavailable if no source is usable.
// Nothing is started.
func Pick(ctx context.Context, o Options) (Candidate, error) {
	if err := o.CheckRoot(); err != nil {
		return Candidate{}, err
	}
	var reasons error // why each source is unusable, on one line
	for _, p := range providers() {
		c := p.candidate(ctx, o)
		switch {
		case c.Usable():
			return c, nil
		case errors.Is(c.Err, errNotRequested):
		case reasons == nil:
			reasons = fmt.Errorf("%s: no: %w", c.Source, c.Err)
		default:
			reasons = fmt.Errorf("%w; %s: no: %w", reasons, c.Source, c.Err)
		}
	}
	return Candidate{}, fmt.Errorf("%w (%w); %s", ErrUnavailable, reasons, Remedy)
}

// chooseAttached returns the stack that is already running, or nil if there is none or it lacks a
// required service.
func chooseAttached(ctx context.Context, o Options) (*Selection, error) {
	remote, ok, err := Attach(ctx)
	if err != nil || !ok {
		return nil, err
	}
	for _, service := range o.requiredServices() {
		if _, has := remote.Versions()[service]; !has {
			fmt.Fprintf(o.progress(), "the running stack has no %s, so it is not used\n", service)
			return nil, nil
		}
	}
	printWarnings(o, remote.Versions())
	leaveRunning := func(context.Context) error { return nil }
	return &Selection{Control: remote, Source: remote.state.Source, Attached: true, Close: leaveRunning}, nil
}

// Remedy is the advice for when no source is usable.
const Remedy = "put the servers on PATH (see docs/reference/servers.md), start a Docker engine, or give the addresses of your own servers with --uri and --postgres"

// Candidate is a source of servers, and whether it is usable on this machine.
type Candidate struct {
	Source Source
	Detail string // description, if usable
	Err    error  // why the source is unusable, or nil

	Root         string // the directory of SourceRoot, as --root takes it
	NeedsInstall bool   // a start would first download or copy servers
}

// Usable reports whether the source can provide the servers.
func (c Candidate) Usable() bool { return c.Err == nil }

// SupportsCluster reports whether the source can also run a multi-node cluster.
func (c Candidate) SupportsCluster() bool { return c.Usable() && c.Source != SourceCompose }

// String describes the candidate, or why it is not usable, in one line.
func (c Candidate) String() string {
	if c.Err != nil {
		return fmt.Sprintf("%s: no: %v", c.Source, c.Err)
	}
	return fmt.Sprintf("%s: %s", c.Source, c.Detail)
}

// Describe lists every source in order of preference, with the reason if it is not usable. A run
// would use the first usable one, unless a stack is already running. Nothing is started.
func Describe(ctx context.Context, o Options) []Candidate {
	var candidates []Candidate
	for _, p := range providers() {
		candidates = append(candidates, p.candidate(ctx, o))
	}
	return candidates
}

// provider is a source of servers with its availability check.
type provider struct {
	source  Source
	examine func(context.Context, Options) Candidate
}

// providers returns the providers in order of preference. Pick checks one only if those before it are
// unusable, so a hung Docker engine does not delay users who need none.
func providers() []provider {
	return []provider{{SourceRoot, examinePrograms}, {SourceHost, examinePrograms}, {SourceCompose, examineEngine}}
}

// errNotRequested marks a source as unusable because another source, or a root, was specified.
var errNotRequested = errors.New("not checked, because --source or --root selects another source")

// candidate checks the provider, unless another source was requested.
func (p provider) candidate(ctx context.Context, o Options) Candidate {
	if w := o.requestedSource(); w != SourceAuto && w != p.source {
		return Candidate{Source: p.source, Err: errNotRequested}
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
	return Candidate{Detail: found.String(), Root: found.root, NeedsInstall: found.needsInstall()}
}

func examineEngine(ctx context.Context, o Options) Candidate {
	err := checkEngine(ctx)
	if err == nil && o.nodes() > 1 { // checked second: an unreachable engine has to be fixed first
		err = fmt.Errorf("%w: containers run a single node only", ErrNoCluster)
	}
	return Candidate{Detail: "docker compose", Err: err}
}
