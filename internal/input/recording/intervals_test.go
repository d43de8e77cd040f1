package recording_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/input/recording"
	"spillway/internal/testutil/must"
)

const noteOnSorting = "its rows are not oldest first, so they were sorted by time"

// series writes a header and one row for each value, with times that are a step apart.
func series(header, layout string, start time.Time, step time.Duration, values ...string) string {
	text := header + "\n"
	for i, value := range values {
		text += start.Add(time.Duration(i)*step).Format(layout) + "," + value + "\n"
	}
	return text
}

// minutes writes a series as Grafana does.
func minutes(name string, values ...string) string {
	return series(`"Time",`+name, time.DateTime, time.Date(2026, 11, 3, 0, 0, 0, 0, time.UTC), time.Minute, values...)
}

func repeated(n int, values ...string) []string { return slices.Repeat(values, n) }

func sameRates(got, want []float64) bool {
	return slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-9 })
}

// exports all have 10, 50 and 20 msg/s, for a minute each.
var exports = map[string]string{
	"Grafana, with a query as the name": minutes(`"sum(rate(published_total{queue=""a/s""}[5m]))"`, "10", "50", "20"),
	"an increase over five steps":       minutes("sum(increase(published_total[5m]))", "3000", "15000", "6000"),
	"Grafana's formatted data":          minutes("Published", "10 msg/s", "50.0 msg/s", "20 msg/s"),
	"formatted thousands per minute":    minutes("Published", "600 ops/m", "3K ops/m", "1.20K ops/m"),
	"Grafana's raw data":                "Time,msg/s\n1793664000000,10\n1793664060000,50\n1793664120000,20\n",
	"Grafana 6":                         "sep=;\nSeries;Time;msg/s\na;2026-11-03T00:00:00+11:00;10\na;2026-11-03T00:01:00+11:00;50\na;2026-11-03T00:02:00+11:00;20\n",
	"CloudWatch's console": "Id,m1\nStatusCode,Complete\nMessages,\nFull label,AWS/SQS QueueName:order-created NumberOfMessagesSent\nLabel,NumberOfMessagesSent\n" +
		"2026/11/03 00:00:00,600\n2026/11/03 00:01:00,3000\n2026/11/03 00:02:00,1200\n",
	"newest first":                            "bin(1m),count(*)\n2026-11-03 00:02:00.000,1200\n2026-11-03 00:01:00.000,3000\n2026-11-03 00:00:00.000,600\n",
	"in no order":                             "time,count\n2026-11-03T00:01:00Z,3000\n2026-11-03T00:02:00Z,1200\n2026-11-03T00:00:00Z,600\n",
	"American dates":                          "Date,Orders per minute\n11/27/2026 0:00,600\n11/27/2026 0:01,3000\n11/27/2026 0:02,1200\n",
	"month first, by the next day":            "Date,msg/s\n11/3/26 11:59 PM,10\n11/4/26 12:00 AM,50\n11/4/26 12:01 AM,20\n",
	"day first, by the next day":              "Date,msg/s\n03/11/2026 23:59,10\n04/11/2026 00:00,50\n04/11/2026 00:01,20\n",
	"German":                                  "Zeit;msg/min\n27.11.2026 00:00:00;600,0\n27.11.2026 00:01:00;3.000\n27.11.2026 00:02:00;1.200\n",
	"date and time apart":                     "Date,Time,count\n2026-11-03,23:59,600\n2026-11-04,0:00,3000\n2026-11-04,0:01,1200\n",
	"times of day over midnight":              "Time,Published\n23:59,10 msg/s\n00:00,50 msg/s\n00:01,20 msg/s\n",
	"serial dates":                            "Date,count\n46353,600\n46353.00069,3000\n46353.00139,1200\n",
	"numbered minutes":                        "minute,orders\n0,600\n1,3000\n2,1200\n",
	"counts that are named like times":        "minute,arrivals\n0,600\n1,3000\n2,1200\n",
	"counts with commas":                      minutes("count", "600", `"3,000"`, `"1,200"`),
	"numbered rows":                           ",time_s,rps\n0,0,10\n1,60,50\n2,120,20\n",
	"one named series of several":             minutes("Acked,msg/s", "1,10", "2,50", "1,20"),
	"no values at either end":                 minutes("msg/s", "", "10", "50", "20", "null"),
	"daylight saving time begins":             "Time,msg/s\n2026-03-29 01:59,10\n2026-03-29 03:00,50\n2026-03-29 03:01,20\n",
	"daylight saving time ends":               "Time,msg/s\n2026-11-01 01:58,10\n2026-11-01 01:59,50\n2026-11-01 01:00,20\n",
	"a unit under a name like an attribute's": minutes("invoice.status", "10 msg/s", "50 msg/s", "20 msg/s"),
	"a unit that is missing at first":         minutes("customer", "", "10 msg/s", "50 msg/s", "20 msg/s"),
	"Grafana's variable for a rate":           minutes("sum(rate(sent_total[$__rate_interval]))", "10", "50", "20"),
	"Loki's count over half a step":           minutes("sum(count_over_time({job=a}[30s]))", "300", "1500", "600"),
	"Splunk":                                  "\"_time\",count,_span\n2026-11-03T00:00:00.000-0500,600,60\n2026-11-03T00:01:00.000-0500,3000,60\n2026-11-03T00:02:00.000-0500,1200,60\n",
	"Kibana":                                  "@timestamp per minute,Count of records\n2026-11-03 00:00,600\n2026-11-03 00:01,\"3,000\"\n2026-11-03 00:02,\"1,200\"\n",
	"a count from SQL":                        "time,order_count\n2026-11-03 00:00,600\n2026-11-03 00:01,3000\n2026-11-03 00:02,1200\n",
	"a count in a spreadsheet":                "Date,Number of orders\n2026-11-03 00:00,600\n2026-11-03 00:01,3000\n2026-11-03 00:02,1200\n",
	"CloudWatch in Grafana":                   minutes("NumberOfMessagesSent", "600", "3000", "1200"),
	"three decimals":                          minutes("msg/s", "10.000", "50.000", "20.000"),
	"three decimals beside Swiss dates":       "Zeit,msg/s\n27.11.2026 00:00,10.000\n27.11.2026 00:01,50.000\n27.11.2026 00:02,20.000\n",
	"three decimals beside whole numbers":     minutes("msg/s", "10.000", "50", "20"),
	"a named month, and the time apart":       "Day,Clock,msg/s\n3 Nov 2026,11:59 pm,10\n4 Nov 2026,12:00 am,50\n4 Nov 2026,12:01 am,20\n",
	"num_orders":                              "datetime,num_orders\n2026-11-03 00:00,600\n2026-11-03 00:01,3000\n2026-11-03 00:02,1200\n",
	"a date at midnight, and the time apart":  "date,time,count\n2026-11-03 00:00:00,23:59,600\n2026-11-04 00:00:00,0:00,3000\n2026-11-04 00:00:00,0:01,1200\n",
	"a comma in the name of the series":       "Series;Time;msg/s\nn{a=1,b=2};2026-11-03T00:00:00Z;10\nn{a=1,b=2};2026-11-03T00:01:00Z;50\nn{a=1,b=2};2026-11-03T00:02:00Z;20\n",
	"Locust's full history": "Timestamp,User Count,Type,Name,Requests/s,Failures/s\n1793664000,5,GET,/,4,0\n1793664000,5,,Aggregated,10,0\n" +
		"1793664060,5,GET,/,9,0\n1793664060,5,,Aggregated,50,1\n1793664120,5,GET,/,2,0\n1793664120,5,,Aggregated,20,0\n",
	"Kibana's raw data":             "\"@timestamp per 60 seconds\",Count of records\n1793664000000,600\n1793664060000,3000\n1793664120000,1200\n",
	"Kibana's rate":                 "@timestamp per minute,Count of records per second\n00:00,10.0/s\n00:01,50/s\n00:02,20.000/s\n",
	"Splunk's rate":                 "_time,per_second(sent),_span\n1793664000,10.000000,60\n1793664060,50.000000,60\n1793664120,20.000000,60\n",
	"Grafana's packets":             minutes("Published", "600 p/m", "3 kp/m", "1.20 kp/m"),
	"a count and a rate that agree": minutes("count,orders/s", "610,10", "3000,50", "1200,20"),
	"psql with borders and timing": "Timing is on.\n+------+---+\n| date_trunc | count |\n+------+---+\n| 2026-11-03 00:00:00+00 | 600 |\n" +
		"| 2026-11-03 00:01:00+00 | 3000 |\n| 2026-11-03 00:02:00+00 | 1200 |\n+------+---+\n(3 rows)\n\nTime: 1018.838 ms (00:01.019)\n",
	"psql with Unicode lines": "┌───┬──┐\n│ date_trunc │ count │\n├───┼──┤\n│ 2026-11-03 00:00:00+00 │ 600 │\n" +
		"│ 2026-11-03 00:01:00+00 │ 3000 │\n│ 2026-11-03 00:02:00+00 │ 1200 │\n└───┴──┘\n(3 rows)\n",
	"it ends, with zones": "Time,msg/s\n2026-10-25T02:59:00+02:00,10\n2026-10-25T02:00:00+01:00,50\n2026-10-25T02:01:00+01:00,20\n",
}

