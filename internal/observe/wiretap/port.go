package wiretap

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"
)

// port is a loopback port that stays reserved while nothing listens on it, so that the kernel refuses
// connections. A connection to itself reserves it. A socket that is only bound would do so too, but macOS
// then drops connection requests instead of refusing them. It is not safe for concurrent use.
type port struct {
	address          *net.TCPAddr
	listener         *net.TCPListener // nil while connections are refused
	dialled, holding *net.TCPConn     // the ends of that connection; holding has the port
}

// openPort listens on a port of host, which must be a loopback address. Otherwise remote clients could
// connect through the proxy, and the broker would treat them as local ones, which may log in as guest.
func openPort(host string, number int) (*port, error) {
	address, err := net.ResolveTCPAddr("tcp", net.JoinHostPort(host, strconv.Itoa(number)))
	if err != nil {
		return nil, err
	}
	if !address.IP.IsLoopback() {
		return nil, fmt.Errorf("%s is not a loopback address", host)
	}
	listener, err := net.ListenTCP("tcp", address)
	if err != nil {
		return nil, err
	}
	p := &port{address: listener.Addr().(*net.TCPAddr), listener: listener}
	if err := p.reserve(); err != nil {
		p.close()
		return nil, fmt.Errorf("reserve %s: %w", p.address, err)
	}
	return p, nil
}

// reserve connects to the port. It resets the connections of others that come first.
func (p *port) reserve() (err error) {
	if p.dialled, err = net.DialTCP("tcp", nil, p.address); err != nil {
		return err
	}
	_ = p.listener.SetDeadline(time.Now().Add(dialTimeout)) // fails only on a closed listener
	for {
		conn, err := p.listener.AcceptTCP()
		if err != nil {
			return err
		}
		if conn.RemoteAddr().String() == p.dialled.LocalAddr().String() {
			p.holding = conn
			return p.listener.SetDeadline(time.Time{})
		}
		reset(conn)
	}
}

// refuse stops listening.
func (p *port) refuse() error {
	if err := p.allowBind(false); err != nil {
		return err
	}
	err := p.listener.Close()
	p.listener = nil
	return err
}

// listen ends the refusal.
func (p *port) listen() (err error) {
	if err := p.allowBind(true); err != nil {
		return err
	}
	p.listener, err = net.ListenTCP("tcp", p.address)
	return err
}

// allowBind sets whether a listener may ask for the port by its number. Linux allows that only if all sockets
// of the port have SO_REUSEADDR (socket(7)). It never assigns the port to a socket that asks for any.
func (p *port) allowBind(allowed bool) error {
	value := 0
	if allowed {
		value = 1
	}
	raw, err := p.holding.SyscallConn()
	if err != nil {
		return err
	}
	var optionErr error
	err = raw.Control(func(fd uintptr) {
		optionErr = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, value)
	})
	return errors.Join(err, optionErr)
}

// close frees the port at once: a reset leaves no socket in TIME_WAIT.
func (p *port) close() {
	if p.listener != nil {
		_ = p.listener.Close()
	}
	for _, conn := range []*net.TCPConn{p.holding, p.dialled} {
		if conn != nil {
			reset(conn)
		}
	}
}
