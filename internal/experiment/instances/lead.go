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
	"spillway/internal/experiment/part"
	"spillway/internal/result"
)

// Config is what a Lead needs.
type Config struct {
	Listen     string // host:port
	Token      string
	Build      string
	Load, Work int           // instances of each role; without any the lead does it by itself
	Patience   time.Duration // until all have come
	Clock      *event.Clock  // of the run
	Say        func(format string, args ...any)
	Series     *Series // keeps the instances for further runs; nil lets them go after this one
}

// Lead is the instance that leads, as a part of its run: Gather brings the others together, Publishers and Workers are what they do.
type Lead struct {
	part.None

	cfg      Config
	began    time.Time // its clock counts from here
	secure   *tls.Config
	listener net.Listener
	task     *Task
	changed  chan struct{} // one token: somebody came, went, or is ready
	gone     chan struct{} // closed when one is lost during the run

	mu      sync.Mutex // guards all below
	members []*member  // those who are there; once begun, all of the run, by role and name
	begun   bool
	closing bool
	unfit   error     // why one of them cannot have its share
	guests  []*member // who came too late
	losses  []loss
}

// loss is the end of an instance that was not to end.
type loss struct {
	of  *member
	at  time.Duration // on the run's clock
	why error
}

func (l loss) String() string {
	said := fmt.Sprintf("%s was gone from %.1f s on: %v", l.of.Name, l.at.Seconds(), l.why)
	if l.of.Role == RoleLoad {
		said += "; what it published last may be missing in the account, which does not balance then"
	}
	return said
}

// Listen opens the port. Nobody is answered before Gather.
func Listen(ctx context.Context, c Config) (*Lead, error) {
	settings, err := secure(c.Token)
	if err != nil {
		return nil, err
	}
	if c.Series != nil {
		c.Listen = cmp.Or(c.Series.addr, c.Listen)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", c.Listen)
	if err != nil {
		return nil, fmt.Errorf("wait for instances: %w", err)
	}
	if c.Series != nil {
		c.Series.addr = listener.Addr().String()
	}
	return newLead(c, settings, listener), nil
}

func newLead(c Config, settings *tls.Config, listener net.Listener) *Lead {
	return &Lead{cfg: c, began: time.Now(), secure: settings, listener: listener, changed: make(chan struct{}, 1), gone: make(chan struct{})}
}

// ErrMissing is wrapped when not all have come in time, and ErrUnfit when one cannot have its share.
var (
	ErrMissing = errors.New("instances are missing")
	ErrUnfit   = errors.New("an instance cannot take part")
)

// Gather returns when all are there and have their task.
func (l *Lead) Gather(ctx context.Context, t Task) error {
	l.task = &t
	go l.accept()
	if !l.cfg.Series.recall() {
		return l.gather(ctx)
	}
	// An instance that is on its way from the previous run has to arrive, or it would never hear of an interrupt.
	patient, cancel := withGrace(ctx)
	defer cancel()
	return cmp.Or(l.gather(patient), context.Cause(ctx))
}

func (l *Lead) gather(ctx context.Context) error {
	l.cfg.Say("waiting at %v for %s, which `spillway join` starts", l.listener.Addr(), l.wanted())
	ctx, cancel := context.WithTimeoutCause(ctx, l.cfg.Patience, ErrMissing)
	defer cancel()
	for {
		if all, err := l.begin(); all || err != nil {
			return err
		}
		select {
		case <-l.changed:
		case <-ctx.Done():
			if cause := context.Cause(ctx); !errors.Is(cause, ErrMissing) {
				return cause
			}
			return fmt.Errorf("%w: of %s these came within %v: %s", ErrMissing, l.wanted(), l.cfg.Patience, l.present())
		}
	}
}

func (l *Lead) wanted() string { return result.Instances(l.cfg.Load, l.cfg.Work) }

// present names those who are there.
func (l *Lead) present() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	names := make([]string, len(l.members))
	for i, m := range l.members {
		names[i] = m.Name + " (" + m.Role + ")"
	}
	slices.Sort(names)
	return cmp.Or(strings.Join(names, ", "), "none")
}

// begin reports whether all are there and ready. Then the run has begun: their numbers follow their names, and nobody takes the place of another any more.
func (l *Lead) begin() (all bool, err error) {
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
	if l.unfit != nil || ready < l.cfg.Load+l.cfg.Work {
		return false, l.unfit
	}
	slices.SortFunc(l.members, func(a, b *member) int { return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name)) })
	l.begun = true
	return true, nil
}

func (l *Lead) of(role string) (all []*member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.members {
		if m.Role == role {
			all = append(all, m)
		}
	}
	return all
}

func (l *Lead) change() {
	select {
	case l.changed <- struct{}{}:
	default: // a token is there already
	}
}

// Gone is closed when an instance is lost during the run.
func (l *Lead) Gone() <-chan struct{} { return l.gone }

// closeTimeout bounds the farewell.
const closeTimeout = 5 * time.Second

// Close implements part.Part: it tells everybody that the run is over.
func (l *Lead) Close() {
	l.mu.Lock()
	first := !l.closing
	l.closing = true
	all := slices.Concat(l.members, l.guests)
	l.mu.Unlock()
	if !first {
		return
	}
	_ = l.listener.Close() // nobody is wanted any more
	if l.cfg.Series == nil {
		dismiss(all, order{End: true})
		return
	}
	dismiss(all, order{Pause: true})
	l.cfg.Series.idle = all
}
