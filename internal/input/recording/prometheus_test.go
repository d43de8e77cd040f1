package recording_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"spillway/internal/input/recording"
)

// matrix writes a response to a range query with one series.
func matrix(labels, points string) string {
	return `{"status":"success","data":{"resultType":"matrix","result":[{"metric":` + labels + `,"values":[` + points + `]}]}}`
}

const ratePoints = `[1793664000.781,"10.5"],[1793664060.781,"5e+01"],[1793664120.781,"20.125"]`

func TestRead_prometheus(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"a sum":                matrix(`{}`, ratePoints),
		"indented, with a BOM": "\ufeff\r\n" + strings.NewReplacer("{", "{\r\n  ", ",", ",\r\n  ").Replace(matrix(`{"queue":"a"}`, ratePoints)),
		"a recording rule":     matrix(`{"__name__":"queue:published:rate5m"}`, ratePoints),
		"a unit":               matrix(`{"__name__":"sent","unit":"msg/h"}`, `[0,"37800"],[60,"180000"],[120,"72450"]`),
		"no values at the end": matrix(`{}`, ratePoints+`,[1793664180.781,"NaN"],[1793664240.781,"+Inf"]`),
	} {
		got, err := recording.Read(strings.NewReader(text), "")
		if err != nil || got.Intervals.Step != time.Minute || !sameRates(got.Intervals.Rates, []float64{10.5, 50, 20.125}) {
			t.Errorf("%s: %+v, error %v", name, got.Intervals, err)
		}
		if _, err := recording.ReadArrivals(strings.NewReader(text), ""); err == nil || !strings.Contains(err.Error(), "it is JSON") {
			t.Errorf("%s, as arrivals: error %v", name, err)
		}
	}
}

func TestRead_prometheusPassesOnAWarning(t *testing.T) {
	t.Parallel()
	text := strings.Replace(matrix(`{}`, ratePoints), `"data"`, `"warnings":["partial response"],"data"`, 1)
	if got, err := recording.Read(strings.NewReader(text), ""); err != nil || !strings.Contains(fmt.Sprint(got.Intervals.Notes), `the server warned: "partial response"`) {
		t.Errorf("%+v, error %v", got.Intervals, err)
	}
}

func TestRead_namesTheCauseInJSON(t *testing.T) {
	t.Parallel()
	counter := `[0,"0.5"]`
	for i := 1; i <= 12; i++ {
		counter += fmt.Sprintf(`,[%d,"%d"]`, 60*i, i)
	}
	for name, row := range map[string]struct{ text, want string }{
		"a failed query":   {`{"status":"error","errorType":"bad_data","error":"parse error"}`, `the query failed: "parse error"`},
		"an instant query": {`{"status":"success","data":{"resultType":"scalar","result":[1,"2"]}}`, `the type "scalar", not "matrix"`},
		"no series":        {`{"status":"success","data":{"resultType":"matrix","result":[]}}`, "the query matched no series"},
		"three series":     {strings.Replace(matrix(`{"q":"a"}`, ratePoints), `]}]`, `]},{"metric":{"q":"b"}},{}]`, 1), `such as {"q":"a"} or {"q":"b"}?`},
		"a cut download":   {matrix(`{}`, ratePoints)[:90], "line 1: invalid JSON: unexpected end"},
		"JSON lines":       {"{\"time\":1}\n{\"time\":2}\n", "line 2: invalid JSON"},
		"other JSON":       {`[{"time":1,"count":2}]`, "it is JSON, but not one response of Prometheus"},
		"no points":        {matrix(`{}`, ``), `its series has no "values"`},
		"a counter":        {matrix(`{}`, counter), "only grows; is it the total of a counter? then query its rate()"},
		"a gauge":          {matrix(`{"__name__":"queue_depth"}`, ratePoints), `is the metric "queue_depth" a rate, or a level`},
		"whole numbers":    {matrix(`{}`, `[0,"5"],[60,"4"]`), "although it has only whole numbers?"},
		"a negative value": {matrix(`{}`, `[0,"5"],[60,"-4"]`), `point 2: neither a rate nor a count of 0 or more: "-4"`},
		"an invalid time":  {matrix(`{}`, `[0,"5"],[true,"4"]`), `point 2: neither a number of seconds`},
		"a gap":            {matrix(`{}`, `[0,"1.5"],[60,"1"],[120,"2"],[600,"1"]`), "(the longest gap is 7 min, next to point 4)"},
		"too many points":  {matrix(`{}`, strings.Repeat(`[0,"1"],`, recording.MaxIntervals)+`[0,"1"]`), "more than 600000 intervals"},
		"too many bytes":   {`{"a":` + strings.Repeat(" ", 64<<20), "JSON of more than 64 MiB"},
	} {
		if _, err := recording.Read(strings.NewReader(row.text), ""); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: error %v, want %s", name, err, row.want)
		}
	}
}