func TestRead_exports(t *testing.T) {
	t.Parallel()
	for name, text := range exports {
		got, err := recording.Read(strings.NewReader(text), "")
		if err != nil || got.Intervals == nil || got.Intervals.Step != time.Minute || !sameRates(got.Intervals.Rates, []float64{10, 50, 20}) {
			t.Errorf("%s: %+v, error %v", name, got.Intervals, err)
		}
		if _, err := recording.ReadArrivals(strings.NewReader(text), ""); !errors.Is(err, recording.ErrCounts) {
			t.Errorf("%s, as arrivals: error %v", name, err)
		}
	}
}

func TestRead_dates(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 9, 7, 12, 59, 0, 0, time.UTC)
	for _, layout := range []string{
		"02 Jan 2006 15:04", "2 January 2006 15:04", "02-Jan-06 15:04", "Jan 2, 2006 @ 15:04:05.000", "Mon, 02 Jan 2006 15:04:05 GMT",
		"2006-01-02 03:04:05 PM", "2006/1/2 15:04", "02/01/2006 03:04 pm", "1/2/2006, 3:04:05\u202fPM", "2.1.2006\u00a015:04", "1/2/06 3:04pm", "3:04 pm",
	} {
		text := series("Time,msg/s", `"`+layout+`"`, start, time.Minute, "10", "50", "20")
		got, err := recording.Read(strings.NewReader(text), "")
		if err != nil || got.Intervals == nil || got.Intervals.Step != time.Minute || !sameRates(got.Intervals.Rates, []float64{10, 50, 20}) {
			t.Errorf("%s: %+v, error %v", layout, got.Intervals, err)
		}
	}
}

