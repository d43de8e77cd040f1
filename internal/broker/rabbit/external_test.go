package rabbit_test

import (
	"strings"
	"testing"

	"spillway/internal/broker/rabbit"
)

func TestAuthMechanism_refused(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{"external": "needs amqps:// and a client certificate", "oauth": "want plain, amqplain or external"} {
		if _, err := rabbit.New(rabbit.Config{URIs: []string{"amqp://localhost/?auth_mechanism=" + query}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", query, err, want)
		}
	}
}
