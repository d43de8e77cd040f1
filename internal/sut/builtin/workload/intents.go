package workload

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/postgres"
	"spillway/internal/sys/child"
	"spillway/workers/effect"
)

// intentTask is the configuration that the relay process reads from stdin.
type intentTask struct {
	Postgres postgres.Config // for the run's schema; Dial is not transmitted
	URL      string          // URL of the service
	Key      bool            // whether calls carry the message's id as their idempotency key
	BareKey  bool            // whether that key is sent without quotes
}

// intentRelay makes the HTTP calls that handlers have recorded in the database as intents. It runs
// in a child process for two reasons: calls continue while the workers or the run are frozen, and
// the relay can crash between making a call and recording it, which repeats the call and so tests
// the idempotency key. The child is the same binary. It reads its task from stdin, and exits when
// stdin is closed.
type intentRelay struct {
	task   intentTask
	deaths atomic.Int64
	stderr atomic.Pointer[child.Tail] // stderr tail of the current or last process
}

// Deaths returns how many processes exited unexpectedly.
func (r *intentRelay) Deaths() int64 { return r.deaths.Load() }

// LastError returns the relay's last error message, or "" if it has logged none since it was last
// restarted.
func (r *intentRelay) LastError() string {
	if stderr := r.stderr.Load(); stderr != nil {
		return stderr.String()
	}
	return ""
}

// Run keeps a relay process running until ctx is done, restarting it when it dies. It returns nil
// if the last process was still running then, and that process's error otherwise.
func (r *intentRelay) Run(ctx context.Context) (err error) {
	for tries := 0; ctx.Err() == nil; tries++ {
		if err = r.runProcess(ctx); err == nil {
			return nil
		}
		r.deaths.Add(1)
		broker.Wait(ctx, broker.ReconnectBackoff.Delay(tries, rand.Float64()))
	}
	return err
}

// intentStopTimeout is how long a stopping process has to finish its current call before it is killed.
// The intent of an unfinished call stays reserved until its lease expires.
const intentStopTimeout = 5 * time.Second

// runProcess runs one process. It returns nil when ctx is done, and an error if the process dies
// first.
func (r *intentRelay) runProcess(ctx context.Context) error {
	cmd, err := role.Command() // closing the child's stdin stops it gracefully
	if err != nil {
		return fmt.Errorf("intents: %w", err)
	}
	stderr := new(child.Tail)
	r.stderr.Store(stderr)
	cmd.Stderr = stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("intents: %w", err)
	}
	ended, err := child.Start(cmd)
	if err != nil {
		return fmt.Errorf("intents: %w", err)
	}
	sendErr := gob.NewEncoder(stdin).Encode(r.task)
	select {
	case err := <-ended:
		child.PanicIfCrashed(cmd, stderr)
		return fmt.Errorf("intents: the relay exited unexpectedly: %w: %s", errors.Join(err, sendErr), stderr.String())
	case <-ctx.Done():
	}
	_ = stdin.Close() // the child may just have died
	killTimer := time.AfterFunc(intentStopTimeout, func() { child.KillGroup(cmd) })
	defer killTimer.Stop()
	<-ended //nolint:errcheck // it was told to end, or killed since it was late: neither is a failure
	return nil
}

// role is the child role of the relay process.
const role child.Role = "intents"

// IsChild reports whether this process was started as a relay.
func IsChild() bool { return role.IsCurrent() }

// RunChild is the main function of the relay process. It returns the exit code.
func RunChild() int {
	if err := relayIntents(os.Stdin); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// relayIntents reads a task from in, and relays until in is closed.
func relayIntents(in *os.File) error {
	var task intentTask
	if err := gob.NewDecoder(in).Decode(&task); err != nil {
		return fmt.Errorf("read the task: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() { // nothing follows the task, so Read returns at EOF
		_, _ = in.Read(make([]byte, 1))
		cancel()
	}()
	var errs errorLog
	db, err := postgres.Await(ctx, task.Postgres, errs.log)
	if err != nil {
		return fmt.Errorf("database: %w", err)
	}
	defer db.Close()
	service := effect.NewHTTP(task.URL, task.Key)
	defer service.Close()
	if task.BareKey {
		service.BareKey()
	}
	effect.NewRelay(db.Pool(), service, errs.log).Run(ctx)
	return nil
}

// errorLog writes errors to stderr, whose tail the parent keeps. Consecutive duplicates are written
// once.
type errorLog struct {
	mu   sync.Mutex // guards last
	last string
}

func (l *errorLog) log(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if text := strings.ReplaceAll(err.Error(), "\n", " "); text != l.last {
		l.last = text
		fmt.Fprintln(os.Stderr, text)
	}
}
