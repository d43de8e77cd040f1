package address_test

import (
	"testing"

	"spillway/internal/sys/address"
)

func TestTorn(t *testing.T) {
	t.Parallel()
	for uri, want := range map[string]bool{
		"amqp://user:12/34@host/v":                true,
		"amqp://user:12?34@host/v":                true,
		"amqp://user:12#34@host/v":                true,
		"amqp://user:p@ss/word@host/v":            true,
		"amqp://user:p@ss?word@host/v":            true,
		"amqp://user:p@ss#word@host/v":            true,
		"amqp://user:12?a=3@host":                 true,
		"postgres://u:1/2@h/d?sslmode=disable":    true,
		"amqp://host/orders#1":                    true,
		"amqp://host/team@prod":                   true,
		"amqp://user:p@ss@host/v":                 false,
		"amqp://user:12%2F34@host:5672/v":         false,
		"amqp://host":                             false,
		"amqp://user@host":                        false,
		"amqps://u:p@h/v?cacertfile=/etc/a@b.pem": false,
		"postgres://u@/d?host=/run/postgresql":    false,
		"host=h password=a/b@c":                   false,
		"":                                        false,
	} {
		if got := address.NeedsEscaping(uri); got != want {
			t.Errorf("Torn(%q) = %v", uri, got)
		}
	}
}

func TestIsLoopback(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]bool{
		"localhost": true, "127.0.0.1": true, "127.9.9.9": true, "::1": true, "10.0.0.1": false, "rabbit.example": false, "localhost.evil.example": false,
	} {
		if got := address.IsLoopback(host); got != want {
			t.Errorf("IsLoopback(%q) = %v", host, got)
		}
	}
}
