package rabbit

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"spillway/internal/testutil/must"
)

func TestInFlow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		response    string
		flow, known bool
	}{
		"no statistics yet":  {`[{"user_provided_name": "producer-0"}]`, false, false},
		"another connection": {`[{"user_provided_name": "producer-0", "state": "running"}, {"user_provided_name": "app", "state": "flow"}]`, false, true},
		"one of two":         {`[{"user_provided_name": "producer-0", "state": "flow"}, {"user_provided_name": "producer-1", "state": "running"}]`, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, c.response) }))
			defer server.Close()
			api := must.Get(NewManagement(ManagementConfig{URL: server.URL}))(t)
			defer api.Close()
			s := &namespace{Management: api, driver: must.Get(New(Config{URIs: []string{"amqp://" + server.Listener.Addr().String()}}))(t)}
			if flow, known, err := s.InFlow(t.Context(), "producer"); flow != c.flow || known != c.known || err != nil {
				t.Errorf("flow %v, known %v, %v; want %v, %v", flow, known, err, c.flow, c.known)
			}
		})
	}
}
