package recording

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strings"
	"time"

	"spillway/internal/input/textfile"
)

const (
	// maxJSONBytes limits JSON, which is held in memory. It allows MaxIntervals indented points.
	maxJSONBytes = 64 << 20
	jsonRowName  = "point"
)

var (
	errJSONReplay = errors.New("it is JSON, but a replay needs a table with one row for each arrival")
	errOtherJSON  = errors.New("it is JSON, but not one response of Prometheus' /api/v1/query_range; save the whole response, or export CSV")

	// jsonStart matches an object or an array, but not the date of an access log, as in [02/Mar/2026.
	jsonStart = regexp.MustCompile(`^\s*(\{\s*["}]|\[\s*[\[{"\]])`)
)

// promResponse is a response of Prometheus' HTTP API v1, which Loki, Thanos and Mimir share.
type promResponse struct {
	Status   string   `json:"status"`
	Error    string   `json:"error"`
	Warnings []string `json:"warnings"`
	Data     struct {
		ResultType string         `json:"resultType"`
		Result     [2]*promSeries `json:"result"` // a second series is refused, so further ones are not kept
	} `json:"data"`
}

type promSeries struct {
	Metric map[string]string `json:"metric"`
	Values json.RawMessage   `json:"values"` // pairs of a time in seconds since 1970, and a value in quotes
}

// readPrometheus reads the response to a range query with one series.
func readPrometheus(r io.Reader, stated *statement) (Traffic, error) {
	response, err := decodePrometheus(r)
	if err != nil {
		return Traffic{}, err
	}
	series := response.Data.Result[0]
	t := timeline{rowName: jsonRowName, seriesName: "Prometheus' series"}
	if err = t.parsePoints(series.Values); err != nil {
		return Traffic{}, err
	}
	if err = t.arrange(); err != nil {
		return Traffic{}, err
	}

	known, err := t.knownValues(func(string) bool { return stated.gapsAreZero })
	if err != nil {
		return Traffic{}, err
	}
	values, err := t.evenValues(stated.gapsAreZero)
	if err != nil {
		return Traffic{}, cmp.Or(t.checkStepChange(), err)
	}

	m := stated.measure
	if stated.valueColumn == noColumn {
		if m, err = t.measureOfSeries(series.Metric, known); err != nil {
			return Traffic{}, ask(err, never, statingEach("", 1, likelyMeasures(series.Metric["unit"], t.step))...)
		}
	}
	if len(response.Warnings) > 0 {
		t.notes = append(t.notes, fmt.Sprintf("the server warned: %.200q", response.Warnings[0]))
	}
	return t.trafficOf(values, m, "its times as seconds"), nil
}

// decodePrometheus returns a successful response with exactly one series.
func decodePrometheus(r io.Reader) (*promResponse, error) {
	text, err := io.ReadAll(io.LimitReader(r, maxJSONBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxJSONBytes {
		return nil, fmt.Errorf("it is JSON of more than %d MiB; query one series, with a shorter time or a longer step", maxJSONBytes>>20)
	}
	var response promResponse
	err = json.Unmarshal(text, &response)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		line := 1 + bytes.Count(text[:syntax.Offset], []byte("\n"))
		return nil, fmt.Errorf("line %d: invalid JSON: %w; save one whole response of Prometheus' /api/v1/query_range, or export CSV", line, err)
	}
	series := response.Data.Result
	switch kind := response.Data.ResultType; {
	case response.Status == "error":
		return nil, fmt.Errorf("the query failed: %.200q", response.Error)
	case kind != "" && kind != "matrix":
		return nil, fmt.Errorf("the result has the type %.40q, not \"matrix\"; ask /api/v1/query_range for a rate", kind)
	case err != nil || kind == "":
		return nil, errOtherJSON
	case series[0] == nil:
		return nil, errors.New("the query matched no series")
	case series[1] != nil:
		return nil, fmt.Errorf("which of its series is the traffic, such as %s or %s? select one in the query, or put it in sum()", series[0].labels(), series[1].labels())
	default:
		return &response, nil
	}
}

// labels describes a series for the user.
func (s *promSeries) labels() string {
	text, _ := json.Marshal(s.Metric) // cannot fail: strings
	return fmt.Sprintf("%.120s", text)
}

// parsePoints makes a sample of each point.
func (t *timeline) parsePoints(values json.RawMessage) error {
	if bytes.Count(values, []byte(",")) >= 2*MaxIntervals { // before decoding, to bound the memory
		return errManyIntervals
	}
	var points [][2]json.RawMessage
	if json.Unmarshal(values, &points) != nil || len(points) == 0 {
		return errors.New(`its series has no "values" that are pairs of a time and a number`)
	}
	numbers := textfile.Numbers{Mark: '.'}
	t.samples = make([]sample, len(points))
	for i, point := range points {
		s := &t.samples[i]
		s.line = i + 1
		s.timeText = strings.Trim(string(point[0]), `"`)
		s.valueText = strings.Trim(string(point[1]), `"`)
		var err error
		if s.local, err = parseSeconds(s.timeText, 0); err != nil {
			return t.errorAt(s, "%w: %.40q", err, s.timeText)
		}
		s.at = s.local.since(t.samples[0].local)
		if isMissing(strings.TrimPrefix(s.valueText, "+")) {
			s.value = math.NaN()
			continue
		}
		var unit string
		if s.value, unit, err = parseValue(s.valueText, &numbers); err != nil || unit != "" {
			return t.errorAt(s, "%w: %.40q", errBadValue, s.valueText)
		}
	}
	return nil
}

// measureOfSeries takes the label "unit". Without one, a series must look like a result of rate(), which has fractions,
// and has a metric's name only through a recording rule such as job:published:rate5m.
func (t *timeline) measureOfSeries(labels map[string]string, values []float64) (m measure, doubt error) {
	m = measure{1, periodOf(labels["unit"])}
	if doubt = doubtOnScale(labels["unit"]); doubt != nil || m.period > 0 {
		return m, doubt
	}

	switch name := labels["__name__"]; {
	case isCounter(values):
		return m, errors.New("its series only grows; is it the total of a counter? then query its rate()")
	case name != "" && !hasKeyword(name, []string{"rate", "irate"}):
		return m, fmt.Errorf("is the metric %.80q a rate, or a level such as a queue's depth, which is no traffic?", name)
	case areWhole(values):
		return m, errors.New("is its series a rate, although it has only whole numbers?")
	}
	t.notes = append(t.notes, "the response does not have its query, so the values are taken for those of rate()")
	return measure{1, time.Second}, nil
}
