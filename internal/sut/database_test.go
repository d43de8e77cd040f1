package sut

import (
	"testing"

	"spillway/internal/profile"
)

func TestUsesDatabase(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]bool{"{{postgres}}": true, "host={{ postgres_host }}": true, "{{jdbc}}": true, "postgres://elsewhere": false, "{{amqp}}": false} {
		p := &profile.Profile{Service: profile.UserService{Queue: "q", Env: map[string]string{"URL": address}}}
		if got := UsesDatabase(p); got != want {
			t.Errorf("%s: %t, want %t", address, got, want)
		}
	}
}
