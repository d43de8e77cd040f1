// Package cleanup removes a run's resources from persistent servers if the run is killed before it
// can do so itself, or tells the user what is left.
//
// The watchdog is a child process of the same binary that reads the resources to track from a pipe.
// A stop message makes it exit. EOF without that message makes it act; the kernel
// closes the pipe no matter how the parent dies. Cleaning up at the next start instead could remove
// resources that another run is using.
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
	"spillway/internal/broker/drivers"
	"spillway/internal/postgres"
	"spillway/internal/sys/child"
)

// Access holds the addresses of the servers. Both are optional.
type Access struct {
	Broker   drivers.Address // without URIs, there is no broker
	Postgres string          // connection URI; "" if there is no database
}

// Resource is one resource to remove. Exactly one field is set.
type Resource struct {
	AtBroker admin.Resource
	Schema   string
	Database string // a database created for the run
}

// Notice holds the watchdog's last words, which go to the parent's standard error.
type Notice struct {
	Keep    bool   // the resources stay, for inspection
	Left    string // printed if any stay
	Removed string // printed otherwise
}

// message is what the parent sends through the pipe after the Access.
type message struct {
	Resource Resource
	Notice   *Notice
	Stopped  bool
}

// Watchdog is the parent's handle to the watchdog process. It is not safe for concurrent use.
type Watchdog struct {
	cmd     *exec.Cmd
	in      io.WriteCloser
	encoder *json.Encoder
}

const role child.Role = "watchdog"

// Start starts a watchdog process. Use Track to register resources.
func Start(a Access) (*Watchdog, error) {
	cmd, err := role.Command() // the watchdog exits on its own
	if err != nil {
		return nil, fmt.Errorf("watchdog: %w", err)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that Ctrl-C reaches only the parent
	cmd.Stderr = os.Stderr
	// The pipe is close-on-exec: a copy in another child would keep it open after this process died.
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("watchdog: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("watchdog: %w", err)
	}
	w := &Watchdog{cmd: cmd, in: in, encoder: json.NewEncoder(in)}
	if err := w.encoder.Encode(a); err != nil {
		return nil, errors.Join(fmt.Errorf("watchdog: %w", err), w.Stop())
	}
	return w, nil
}

// Track registers resources to remove if the parent dies. They need not exist yet.
func (w *Watchdog) Track(resources ...Resource) error {
	for _, resource := range resources {
		if err := w.encoder.Encode(message{Resource: resource}); err != nil {
			return fmt.Errorf("watchdog: %w", err)
		}
	}
	return nil
}

// SetNotice replaces the notice.
func (w *Watchdog) SetNotice(n Notice) error { return w.encoder.Encode(message{Notice: &n}) }

// Stop makes the watchdog exit without removing anything.
func (w *Watchdog) Stop() error {
	err := w.encoder.Encode(message{Stopped: true})
	if err := errors.Join(err, w.in.Close(), w.cmd.Wait()); err != nil {
		return fmt.Errorf("watchdog: %w", err)
	}
	return nil
}

// IsChild reports whether this process was started as a watchdog.
func IsChild() bool { return role.IsCurrent() }

// RunChild is the main function of the watchdog process, and returns its exit code.
func RunChild() int {
	if err := serve(os.Stdin); err != nil {
		return 1
	}
	return 0
}

// removeTimeout bounds the retries while a server is unreachable. The process that supervises the
// server may still be healing a fault that the killed run injected.
const removeTimeout = time.Minute

// serve reads messages until EOF, and then follows the notice unless it was told to stop.
func serve(in io.Reader) error {
	decoder := json.NewDecoder(in)
	var access Access
	if err := decoder.Decode(&access); err != nil {
		return fmt.Errorf("read server addresses: %w", err)
	}
	var resources []Resource
	var notice Notice
	for {
		var msg message
		if decoder.Decode(&msg) != nil { // the parent died, possibly mid-message
			break
		}
		switch {
		case msg.Stopped:
			return nil
		case msg.Notice != nil:
			notice = *msg.Notice
		case !notice.Keep:
			resources = append(resources, msg.Resource)
		}
	}

	err := access.removeAll(resources)
	if notice.Keep || err != nil {
		fmt.Fprint(os.Stderr, notice.Left)
		return err
	}
	fmt.Fprint(os.Stderr, notice.Removed)
	return nil
}

func (a *Access) removeAll(resources []Resource) error {
	ctx, cancel := context.WithTimeout(context.Background(), removeTimeout)
	defer cancel()
	var problems []error
	for _, resource := range resources {
		problems = append(problems, retry(ctx, func(ctx context.Context) error { return a.remove(ctx, resource) }))
	}
	return errors.Join(problems...)
}

// retry calls do with backoff until it succeeds or ctx is done.
func retry(ctx context.Context, do func(context.Context) error) error {
	for tries := 0; ; tries++ {
		if err := do(ctx); err == nil || !broker.Wait(ctx, broker.ReconnectBackoff.Delay(tries, rand.Float64())) {
			return err
		}
	}
}

func (a *Access) remove(ctx context.Context, resource Resource) error {
	switch {
	case resource.Schema != "":
		return a.withDatabase(ctx, func(db *postgres.DB) error { return db.DropLeftover(ctx, resource.Schema) })
	case resource.Database != "":
		return a.withDatabase(ctx, func(db *postgres.DB) error { return db.DropDatabase(ctx, resource.Database) })
	case len(a.Broker.URIs) == 0:
		return nil
	default:
		return a.removeAtBroker(ctx, resource.AtBroker)
	}
}

func (a *Access) removeAtBroker(ctx context.Context, r admin.Resource) error {
	b, err := drivers.Broker(a.Broker)
	if err != nil {
		return err
	}
	defer b.Close()
	return b.Delete(ctx, r)
}

func (a *Access) withDatabase(ctx context.Context, do func(*postgres.DB) error) error {
	db, err := postgres.Open(ctx, postgres.Config{URI: a.Postgres, MaxConns: 1, ApplicationName: "spillway-watchdog"})
	if err != nil {
		return err
	}
	defer db.Close()
	return do(db)
}
