package requests

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/loadgen/publish"
)

// silent is a service that never responds.
type silent struct{}

func (silent) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

type emptyRequests struct {
	publish.Messages
	url string
}

func (e emptyRequests) Make(m *broker.Message, body []byte, _ int64, _, _ time.Duration) []byte {
	m.RoutingKey, m.Extras = e.url, &broker.Own{}
	return body
}

func TestProbe_repeatsFirstTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tracker := New(Config{Profile: &profile.Profile{Request: profile.Request{Timeout: startingFor}}, Redact: func(s string) string { return s }})
		tracker.client.transport.RegisterProtocol("silent", silent{})
		for i, final := range []bool{false, true} {
			if err := tracker.Probe(t.Context(), emptyRequests{url: "silent://service"}); err == nil || errors.Is(err, ErrRejected) != final {
				t.Errorf("request %d: %v; want it to be the last: %v", i+1, err, final)
			}
		}
	})
}
