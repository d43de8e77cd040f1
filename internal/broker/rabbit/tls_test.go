package rabbit_test

import (
	"errors"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/tlstest"
)

func TestTLS_rejectsInvalidFiles(t *testing.T) {
	t.Parallel()
	a := tlstest.New(t)
	certFile, keyFile := a.Issue(t, "x")
	for name, files := range map[string]rabbit.TLS{
		"no such CA file":               {CAFile: a.File + ".absent"},
		"a CA file with no certificate": {CAFile: keyFile},
		"a certificate without a key":   {CertFile: certFile},
		"a key that is a certificate":   {CertFile: certFile, KeyFile: certFile},
	} {
		if _, err := rabbit.New(rabbit.Config{URIs: []string{"amqps://localhost"}, TLS: files}); !errors.Is(err, rabbit.ErrBadTLS) {
			t.Errorf("%s: broker: %v", name, err)
		}
		if _, err := rabbit.NewManagement(rabbit.ManagementConfig{URL: "https://localhost", TLS: files}); !errors.Is(err, rabbit.ErrBadTLS) {
			t.Errorf("%s: management: %v", name, err)
		}
	}
}
