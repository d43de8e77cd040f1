package profile

import (
	"strings"
	"testing"
)

func TestWireNeedsStartedService(t *testing.T) {
	t.Parallel()
	const running = "name: a\nload: {rate: 5, duration: 1s}\nmessage: {routing_key: q, body: m.json}\ntopology: {isolation: predeclared, declare: none}\n"
	for mode, valid := range map[string]bool{ObserveAuto: true, ObserveOutside: true, ObserveWire: false} {
		_, err := Parse(Source{Data: []byte(running + "service: {queue: q, observe: " + mode + "}")}, nil)
		if valid != (err == nil) || (err != nil && !strings.Contains(err.Error(), "set service.command, or set this to outside")) {
			t.Errorf("%s: %v, want valid = %t", mode, err, valid)
		}
	}
}

func TestStoredProfileWithoutObserveIsAuto(t *testing.T) {
	t.Parallel()
	settings, unknown := RecordedSettings([]byte(`{"name": "old", "service": {"queue": "q", "command": ["./service"]}}`))
	if got := settings["service"].(map[string]any)["observe"]; got != ObserveAuto || len(unknown) > 0 {
		t.Errorf("service.observe = %v, unknown keys %v; want auto and none", got, unknown)
	}
}
