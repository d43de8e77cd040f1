package service

import (
	"context"
	"fmt"
	"os/exec"
	"sync/atomic"
	"time"

	"spillway/internal/experiment/cleanup"
	"spillway/internal/sys/child"
)

// process is one process of the service, and the process group that it leads.
type process struct {
	cmd      *exec.Cmd
	log      *log
	exited   <-chan error
	watchdog *cleanup.Watchdog // kills the group if spillway is killed

	faulted atomic.Bool // a fault stopped the process, so its exit is expected
	freezes int         // active Freeze calls; guarded by Service.mu
}

// waitDelay is how long a process's children may keep writing after it has exited.
const waitDelay = 10 * time.Second

func start(cfg *Config, l *log) (*process, error) {
	cmd := exec.CommandContext(context.Background(), cfg.Command[0], cfg.Command[1:]...) // stopped by signals, not by a context
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = cfg.Env, l, l, waitDelay
	watchdog, err := cleanup.Start(cleanup.Access{})
	if err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, log: l, watchdog: watchdog}
	if p.exited, err = child.Start(cmd); err != nil {
		_ = watchdog.Stop() // the start error matters more
		return nil, fmt.Errorf("start the service: %w; check service.command", err)
	}
	if err := watchdog.Track(cleanup.Resource{Group: cmd.Process.Pid}); err != nil {
		child.KillGroup(cmd)
		p.wait()
		return nil, err
	}
	return p, nil
}

// wait waits for the process to exit, kills its remaining children, and returns its exit status and
// last log line.
func (p *process) wait() string {
	err := <-p.exited
	child.KillGroup(p.cmd)
	_ = p.watchdog.Stop() // the group is gone
	status := p.cmd.ProcessState.String()
	if p.cmd.ProcessState == nil {
		status = err.Error()
	}
	if last := p.log.String(); last != "" {
		status += ": " + last
	}
	return status
}
