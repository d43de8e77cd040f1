package rabbit_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

// TestUnacked_countsFreshDeliveries covers statistics that lag behind. It uses a fake,
// because a real server's are sometimes up to date.
func TestUnacked_countsFreshDeliveries(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		statistics, queue string
		want              int
	}{
		"the statistics are late":    {`{"consumers": 1, "messages_unacknowledged": 0}`, `{"messages_unacknowledged": 3}`, 3},
		"another node has the queue": {`{"consumers": 1, "messages_unacknowledged": 2}`, `{"messages_unacknowledged": 0}`, 2},
		"there is no consumer":       {`{"consumers": 0, "message_stats": {"publish": 5}}`, `not asked`, 0},
	} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			answer := row.statistics
			if r.URL.Query().Get("disable_stats") == "true" {
				answer = row.queue
			}
			_, _ = io.WriteString(w, answer)
		}))
		t.Cleanup(api.Close)
		m := must.Get(rabbit.NewManagement(rabbit.ManagementConfig{URL: api.URL}))(t)
		t.Cleanup(func() { m.Close() })
		if got, err := m.Unacked(t.Context(), "v", "q"); err != nil || got != row.want {
			t.Errorf("%s: %d held, %v; want %d", name, got, err, row.want)
		}
	}
}