func TestRead_fillsShortGapsAndSaysSo(t *testing.T) {
	t.Parallel()
	text := minutes("msg/s", append(repeated(18, "1"), "2", "", "remove", "5")...)
	text = strings.Replace(text, "2026-11-03 00:20:00,remove\n", "", 1)
	got := must.Get(recording.Read(strings.NewReader(text), ""))(t).Intervals
	if !sameRates(got.Rates[18:], []float64{2, 5, 5, 5}) || !strings.Contains(fmt.Sprint(got.Notes), "no value for 2 of 22 intervals (the longest gap is 2 min, next to line 22)") {
		t.Errorf("%+v", got)
	}
}

func TestRead_repeatedHourOfHours(t *testing.T) {
	t.Parallel()
	text := "Time,msg/s\n2026-10-25 03:00,4\n2026-10-25 02:00,3\n2026-10-25 02:00,2\n2026-10-25 01:00,1\n"
	got := must.Get(recording.Read(strings.NewReader(text), ""))(t).Intervals
	if !sameRates(got.Rates, []float64{1, 2, 3, 4}) || !strings.Contains(fmt.Sprint(got.Notes), "daylight saving time") {
		t.Errorf("%+v", got)
	}
}

func TestRead_namesTheCauseInTheFirstLine(t *testing.T) {
	t.Parallel()
	twoSeries := "time,queue,published/s\n"
	for i := range 40 {
		twoSeries += fmt.Sprintf("2026-11-03 00:%02d:00,q%d,5.5\n", i/2, i%2)
	}
	for name, row := range map[string]struct{ text, want string }{
		"a day that does not exist":             {"Time,msg/s\n31/02/2026 09:00,5\n31/02/2026 09:01,6\n", `line 2, column 1, "Time": neither a number of seconds nor a time`},
		"a wrong year":                          {minutes("msg/s", "5", "6", "7") + "2062-11-03 00:03:00,5\n", `line 5, column 1, "Time": it lasts more than 400 days, from "2026-11-03 00:00:00" in line 2 to "2062-11-03 00:03:00"`},
		"arrivals of two years":                 {"2026-01-01 00:00\n2028-01-01 00:00\n", `line 2, column 1: it lasts more than 400 days up to "2028-01-01 00:00"`},
		"milliseconds without a name":           {"0.5\n86400000.5\n", "if its times are not seconds, end the file's name with :1=time_ms"},
		"series in rows":                        {twoSeries, `line 3, column 1, "time": has the same time as line 2; keep one row for each interval`},
		"a sorted repeated hour":                {"Time,msg/s\n2026-11-01 00:59,1\n2026-11-01 01:00,1\n2026-11-01 01:00,2\n2026-11-01 01:01,1\n", `line 4, column 1, "Time": has the same time as line 3; if daylight saving time ended here`},
		"an hour on a Tuesday":                  {"Time,msg/s\n2026-03-31 01:59,10\n2026-03-31 03:00,50\n2026-03-31 03:01,20\n", "no value for 60 of 63 intervals"},
		"uneven times":                          {"time_s,count\n0,1\n60,2\n120,1\n150,3\n", `line 5, column 1, "time_s": is 30s after line 4`},
		"days":                                  {"date,count\n2026-11-03,5\n2026-11-04,7\n2026-11-05,6\n", "intervals of a day or more"},
		"a row of Locust without its aggregate": {exports["Locust's full history"] + "1793664180,5,,,900,0\n", `line 8, column 1, "Timestamp": this time has no row "Aggregated"`},
		"a quote that swallows rows":            {"time,note\n1,\"a\n2,b\n3,\"c\"\n4,d\n", "line 2, column 2, \"note\": unbalanced quotation mark"},
		"an unknown zone":                       {"_time,count\n2026-11-03 00:00:00 EST,5\n2026-11-03 00:01:00 EST,7\n", "the zone EST is unknown"},
		"one row":                               {minutes("count", "5"), "needs two or more times"},
		"one value":                             {minutes("count", "5", ""), "fewer than two values"},
		"no traffic":                            {minutes("count", "0", "0"), "all its values are 0"},
		"a negative value":                      {minutes("count", "5", "-1", "-2"), `line 3, column 2, "count": neither a rate nor a count of 0 or more: "-1"`},
		"bytes":                                 {minutes("In", "5 kB/s", "6 kB/s", "7 kB/s"), `line 2, column 2, "In": neither a rate nor a count`},
		"spaces in numbers":                     {minutes("rps", "1 200", "1 300", "1 100"), `line 2, column 2, "rps": neither a rate nor a count of 0 or more: "1 200"; write a plain number`},
		"two units":                             {minutes("In", "5 msg/s", "6 msg/m"), `line 3, column 2, "In": "6 msg/m" has another unit`},
		"totals":                                {minutes("count", "5", "7") + "Total,12\n", `line 4, column 1, "Time": this looks like a row of totals`},
		"a late decimal comma":                  {minutes("msg/s", append(repeated(1000, "5"), "5,5")...), "line 1002, column 3: more cells"},
		"too many intervals":                    {"time_s,count\n0,1\n1,2\n2,1\n600000,1\n", `line 5, column 1, "time_s": up to this time, it has more than 600000 intervals`},
		"too many rows":                         {"time_s,count\n" + strings.Repeat("0,1\n", recording.MaxIntervals+1), "more than 600000 intervals"},
		"no times at all":                       {"1\n" + strings.Repeat("soon\n", 50), "with :N=time (later lines have problems too)"},
		"arrivals on 01/02":                     {"01/02/2026 12:00:00\n01/02/2026 12:00:03\n", "cannot tell the day from the month"},
		"arrivals as summer ends":               {"2026-11-01 01:59:58\n2026-11-01 01:00:01\n", "if daylight saving time ended here"},
	} {
		_, err := recording.Read(strings.NewReader(row.text), "")
		if cause, _, _ := strings.Cut(fmt.Sprint(err), "\n"); !strings.Contains(cause, row.want) {
			t.Errorf("%s: error %v, want %s", name, err, row.want)
		}
	}
}

