package workergroup

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker/drivers"
	"spillway/internal/event"
	"spillway/internal/sys/child"
	"spillway/workers"
)

// role identifies a worker process.
const role child.Role = "worker"

// IsChild reports whether this process was started as a worker process.
func IsChild() bool { return role.IsCurrent() }

// RunChild is the main function of a worker process, and returns its exit code.
func RunChild() int {
	if err := serve(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// statusEvery is the interval of a child's status reports.
const statusEvery = 500 * time.Millisecond

// closeTimeout bounds closing the inbox after the workers have stopped.
const closeTimeout = 5 * time.Second

// taskRunner is the child's side of a worker process.
type taskRunner struct {
	*reporter
	base    *event.Clock
	service *Connected
	armed   atomic.Pointer[workers.Point]
}

// serve runs the task and the commands read from in, until a stop command or EOF.
func serve(in io.Reader, out io.Writer) error {
	commands := gob.NewDecoder(in)
	var task Task
	if err := commands.Decode(&task); err != nil {
		return fmt.Errorf("read the task: %w", err)
	}
	c := &taskRunner{reporter: newReporter(out)}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if err := c.prepare(ctx, &task); err != nil {
		return err
	}
	go c.handleCommands(commands, cancel) // lives until the process exits: a pipe read cannot be cancelled

	workersDone := make(chan struct{})
	var reporting sync.WaitGroup
	reporting.Go(func() { c.run(workersDone) })
	reporting.Go(func() { c.reportStatus(workersDone) })
	err := c.service.Run(ctx)
	close(workersDone)
	reporting.Wait()
	return errors.Join(err, c.flush(report{Status: new(c.service.Status())}))
}

func (t *taskRunner) prepare(ctx context.Context, task *Task) error {
	driver, err := drivers.Driver(task.Broker, task.Scope, task.WorkerConfig.Workers.Heartbeat)
	if err != nil {
		return fmt.Errorf("broker: %w", err)
	}
	t.base = task.ClockOrigin.newClock()
	deps := Deps{Base: t.base, Driver: driver, Observer: t, Links: t, Breakers: t, AtKillPoint: t.blockIfArmed}
	t.service, err = Connect(ctx, &task.WorkerConfig, deps, task.Postgres, func() { _ = t.flush(report{}) }) // fails only if the parent is gone
	return err
}

// handleCommands executes the parent's commands. EOF means that the parent is gone, so it calls
// cancel.
func (t *taskRunner) handleCommands(commands *gob.Decoder, cancel context.CancelFunc) {
	for {
		var cmd command
		if err := commands.Decode(&cmd); err != nil {
			cancel()
			return
		}
		switch {
		case cmd.Stop:
			t.service.Stop()
		case cmd.Faults != nil:
			t.service.SetFaults(*cmd.Faults)
		case cmd.Clock != nil:
			t.base.Restart(cmd.Clock.localStart(), cmd.Clock.Wall)
			_ = t.flush(report{ClockSet: true}) // fails only if the parent is gone
		default:
			t.armed.Store(&cmd.Arm)
		}
	}
}

// blockIfArmed is called at every kill point p of every delivery. It reports the first delivery to reach
// the armed point, and blocks it there until the parent sends SIGKILL.
func (t *taskRunner) blockIfArmed(p workers.Point, _ int64) {
	armed := t.armed.Load()
	if armed == nil || *armed != p || !t.armed.CompareAndSwap(armed, nil) {
		return
	}
	t.sendLast()
	select {}
}

// reportStatus sends the status periodically until done is closed.
func (t *taskRunner) reportStatus(done <-chan struct{}) {
	ticker := time.Tick(statusEvery)
	for {
		select {
		case <-done:
			return
		case <-ticker:
			if t.flush(report{Status: new(t.service.Status())}) != nil {
				return
			}
		}
	}
}
