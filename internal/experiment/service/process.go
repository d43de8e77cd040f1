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

// process is one process of the service, with all that it starts.
type process struct {
	cmd   *exec.Cmd
	log   *log
	ended <-chan error
	guard *cleanup.Watchdog // ends the whole group if this process is killed

	onPurpose atomic.Bool // a fault has ended it
	freezes   int         // faults that keep it from going on; guarded by the mutex of its service
}

// lingers is how long what a process has started may write after it has ended.
const lingers = 10 * time.Second

func start(cfg *Config, l *log) (*process, error) {
	cmd := exec.CommandContext(context.Background(), cfg.Command[0], cfg.Command[1:]...) // it ends by Stop, or by force
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = cfg.Env, l, l, lingers
	guard, err := cleanup.Start(cleanup.Access{})
	if err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, log: l, guard: guard}
	if p.ended, err = child.Start(cmd); err != nil {
		_ = guard.Stop() // the error that matters is the service's
		return nil, fmt.Errorf("the service cannot be started: %w; see service.command", err)
	}
	if err := guard.Track(cleanup.Resource{Group: cmd.Process.Pid}); err != nil {
		child.KillGroup(cmd)
		p.wait()
		return nil, err
	}
	return p, nil
}

// wait returns how the process ended, with its last words. All that it has started has ended, too, or is ended now.
func (p *process) wait() string {
	err := <-p.ended
	child.KillGroup(p.cmd)
	_ = p.guard.Stop() // there is nothing left to guard
	how := p.cmd.ProcessState.String()
	if p.cmd.ProcessState == nil {
		how = err.Error()
	}
	if last := p.log.String(); last != "" {
		how += ": " + last
	}
	return how
}