func TestRead_arrivalsStayArrivals(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 11, 3, 0, 0, 0, 0, time.UTC)
	for name, row := range map[string]struct {
		text string
		last time.Duration
	}{
		"ten a second, with sizes":  {series("time,size", time.RFC3339Nano, start, time.Second/10, repeated(6, "512", "480")...), 1100 * time.Millisecond},
		"one a second, with ids":    {series("time,order_id", time.RFC3339, start, time.Second, repeated(6, "7", "4")...), 11 * time.Second},
		"seconds in physics' style": {"weight,t/s\n5,0\n4,0.5\n5,2\n", 2 * time.Second},
		"beside a country's dates":  {"day,offset_ms\n11/27/2026 0:00,0\n11/27/2026 0:00,250\n", 250 * time.Millisecond},
		"every 5 s, of one size":    {series("time,size", time.RFC3339, start, 5*time.Second, repeated(12, "512")...), 55 * time.Second},
		"most of a year":            {"2026-01-01 00:00\n2026-12-31 00:00\n", 364 * 24 * time.Hour},
		"German dates":              {"27.11.2026 00:00:00\n27.11.2026 00:00:01\n27.11.2026 00:00:07\n", 7 * time.Second},
	} {
		got, err := recording.Read(strings.NewReader(row.text), "")
		if err != nil || got.Arrivals == nil || slices.Max(got.Arrivals.Times) != row.last {
			t.Errorf("%s: %+v, error %v", name, got, err)
		}
	}
}

