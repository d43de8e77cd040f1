package inventory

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

// intentTask is what a relay needs to know.
type intentTask struct {
	Postgres postgres.Config // of the run's schema; its Dial does not travel
	URL      string          // of the service
	Key      bool            // whether calls carry the message's id as their idempotency key
	BareKey  bool            // whether that key is sent without quotes
}

// intentRelay has the effects that handlers only noted, in a process of its own: what a service is asked for goes on while workers, or the
// run, stand still, and a death between a call and its note shows what the idempotency key is for. The process is the same program. It
// reads what to do from its standard input, whose end is its own.
type intentRelay struct {
	task   intentTask
	deaths atomic.Int64
	words  atomic.Pointer[child.Tail] // what the present process says of its failures, or the last one
}

// Deaths returns how many processes ended before they were told to.
func (r *intentRelay) Deaths() int64 { return r.deaths.Load() }

// Trouble returns why the relay failed last, in its own words; "" when it never did since its last death.
func (r *intentRelay) Trouble() string {
	if words := r.words.Load(); words != nil {
		return words.String()
	}
	return ""
}

// Run keeps a process at work until ctx ends, and starts another for one that died. It returns why the last one could not go on to
// the end; nil when it did.
func (r *intentRelay) Run(ctx context.Context) (err error) {
	for tries := 0; ctx.Err() == nil; tries++ {
		if err = r.once(ctx); err == nil {
			return nil
		}
		r.deaths.Add(1)
		broker.Wait(ctx, broker.Reconnect.Delay(tries, rand.Float64()))
	}
	return err
}

// intentTimeout is how long a process has for the call under way, after which its row is left to the lease.
const intentTimeout = 5 * time.Second

// once has one process work until ctx ends, which is no error, or until it dies.
func (r *intentRelay) once(ctx context.Context) error {
	cmd, err := role.Command() // the end of its input ends it, in order
	if err != nil {
		return fmt.Errorf("intents: %w", err)
	}
	words := new(child.Tail)
	r.words.Store(words)
	cmd.Stderr = words
	in, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("intents: %w", err)
	}
	ended, err := child.Start(cmd)
	if err != nil {
		return fmt.Errorf("intents: %w", err)
	}
	told := gob.NewEncoder(in).Encode(r.task)
	select {
	case err := <-ended:
		return fmt.Errorf("intents: the relay ended by itself: %w: %s", errors.Join(err, told), words.String())
	case <-ctx.Done():
	}
	_ = in.Close() // it may have died this moment
	late := time.AfterFunc(intentTimeout, func() { child.KillGroup(cmd) })
	defer late.Stop()
	<-ended //nolint:errcheck // it was told to end, or killed since it was late: neither is a failure
	return nil
}

// role is that of the relay's process.
const role child.Role = "intents"

// IsChild reports whether this process was started as a relay.
func IsChild() bool { return role.IsOurs() }

// RunChild is the life of a relay. It returns its exit code.
func RunChild() int {
	if err := relayIntents(os.Stdin); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// relayIntents relays by the task from in, until that ends.
func relayIntents(in *os.File) error {
	var task intentTask
	if err := gob.NewDecoder(in).Decode(&task); err != nil {
		return fmt.Errorf("read the task: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() { // it ends with the process at the latest: nothing follows the task
		_, _ = in.Read(make([]byte, 1))
		cancel()
	}()
	var say complaints
	db, err := postgres.Await(ctx, task.Postgres, say.of)
	if err != nil {
		return fmt.Errorf("database: %w", err)
	}
	defer db.Close()
	service := effect.NewHTTP(task.URL, task.Key)
	defer service.Close()
	if task.BareKey {
		service.BareKey()
	}
	effect.NewRelay(db.Pool(), service, say.of).Run(ctx)
	return nil
}

// complaints tell the parent why nothing goes on: it keeps the end of what this process says. The same one is said once in a row.
type complaints struct {
	mu   sync.Mutex // guards last
	last string
}

func (c *complaints) of(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if said := strings.ReplaceAll(why.Error(), "\n", " "); said != c.last {
		c.last = said
		fmt.Fprintln(os.Stderr, said)
	}
}
