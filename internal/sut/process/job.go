package process

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"spillway/internal/profile"
	"spillway/internal/sys/child"
)

// job is a running command of the profile: its process tree, and the container that it may have started.
type job struct {
	*child.Tree

	container      *container // nil for most commands
	killed, termed sync.Once
}

// start starts p in the checkout. variables names the entries of p.Env that a container gets.
func (c *Checkout) start(p child.Program, variables []string, output io.Writer) (*job, error) {
	p, err := c.program(withEngine(p))
	if err != nil {
		return nil, err
	}
	started := &job{}
	if started.container, p, err = inContainer(p, variables); err != nil {
		return nil, err
	}
	if started.Tree, err = child.StartTree(p, output); err != nil && started.container != nil {
		started.container.remove()
	}
	return started, err
}

// Wait is child.Tree.Wait, and removes the container. Call it once.
func (p *job) Wait() error {
	if p.container != nil {
		defer p.container.remove()
	}
	return p.Tree.Wait()
}

// Kill is child.Tree.Kill. A container gets the signal first, which also unpauses it: a paused
// process would not die.
func (p *job) Kill() {
	if p.container == nil {
		p.Tree.Kill()
		return
	}
	go p.killed.Do(func() {
		_ = p.container.signal("KILL") // if this fails, Wait still removes the container
		p.Tree.Kill()
	})
}

// Terminate is child.Tree.Terminate. As in a deployment, only the first process of a container gets the signal.
func (p *job) Terminate() {
	if p.container == nil {
		p.Tree.Terminate()
		return
	}
	go p.termed.Do(func() {
		if p.container.signal("TERM") != nil { // it is yet to start, or has ended
			p.Tree.Terminate()
		}
	})
}

// Freeze is child.Tree.Freeze.
func (p *job) Freeze() (resume func(), err error) {
	if p.container == nil {
		return p.Tree.Freeze()
	}
	return p.container.pause()
}

// ConnectedTo is child.Tree.ConnectedTo, and false for a container, whose processes are not in the
// tree.
func (p *job) ConnectedTo(ports []int) bool {
	return p.container == nil && p.Tree.ConnectedTo(ports)
}

// process is one process of the service, with all of its descendants.
type process struct {
	*job

	log     *log
	faulted atomic.Bool   // a fault stopped the process, so its exit is expected
	ended   chan struct{} // closed when the process is gone and FaultCounts includes it
}

func start(cfg *Config, in slot, l *log) (*process, error) {
	l.file.beginProcess()
	program := asInstance(child.Program{Args: in.command, Env: cfg.Env, MayDaemonize: true}, in.instance)
	started, err := cfg.Checkout.start(program, cfg.Variables, l)
	if err != nil && in.name != profile.ProcessMain {
		return nil, fmt.Errorf("start the service: %w; check service.also.%s", err, in.name)
	}
	if err != nil {
		return nil, fmt.Errorf("start the service: %w; check service.command", err)
	}
	return &process{job: started, log: l, ended: make(chan struct{})}, nil
}

// wait waits until the process and its descendants are gone. It returns the exit status, which is nil
// after a signal, and a description with the last log line.
func (p *process) wait() (status *int, description string) {
	err := p.Wait()
	if err == nil {
		status = new(0)
		description = "exit status 0"
		if p.container != nil {
			description += " (a container must not be detached)"
		}
	} else {
		description = err.Error()
		if exit, ok := errors.AsType[child.ExitError](err); ok && exit.Exited() {
			status = new(exit.ExitStatus())
		}
	}
	if last := p.log.lastWords(); last != "" {
		description += ": " + last
	}
	return status, description + p.log.hint()
}
