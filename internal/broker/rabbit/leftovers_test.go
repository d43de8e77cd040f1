package rabbit

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"spillway/internal/testutil/must"
)

func TestLeftovers_requiresStatistics(t *testing.T) {
	t.Parallel()
	for answer, want := range map[string]error{`[]`: errNoStatistics, `[{"name": "127.0.0.1:1 -> 127.0.0.1:5672"}]`: nil} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, answer) }))
		t.Cleanup(api.Close)
		m := must.Get(NewManagement(ManagementConfig{URL: api.URL}))(t)
		t.Cleanup(m.Close)
		if err := checkConnectionStats(t.Context(), m, "/"); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", answer, err, want)
		}
	}
}
