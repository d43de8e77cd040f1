package userservice

import (
	"errors"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/sut"
)

func TestObservesWire(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		mode, scheme  string
		wire, refused bool
	}{
		{profile.ObserveAuto, "amqp", true, false},
		{profile.ObserveAuto, "amqps", false, false},
		{profile.ObserveWire, "amqp", true, false},
		{profile.ObserveWire, "amqps", false, true},
		{profile.ObserveOutside, "amqp", false, false},
	} {
		wire, err := observesWire(row.mode, row.scheme)
		if wire != row.wire || errors.Is(err, sut.ErrEnvironment) != row.refused || (row.refused && !strings.Contains(err.Error(), "set service.observe to outside")) {
			t.Errorf("%+v: got %t, %v", row, wire, err)
		}
	}
}
