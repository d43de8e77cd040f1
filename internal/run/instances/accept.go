package instances

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/sys/notify"
)

// maxConns limits concurrent connections: two for each of 128 instances, with headroom.
const maxConns = 512

// accept serves incoming connections until the listener is closed.
func (l *Lead) accept() {
	slots := make(chan struct{}, maxConns)
	for {
		slots <- struct{}{}
		c, err := l.listener.Accept()
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				l.cfg.Logf("no further instance can join: %v", err)
			}
			return
		}
		go func() {
			l.serveConn(c)
			<-slots
		}()
	}
}

// serveConn serves one connection until it is closed.
func (l *Lead) serveConn(c net.Conn) {
	k, err := handshake(c, l.tlsConfig, tls.Server)
	if err != nil {
		l.cfg.Logf("rejected the connection from %v, which has a different token or is not spillway: %v", c.RemoteAddr(), err)
		return
	}
	defer k.close()

	var h hello
	if err := k.receive(&h); err != nil {
		return // the peer has disconnected
	}

	h.Name = profile.Printable(h.Name)
	h.Role = profile.Printable(h.Role)
	if h.Clock {
		serveClock(k, l.epoch)
		return
	}

	m := newMember(h, k)
	if refusal := l.admit(m); refusal != "" {
		l.cfg.Logf("%s (%s) was rejected: %s", h.Name, h.Role, refusal)
		_ = k.send(instruction{Refused: refusal}) // the peer may have disconnected
		return
	}

	go m.writeLoop()
	err = m.readLoop(l.cfg.Clock.Now, func() { notify.Send(l.changed) })
	m.releaseHeld(l.cfg.Clock.Now())
	l.handleDisconnect(m, err)
	close(m.closed)
}

// admit adds an instance to the run, or returns why it is rejected.
func (l *Lead) admit(m *member) (refused string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	want := map[string]int{RoleLoad: l.cfg.Load, RoleWork: l.cfg.Work}[m.Role]
	sameNameIndex := -1
	othersInRole := 0
	for i, joined := range l.members {
		if joined.Role == m.Role && joined.Name == m.Name {
			sameNameIndex = i
		} else if joined.Role == m.Role {
			othersInRole++
		}
	}

	nameErr := CheckName(m.Name)
	switch {
	case nameErr != nil:
		return nameErr.Error()
	case m.Build != l.cfg.Build:
		return fmt.Sprintf("the lead runs build %s and this instance runs %s; use the same build for all", l.cfg.Build, m.Build)
	case l.closing:
		return "the run is over"
	case l.started:
		l.cfg.Logf("%s (%s) joined after the run had started, and waits for it to end", m.Name, m.Role)
		l.latecomers = append(l.latecomers, m)
		m.send(instruction{Late: true})
		return ""
	case want == 0:
		return "the run has no " + m.Role + " instances"
	case sameNameIndex >= 0: // presumably the instance died, and came back before the lead noticed
		l.replace(sameNameIndex)
	case othersInRole == want:
		return fmt.Sprintf("all %d %s instances have already joined", want, m.Role)
	}

	l.cfg.Logf("%s (%s) joined", m.Name, m.Role)
	l.members = append(l.members, m)
	m.send(instruction{Task: l.task})
	return ""
}

// replace drops an instance because another has joined under its name. The caller holds mu.
func (l *Lead) replace(i int) {
	old := l.members[i]
	old.send(instruction{Refused: "another instance joined as " + old.Name + "; give each instance a unique --name"})
	l.members = slices.Delete(l.members, i, i+1)
}

// handleDisconnect handles a closed connection. During the run the instance counts as lost, unless
// it had finished its share of the work.
func (l *Lead) handleDisconnect(m *member, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer notify.Send(l.changed)

	i := slices.Index(l.members, m)
	if m.failureReason != "" {
		cause = fmt.Errorf("%w: %s: %s", ErrCannotParticipate, m.Name, m.failureReason)
	}

	switch {
	case i < 0, l.closing, notify.IsClosed(m.done): // not part of the run, or finished
	case !l.started:
		l.cfg.Logf("%s (%s) has left: %v", m.Name, m.Role, cause)
		l.members = slices.Delete(l.members, i, i+1)
		if m.failureReason != "" {
			l.participationErr = cause
		}
	default:
		at := l.cfg.Clock.Now()
		l.cfg.Logf("%s (%s) was lost at %.1fs: %v", m.Name, m.Role, at.Seconds(), cause)
		l.losses = append(l.losses, loss{m, at, cause})
		if len(l.losses) == 1 {
			close(l.lost)
		}
	}
}
