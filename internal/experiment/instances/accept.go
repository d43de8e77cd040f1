package instances

import (
	"crypto/tls"
	"fmt"
	"net"
	"slices"

	"spillway/internal/profile"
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
	h.Name, h.Role = profile.Printable(h.Name), profile.Printable(h.Role)
	if h.Clock {
		serveClock(k, l.epoch)
		return
	}
	m := newMember(h, k)
	if why := l.admit(m); why != "" {
		l.cfg.Logf("%s (%s) was rejected: %s", h.Name, h.Role, why)
		_ = k.send(instruction{Refused: why}) // the peer may have disconnected
		return
	}
	go m.writeLoop()
	err = m.readLoop(l.cfg.Clock.Now, l.notify)
	m.releaseHeld(l.cfg.Clock.Now())
	l.handleDisconnect(m, err)
	close(m.closed)
}

// admit adds an instance to the run, or returns why it is rejected.
func (l *Lead) admit(m *member) (refused string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	want := map[string]int{RoleLoad: l.cfg.Load, RoleWork: l.cfg.Work}[m.Role]
	same, others := -1, 0
	for i, one := range l.members {
		if one.Role == m.Role && one.Name == m.Name {
			same = i
		} else if one.Role == m.Role {
			others++
		}
	}
	badName := CheckName(m.Name)
	switch {
	case badName != nil:
		return badName.Error()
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
	case same >= 0: // presumably the instance died, and came back before the lead noticed
		l.replace(same)
	case others == want:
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
func (l *Lead) handleDisconnect(m *member, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.notify()
	i := slices.Index(l.members, m)
	if m.failed != "" {
		why = fmt.Errorf("%w: %s: %s", ErrCannotParticipate, m.Name, m.failed)
	}
	switch {
	case i < 0, l.closing, isClosed(m.done): // not part of the run, or finished
	case !l.started:
		l.cfg.Logf("%s (%s) has left: %v", m.Name, m.Role, why)
		l.members = slices.Delete(l.members, i, i+1)
		if m.failed != "" {
			l.unfit = why
		}
	default:
		at := l.cfg.Clock.Now()
		l.cfg.Logf("%s (%s) was lost at %.1fs: %v", m.Name, m.Role, at.Seconds(), why)
		if l.losses = append(l.losses, loss{m, at, why}); len(l.losses) == 1 {
			close(l.lost)
		}
	}
}
