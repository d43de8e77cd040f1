//go:build servers

package e2e

import (
	"encoding/json"
	"math"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/prometheus/common/model"

	"spillway/internal/testutil/must"
)

// prometheus is the HTTP API of a stack's Prometheus.
type prometheus struct{ address string }

// line is one series of a query result, without NaN and infinite samples.
type line struct {
	labels map[string]string
	values []float64
}

func (l line) last() float64 { return l.values[len(l.values)-1] }

// UnmarshalJSON implements json.Unmarshaler.
func (l *line) UnmarshalJSON(text []byte) error {
	var wire struct {
		Metric map[string]string
		Value  *model.SamplePair
		Values []model.SamplePair
	}
	if err := json.Unmarshal(text, &wire); err != nil {
		return err
	}
	if wire.Value != nil {
		wire.Values = append(wire.Values, *wire.Value)
	}
	l.labels = wire.Metric
	for _, sample := range wire.Values {
		if value := float64(sample.Value); !math.IsNaN(value) && !math.IsInf(value, 0) {
			l.values = append(l.values, value)
		}
	}
	return nil
}

// during runs a range query with a step of 1 s, and omits series without finite samples.
func (p prometheus) during(t *testing.T, query string, from, until time.Time) []line {
	t.Helper()
	var answer struct{ Result []line }
	p.get(t, "/api/v1/query_range", url.Values{
		"query": {query}, "start": {from.Format(time.RFC3339)}, "end": {until.Format(time.RFC3339)}, "step": {"1"},
	}, &answer)
	return numbers(answer.Result)
}

// now runs an instant query at the current time.
func (p prometheus) now(t *testing.T, query string) []line {
	t.Helper()
	var answer struct{ Result []line }
	p.get(t, "/api/v1/query", url.Values{"query": {query}}, &answer)
	return numbers(answer.Result)
}

func numbers(lines []line) (some []line) {
	for _, l := range lines {
		if len(l.values) > 0 {
			some = append(some, l)
		}
	}
	return some
}

// get sends a request, and fails the test on an error response, such as for an invalid query.
func (p prometheus) get(t *testing.T, path string, values url.Values, data any) {
	t.Helper()
	response, err := http.Get(p.address + path + "?" + values.Encode())
	must.Do(t, err)
	defer response.Body.Close()
	answer := struct {
		Status, Error string
		Data          any
	}{Data: data}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || answer.Status != "success" {
		t.Errorf("%s: %s %v\n%s", path, answer.Error, err, values.Get("query"))
	}
}