func TestReadArrivals_newestFirst(t *testing.T) {
	t.Parallel()
	got, err := recording.ReadArrivals(strings.NewReader("time\n9\n9\n3\n2\n"), "")
	if want := []time.Duration{0, time.Second, 7 * time.Second, 7 * time.Second}; err != nil || !slices.Equal(got.Times, want) {
		t.Errorf("%v, error %v, want %v", got.Times, err, want)
	}
}

func FuzzRead(f *testing.F) {
	for _, text := range exports {
		f.Add(text)
	}
	f.Add(matrix(`{}`, `[60,"1.5"],[120,"NaN"],[180,"2"]`))
	f.Add("time\n9\n3\n2\n")
	for _, text := range orderLists {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := recording.Read(strings.NewReader(text), "")
		switch {
		case err != nil:
			if _, isQuestion := errors.AsType[*recording.QuestionError](err); got != (recording.Traffic{}) || (!isQuestion && strings.Contains(err.Error(), "\n")) {
				t.Errorf("%+v beside %v", got, err)
			}
		case got.Arrivals != nil:
			if times := got.Arrivals.Times; times[0] != 0 || !slices.IsSorted(times) {
				t.Errorf("times %v", times)
			}
		default:
			rates := got.Intervals.Rates
			if got.Intervals.Step < time.Second || len(rates) < 2 || !(slices.Min(rates) >= 0) || !(slices.Max(rates) > 0) || math.IsInf(slices.Max(rates), 0) {
				t.Errorf("%+v", got.Intervals)
			}
		}
	})
}

func TestRead_start(t *testing.T) {
	t.Parallel()
	for want, text := range map[string]string{
		"2026-11-03 00:01:00 false": minutes("msg/s", "", "5", "6", "7"),
		"2026-03-01 11:00:00 true":  "time\n2026-03-01T12:00:09+01:00\n2026-03-01T12:00:05+01:00\n2026-03-01T12:00:02+01:00\n2026-03-01T12:00:00+01:00\n",
		"2026-03-01 12:00:00 true":  "time\n1772366400000\n1772366400250\n",
		"offsets":                   "time_s\n0\n0.5\n",
		"times of day":              "time,msg/s\n10:00,5\n10:01,6\n10:02,7\n",
	} {
		recorded := must.Get(recording.Read(strings.NewReader(text), ""))(t)
		var start *recording.Start
		if recorded.Intervals != nil {
			start = recorded.Intervals.Start
		} else {
			start = recorded.Arrivals.Start
		}

		switch isDate := strings.HasPrefix(want, "2026"); {
		case isDate != (start != nil):
			t.Errorf("%s: the start is %v", want, start)
		case isDate && fmt.Sprint(start.Time.Format(time.DateTime), " ", start.IsUTC) != want:
			t.Errorf("the start is %v, want %s", start, want)
		}
	}
}
