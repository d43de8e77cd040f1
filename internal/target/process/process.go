package process

import (
	"fmt"
	"sync/atomic"

	"spillway/internal/profile"
	"spillway/internal/sys/child"
)

// process is one process of the service, with all of its descendants.
type process struct {
	*job

	log     *log
	faulted atomic.Bool   // a fault stopped the process, so its exit is expected
	ended   chan struct{} // closed when the process is gone and FaultCounts includes it
}

func start(cfg *Config, in slot, l *log) (*process, error) {
	started, err := cfg.Checkout.start(child.Program{Args: in.command, Env: cfg.Env, MayDaemonize: true}, cfg.Variables, l)
	if err != nil && in.name != profile.ProcessMain {
		return nil, fmt.Errorf("start the service: %w; check service.also.%s", err, in.name)
	}
	if err != nil {
		return nil, fmt.Errorf("start the service: %w; check service.command", err)
	}
	return &process{job: started, log: l, ended: make(chan struct{})}, nil
}

// wait waits until the process and its descendants are gone, and returns its exit status and last
// log line.
func (p *process) wait() string {
	status := "exit status 0"
	if err := p.Wait(); err != nil {
		status = err.Error()
	} else if p.container != nil {
		status += " (a container must not be detached)"
	}
	if last := p.log.lastWords(); last != "" {
		status += ": " + last
	}
	return status + p.log.hint()
}
