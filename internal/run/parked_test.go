package run

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/drivers"
	"spillway/internal/broker/redrive"
	"spillway/internal/profile"
)

// A user with access to one virtual host of a shared broker often has none to "/".
func TestParking_logsInToVhostOfMessages(t *testing.T) {
	t.Parallel()
	for vhost, want := range map[string]string{"orders": "orders", "": "/"} {
		logins := make(chan string, 1)
		p := Parking{Vhost: vhost, From: "parking", To: "work", Servers: Servers{Broker: drivers.Address{
			URIs: []string{"amqp://localhost"}, Timeout: time.Minute,
			Dial: func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go rejectLogin(server, logins)
				return client, nil
			},
		}}}
		if _, _, err := p.Redrive(t.Context(), redrive.Options{}, false); !errors.Is(err, ErrEnvironment) {
			t.Errorf("--vhost %q: a broker that refuses everybody gave %v", vhost, err)
		}
		if got := <-logins; got != want {
			t.Errorf("--vhost %q: the login was for %q, want %q", vhost, got, want)
		}
	}
}

func TestParkingOf_explainsRedriveForUserService(t *testing.T) {
	t.Parallel()
	_, err := ParkingOf(&profile.Profile{Service: profile.UserService{Queue: "orders", Parking: "given-up"}}, "r1", "4.3.6", 1, Servers{})
	if want := "--vhost spillway-r1 --from given-up --to orders"; !errors.Is(err, ErrNotRedrivable) || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q in it", err, want)
	}
}

// rejectLogin is a fake broker that sends the requested virtual host to logins and closes the
// connection. It sends "" if the client did not get that far.
func rejectLogin(conn net.Conn, logins chan<- string) {
	defer func() { _ = conn.Close() }()
	wanted := ""
	defer func() { logins <- wanted }()
	if _, err := io.ReadFull(conn, make([]byte, len("AMQP\x00\x00\x09\x01"))); err != nil {
		return
	}
	const start, tune = "\x00\x0a\x00\x0a\x00\x09\x00\x00\x00\x00\x00\x00\x00\x05PLAIN\x00\x00\x00\x05en_US", "\x00\x0a\x00\x1e\x07\xff\x00\x02\x00\x00\x00\x00"
	for _, method := range []string{start, tune, ""} { // the client replies to start once, and to tune twice
		if method != "" {
			head := binary.BigEndian.AppendUint32([]byte{1, 0, 0}, uint32(len(method)))
			if _, err := conn.Write(append(append(head, method...), 0xce)); err != nil {
				return
			}
		}
		head := make([]byte, 7)
		if _, err := io.ReadFull(conn, head); err != nil {
			return
		}
		resp := make([]byte, binary.BigEndian.Uint32(head[3:])+1)
		if _, err := io.ReadFull(conn, resp); err != nil {
			return
		}
		if method == "" { // connection.open: class, method and a short string
			wanted = string(resp[5 : 5+resp[4]])
		}
	}
}
