package workergroup

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/broker/open"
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
	var serving errgroup.Group
	serving.Go(func() error { return c.service.Run(ctx) })

	over := make(chan struct{})
	var reporting errgroup.Group
	reporting.Go(func() error { c.run(over); return nil })
	reporting.Go(func() error { c.reportStatus(over); return nil })
	err := serving.Wait()
	close(over)
	_ = reporting.Wait()
	return errors.Join(err, c.flush(report{Status: c.status()}))
}

func (t *taskRunner) prepare(ctx context.Context, task *Task) error {
	driver, err := open.Driver(task.Broker, task.Scope, task.WorkerConfig.Workers.Heartbeat)
	if err != nil {
		return fmt.Errorf("broker: %w", err)
	}
	t.base = task.ClockOrigin.newClock()
	in := Deps{Base: t.base, Driver: driver, Observer: t, Links: t, Breakers: t, Reached: t.reached}
	t.service, err = Connect(ctx, &task.WorkerConfig, in, task.Postgres, func() { _ = t.flush(report{}) }) // fails only if the parent is gone
	return err
}

// handleCommands executes the parent's commands. EOF means that the parent is gone, so it calls
// cancel.
func (t *taskRunner) handleCommands(commands *gob.Decoder, cancel context.CancelFunc) {
	for {
		var o command
		if err := commands.Decode(&o); err != nil {
			cancel()
			return
		}
		switch {
		case o.Stop:
			t.service.Stop()
		case o.Fail != nil:
			t.service.Open(*o.Fail)
		case o.Heal:
			t.service.Close()
		case o.Clock != nil:
			t.base.Restart(o.Clock.localStart(), o.Clock.Wall)
			_ = t.flush(report{InTime: true}) // fails only if the parent is gone
		default:
			t.armed.Store(&o.Arm)
		}
	}
}

// reached is called at every kill point p of every delivery. It reports the first delivery to reach
// the armed point, and blocks it there until the parent sends SIGKILL.
func (t *taskRunner) reached(p workers.Point, seq int64) {
	armed := t.armed.Load()
	if armed == nil || *armed != p || !t.armed.CompareAndSwap(armed, nil) {
		return
	}
	t.sendLast(reached{p, seq})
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
			if t.flush(report{Status: t.status()}) != nil {
				return
			}
		}
	}
}

func (t *taskRunner) status() *status {
	return &status{Simulated: t.service.Simulated(), Pool: t.service.Pool()}
}
