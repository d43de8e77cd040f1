// Package cleanup removes what a run has made on servers that outlive it, when the run is killed before it could do so itself.
//
// A watchdog is a process of this binary that reads from a pipe what it is to care for. A word through the pipe dismisses it; the
// pipe's end without that word, which the kernel brings about however its maker died, sends it to work. Cleaning up at the next start was
// rejected, because it could remove what another run uses.
package cleanup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"syscall"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/open"
	"spillway/internal/postgres"
	"spillway/internal/sys/child"
)

// Access says how the servers are reached. One that is not given has nothing to remove.
type Access struct {
	Broker   open.Address // without URIs there is none
	Postgres string       // URI; "" is none
}

// Resource is one thing to remove: one of its fields is set.
type Resource struct {
	AtBroker admin.Resource
	Schema   string
	Database string // a whole one that was made for the run
	Group    int    // a process group, by its number
}

// word is what goes through the pipe after the Access.
type word struct {
	Resource Resource
	Stopped  bool
}

// Watchdog is the maker's side of the process. It is for one goroutine.
type Watchdog struct {
	cmd   *exec.Cmd
	in    io.WriteCloser
	words *json.Encoder
}

const role child.Role = "watchdog"

// Start starts the process. What it is to remove follows by Entrust.
func Start(a Access) (*Watchdog, error) {
	cmd, err := role.Command() // it ends by itself
	if err != nil {
		return nil, fmt.Errorf("watchdog: %w", err)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a Ctrl-C is for its maker
	// The pipe is close-on-exec: a copy in another child would keep it open after this process died.
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("watchdog: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("watchdog: %w", err)
	}
	c := &Watchdog{cmd: cmd, in: in, words: json.NewEncoder(in)}
	if err := c.words.Encode(a); err != nil {
		return nil, errors.Join(fmt.Errorf("watchdog: %w", err), c.Stop())
	}
	return c, nil
}

// Track names things that are to go if the maker dies. They need not be there yet.
func (c *Watchdog) Track(resources ...Resource) error {
	for _, t := range resources {
		if err := c.words.Encode(word{Resource: t}); err != nil {
			return fmt.Errorf("watchdog: %w", err)
		}
	}
	return nil
}

// Stop ends the process with nothing removed.
func (c *Watchdog) Stop() error {
	err := c.words.Encode(word{Stopped: true})
	if err := errors.Join(err, c.in.Close(), c.cmd.Wait()); err != nil {
		return fmt.Errorf("watchdog: %w", err)
	}
	return nil
}

// IsChild reports whether this process was started as a watchdog.
func IsChild() bool { return role.IsOurs() }

// RunChild is the life of a watchdog. It returns its exit code. Nobody is left to read what went wrong:
// `spillway doctor` finds what it could not remove.
func RunChild() int {
	if err := serve(os.Stdin); err != nil {
		return 1
	}
	return 0
}

// patience is how long the servers may be away: a fault that ended with the run may still be mended by their supervisor.
const patience = time.Minute

// serve reads to the end of in, and works if nobody dismissed it.
func serve(in io.Reader) error {
	words := json.NewDecoder(in)
	var access Access
	if err := words.Decode(&access); err != nil {
		return fmt.Errorf("read where to work: %w", err)
	}
	var resources []Resource
	for {
		var w word
		if words.Decode(&w) != nil { // the maker is gone, perhaps in the middle of a word
			break
		}
		if w.Stopped {
			return nil
		}
		resources = append(resources, w.Resource)
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var problems []error
	for _, t := range resources {
		problems = append(problems, insist(ctx, func(ctx context.Context) error { return access.remove(ctx, t) }))
	}
	return errors.Join(problems...)
}

// insist does it again until it is done or ctx ends.
func insist(ctx context.Context, do func(context.Context) error) error {
	for tries := 0; ; tries++ {
		if err := do(ctx); err == nil || !broker.Wait(ctx, broker.Reconnect.Delay(tries, rand.Float64())) {
			return err
		}
	}
}

func (a *Access) remove(ctx context.Context, t Resource) error {
	switch {
	case t.Group != 0:
		_ = syscall.Kill(-t.Group, syscall.SIGKILL) // it may be gone already
		return nil
	case t.Schema != "":
		return a.inDatabase(ctx, func(db *postgres.DB) error { return db.DropLeftover(ctx, t.Schema) })
	case t.Database != "":
		return a.inDatabase(ctx, func(db *postgres.DB) error { return db.DropDatabase(ctx, t.Database) })
	case len(a.Broker.URIs) == 0:
		return nil
	default:
		return a.atBroker(ctx, t.AtBroker)
	}
}

func (a *Access) atBroker(ctx context.Context, r admin.Resource) error {
	b, err := open.Broker(a.Broker)
	if err != nil {
		return err
	}
	defer b.Close()
	return b.Delete(ctx, r)
}

func (a *Access) inDatabase(ctx context.Context, do func(*postgres.DB) error) error {
	db, err := postgres.Open(ctx, postgres.Config{URI: a.Postgres, MaxConns: 1, ApplicationName: "spillway-watchdog"})
	if err != nil {
		return err
	}
	defer db.Close()
	return do(db)
}
