package rabbit

import (
	"errors"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/tlstest"
)

func TestURI_errorsAreRedacted(t *testing.T) {
	t.Parallel()
	_, err := New(Config{URIs: []string{"amqp://user:secret#x@host", "amqp://ok", "http://user:secret@host"}})
	if !errors.Is(err, ErrBadURI) {
		t.Fatalf("got %v", err)
	}
	if text := err.Error(); strings.Contains(text, "secret") || !strings.Contains(text, "address 1") || !strings.Contains(text, "address 3") {
		t.Errorf("the message is %q", text)
	}
	if _, err := New(Config{}); !errors.Is(err, ErrBadURI) {
		t.Errorf("no address: %v", err)
	}
}

func TestHostsAndOverrides(t *testing.T) {
	t.Parallel()
	d, err := New(Config{
		URIs: []string{"amqp://a:b@one:1/v", "amqp://[::1]:2"}, Username: "u", Password: "secret", Vhost: "w/x",
	})
	must.Do(t, err)
	if got := strings.Join(d.Hosts(), " "); got != "one ::1" {
		t.Errorf("hosts are %q", got)
	}
	if got := d.String(); got != "amqp://u@one:1/w%2Fx" {
		t.Errorf("the driver is %q", got)
	}
	if got := d.WithVhost("other").String(); got != "amqp://u@one:1/other" || d.Vhost() != "w/x" {
		t.Errorf("the other driver is %q, the first one's virtual host %q", got, d.Vhost())
	}
	if got := d.URL().String(); got != "amqp://u:secret@one:1/w%2Fx" || d.TLS() != (TLS{}) {
		t.Errorf("another client gets %q and %+v", got, d.TLS())
	}
}

func TestURI_passesTLSToExternalClients(t *testing.T) {
	t.Parallel()
	a := tlstest.New(t)
	clientCert, clientKey := a.Issue(t, "client")
	for name, row := range map[string]struct {
		uri         string
		given, want TLS
	}{
		"by the settings":           {"amqps://h", TLS{CAFile: a.File, CertFile: clientCert, KeyFile: clientKey}, TLS{CAFile: a.File, CertFile: clientCert, KeyFile: clientKey, ServerName: "h"}},
		"by the URI":                {"amqps://h?server_name_indication=n&cacertfile=" + a.File, TLS{}, TLS{CAFile: a.File, ServerName: "n"}},
		"not at all, where no need": {"amqp://h", TLS{CAFile: a.File}, TLS{}},
	} {
		d := must.Get(New(Config{URIs: []string{row.uri}, TLS: row.given}))(t)
		if got := d.TLS(); got != row.want || d.URL().RawQuery != "" {
			t.Errorf("%s: %+v and %s, want %+v", name, got, d.URL().Redacted(), row.want)
		}
	}
}

func TestVersions(t *testing.T) {
	t.Parallel()
	for version, tooOld := range map[string]bool{
		"3.9.29": true, "2.8.0": true, "3.10.0": false, "3.10.8": false, "3.13.7": false, "4.0.5": false, "4.3.6": false, "strange": false,
	} {
		err := checkVersion("RabbitMQ", version, endpoint{})
		if errors.Is(err, broker.ErrTooOld) != tooOld {
			t.Errorf("RabbitMQ %s: %v", version, err)
		}
	}
	if err := checkVersion("Other", "1.0", endpoint{}); err != nil {
		t.Errorf("another product: %v", err)
	}
}
