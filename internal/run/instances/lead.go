package instances

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
)

// Config configures a Lead.
type Config struct {
	Listen     string // host:port
	Token      string
	Build      string
	Load, Work int           // number of instances per role; with 0, the lead does that role itself
	Timeout    time.Duration // how long to wait for all instances
	Clock      *event.Clock  // clock of the run
	Logf       func(format string, args ...any)
	Series     *Series // keeps the instances for further runs; nil dismisses them after this one
}

// Lead is the part of a run that coordinates the other instances. AwaitMembers waits for them, and
// Publishers and Workers control them.
type Lead struct {
	lifecycle.None

	cfg       Config
	epoch     time.Time // zero point of the lead's clock readings
	tlsConfig *tls.Config
	listener  net.Listener
	task      *Task
	changed   chan struct{} // capacity 1: an instance joined, left or became ready
	lost      chan struct{} // closed when an instance is lost during the run

	mu               sync.Mutex // guards all below
	members          []*member  // connected instances; once started, a fixed list sorted by role and name
	started          bool
	closing          bool
	participationErr error     // why an instance cannot do its share
	latecomers       []*member // instances that joined after the start
	losses           []loss
}

// loss is the unexpected disconnection of an instance.
type loss struct {
	member *member
	at     time.Duration // on the run's clock
	err    error
}

func (l loss) String() string {
	text := fmt.Sprintf("%s was lost at %.1f s: %v", l.member.Name, l.at.Seconds(), l.err)
	if l.member.Role == RoleLoad {
		text += "; its last publishes may be missing from the ledger, which then does not balance"
	}
	return text
}

// Listen opens the port. Connections are not accepted until AwaitMembers.
func Listen(ctx context.Context, c Config) (*Lead, error) {
	tlsCfg, err := tlsConfig(c.Token)
	if err != nil {
		return nil, err
	}

	if c.Series != nil {
		c.Listen = cmp.Or(c.Series.addr, c.Listen)
	}

	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", c.Listen)
	if err != nil {
		return nil, fmt.Errorf("listen for instances: %w", err)
	}

	if c.Series != nil {
		c.Series.addr = listener.Addr().String()
	}
	return newLead(c, tlsCfg, listener), nil
}

func newLead(c Config, tlsCfg *tls.Config, listener net.Listener) *Lead {
	return &Lead{cfg: c, epoch: time.Now(), tlsConfig: tlsCfg, listener: listener, changed: make(chan struct{}, 1), lost: make(chan struct{})}
}

// ErrMissing is wrapped when not all instances join in time, and ErrCannotParticipate when one
// cannot do its share.
var (
	ErrMissing           = errors.New("instances are missing")
	ErrCannotParticipate = errors.New("an instance cannot take part")
)

// AwaitMembers returns when all instances have joined and accepted the task.
func (l *Lead) AwaitMembers(ctx context.Context, t Task) error {
	l.task = &t
	go l.accept()
	if !l.cfg.Series.recall() {
		return l.awaitJoins(ctx)
	}
	// Instances of the previous run are reconnecting. Wait for them a little longer even if ctx is
	// cancelled, or they would never learn that the run was interrupted.
	graceCtx, cancel := withGrace(ctx)
	defer cancel()
	return cmp.Or(l.awaitJoins(graceCtx), context.Cause(ctx))
}

func (l *Lead) awaitJoins(ctx context.Context) error {
	l.cfg.Logf("listening on %v for %s; start them with `spillway join`", l.listener.Addr(), l.expectedText())
	ctx, cancel := context.WithTimeoutCause(ctx, l.cfg.Timeout, ErrMissing)
	defer cancel()

	for {
		if started, err := l.startIfAllReady(); started || err != nil {
			return err
		}

		select {
		case <-l.changed:
		case <-ctx.Done():
			if cause := context.Cause(ctx); !errors.Is(cause, ErrMissing) {
				return cause
			}
			return fmt.Errorf("%w: expected %s; joined within %v: %s", ErrMissing, l.expectedText(), l.cfg.Timeout, l.joinedText())
		}
	}
}

func (l *Lead) expectedText() string { return result.InstancesText(l.cfg.Load, l.cfg.Work) }

// joinedText lists the instances that have joined.
func (l *Lead) joinedText() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	names := make([]string, len(l.members))
	for i, m := range l.members {
		names[i] = m.Name + " (" + m.Role + ")"
	}
	slices.Sort(names)
	return cmp.Or(strings.Join(names, ", "), "none")
}

// startIfAllReady starts the run if all instances have joined and are ready, and reports whether it did. From
// then on, the instances are numbered in name order, and none can be replaced.
func (l *Lead) startIfAllReady() (started bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	ready := 0
	for _, m := range l.members {
		m.mu.Lock()
		if m.ready {
			ready++
		}
		m.mu.Unlock()
	}

	if l.participationErr != nil || ready < l.cfg.Load+l.cfg.Work {
		return false, l.participationErr
	}

	slices.SortFunc(l.members, func(a, b *member) int { return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name)) })
	l.started = true
	return true, nil
}

func (l *Lead) withRole(role string) (all []*member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.members {
		if m.Role == role {
			all = append(all, m)
		}
	}
	return all
}

// Lost is closed when an instance is lost during the run.
func (l *Lead) Lost() <-chan struct{} { return l.lost }

// closeTimeout bounds the wait for instances to disconnect.
const closeTimeout = 5 * time.Second

// Close implements lifecycle.Part. It notifies all instances that the run is over.
func (l *Lead) Close() {
	l.mu.Lock()
	first := !l.closing
	l.closing = true
	members := slices.Concat(l.members, l.latecomers)
	l.mu.Unlock()

	if !first {
		return
	}

	_ = l.listener.Close() // no more instances are accepted
	if l.cfg.Series == nil {
		dismiss(members, instruction{End: true})
		return
	}

	dismiss(members, instruction{EndAndStay: true})
	l.cfg.Series.idle = members
}
