//go:build servers

package rabbit_test

import (
	"crypto/tls"
	"errors"
	"net/url"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/tlstest"
)

func TestTLS_clientCertificateAndServerName(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	trusted, other := tlstest.New(t), tlstest.New(t)
	server := trusted.Server(t, "rabbit.test")
	server.ClientAuth = tls.RequireAndVerifyClientCert
	uri := b.SecureProxy(t, server).URI
	clientCert, clientKey := trusted.Issue(t, "client")
	good := rabbit.TLS{CAFile: trusted.File, CertFile: clientCert, KeyFile: clientKey, ServerName: "rabbit.test"}
	inURI := uri + "?" + url.Values{
		"cacertfile": {good.CAFile}, "certfile": {good.CertFile}, "keyfile": {good.KeyFile}, "server_name_indication": {good.ServerName},
	}.Encode()
	for name, row := range map[string]struct {
		uri  string
		tls  rabbit.TLS
		want error
	}{
		"all right":                         {uri, good, nil},
		"all right, from the URI":           {inURI, rabbit.TLS{}, nil},
		"another authority":                 {uri, rabbit.TLS{CAFile: other.File, CertFile: clientCert, KeyFile: clientKey, ServerName: "rabbit.test"}, broker.ErrUnreachable},
		"another name than expected":        {uri, rabbit.TLS{CAFile: trusted.File, CertFile: clientCert, KeyFile: clientKey}, broker.ErrUnreachable},
		"no client certificate":             {uri, rabbit.TLS{CAFile: trusted.File, ServerName: "rabbit.test"}, broker.ErrUnreachable},
		"the system's roots do not know it": {uri, rabbit.TLS{ServerName: "rabbit.test"}, broker.ErrUnreachable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := must.Get(rabbit.New(rabbit.Config{URIs: []string{row.uri}, Vhost: b.Driver.Vhost(), TLS: row.tls, DialTimeout: rabbittest.Timeout}))(t)
			if _, _, err := d.Server(rabbittest.Context(t)); !errors.Is(err, row.want) {
				t.Errorf("got %v, want %v", err, row.want)
			}
		})
	}
}
