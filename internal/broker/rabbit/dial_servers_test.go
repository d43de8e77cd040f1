//go:build servers

package rabbit_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

func TestPublisher_abortsBlockedSocket(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	for name, end := range map[string]func(broker.Publisher){
		"abort":                   broker.Publisher.Abort,
		"close with a short time": func(p broker.Publisher) { closeWithin(p, 200*time.Millisecond) },
	} {
		got, through, config := &brokertest.Settlements{}, b.Proxy(t), rabbittest.Config(t)
		config.URIs, config.Vhost = []string{through.URI}, b.Driver.Vhost()
		d := must.Get(rabbit.New(config))(t)
		p := openPublisher(t, d, broker.MaxWindow, got.Settled)
		through.Stall(true)
		var published uint64
		ended := make(chan error, 1)
		progress := make(chan struct{}, 1)
		go func() {
			m := message(b.Plan.Orders, "order.created", 1)
			m.Body = make([]byte, 100<<10)
			for {
				if err := p.Publish(t.Context(), published, m); err != nil {
					ended <- err
					return
				}
				published++
				select {
				case progress <- struct{}{}:
				default:
				}
			}
		}()
		for blocked := false; !blocked; {
			select {
			case <-progress:
			case <-time.After(300 * time.Millisecond):
				blocked = true
			}
		}
		started := time.Now()
		end(p)
		<-p.Done()
		if err := <-ended; !errors.Is(err, broker.ErrClosed) {
			t.Errorf("%s: publish ended with %v", name, err)
		}
		if took := time.Since(started); took >= config.DialTimeout {
			t.Errorf("%s took %v", name, took)
		}
		got.Check(t, int(published))
		if unknown := len(got.Of(broker.Unknown)); unknown != int(published) {
			t.Errorf("%s: of %d publishes %d are unknown, want all", name, published, unknown)
		}
	}
}

func TestDial_failsOverToNextAddress(t *testing.T) {
	t.Parallel()
	config := rabbittest.Config(t)
	config.URIs = append([]string{"amqp://guest:guest@" + porttest.Closed(t)}, config.URIs...)
	d := must.Get(rabbit.New(config))(t)
	for range 3 {
		product, _, err := d.Server(rabbittest.Context(t))
		if err != nil || product != "RabbitMQ" {
			t.Errorf("got %q, %v", product, err)
		}
	}
}

func TestDial_classifiesRefusals(t *testing.T) {
	t.Parallel()
	uri := rabbittest.Variable(t, rabbittest.URIVariable)
	unknown := func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.DNSError{Err: "no such host", IsNotFound: true}
	}
	for name, row := range map[string]struct {
		config rabbit.Config
		want   error
	}{
		"nobody listens":                {rabbit.Config{URIs: []string{"amqp://guest:secret@" + porttest.Closed(t)}}, broker.ErrUnreachable},
		"the name is not known":         {rabbit.Config{URIs: []string{"amqp://guest:secret@no-such-host/"}, Dial: unknown}, broker.ErrUnreachable},
		"nobody answers":                {rabbit.Config{URIs: []string{silent(t)}, DialTimeout: 300 * time.Millisecond}, broker.ErrUnreachable},
		"plain where TLS is expected":   {rabbit.Config{URIs: []string{strings.Replace(uri, "amqp:", "amqps:", 1)}, DialTimeout: 2 * time.Second}, broker.ErrUnreachable},
		"a virtual host that is absent": {rabbit.Config{URIs: []string{uri}, Vhost: "absent", DialTimeout: rabbittest.Timeout}, broker.ErrLoginRefused},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, err := rabbit.New(row.config)
			must.Do(t, err)
			_, _, err = d.Server(rabbittest.Context(t))
			if !errors.Is(err, row.want) {
				t.Errorf("got %v, want %v", err, row.want)
			}
			if err != nil && (strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "\n")) {
				t.Errorf("the sentence shows the password or has several lines: %v", err)
			}
		})
	}
}
