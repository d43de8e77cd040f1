package profile

import (
	"strings"
	"testing"
)

func TestSetupCommand_refusesTemplates(t *testing.T) {
	t.Parallel()
	const text = `{name: a, load: {rate: 1, duration: 1s}, message: {routing_key: q, body: b}, service: {command: [a], queue: q},
 setup: {definitions: d, command: [migrate, "-database={{postgres}}"]}}`
	if _, err := Parse(Source{Data: []byte(text)}, nil); err == nil || !strings.Contains(err.Error(), "setup.command.1: must not contain a placeholder") {
		t.Errorf("got %v", err)
	}
}
