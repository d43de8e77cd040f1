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
	"numbered minutes":                        "minute,messages\n0,600\n1,3000\n2,1200\n",
	"counts that are named like times":        "minute,arrivals\n0,600\n1,3000\n2,1200\n",
	"counts with commas":                      minutes("count", "600", `"3,000"`, `"1,200"`),
	"counts with points":                      "minute;count\n0;600\n1;3.000\n2;1.200\n",
	"numbered rows":                           ",time_s,rate\n0,0,10\n1,60,50\n2,120,20\n",
	"one named series of several":             minutes("Acked,msg/s", "1,10", "2,50", "1,20"),
	"no values at either end":                 minutes("msg/s", "", "10", "50", "20", "null"),
	"daylight saving time begins":             "Time,msg/s\n2026-03-29 01:59,10\n2026-03-29 03:00,50\n2026-03-29 03:01,20\n",
	"daylight saving time ends":               "Time,msg/s\n2026-11-01 01:58,10\n2026-11-01 01:59,50\n2026-11-01 01:00,20\n",
	"a unit under a name like an attribute's": minutes("invoice.status", "10 msg/s", "50 msg/s", "20 msg/s"),
	"a unit that is missing at first":         minutes("customer", "", "10 msg/s", "50 msg/s", "20 msg/s"),
	"Grafana's variable for a rate":           minutes("sum(rate(sent_total[$__rate_interval]))", "10", "50", "20"),
	"Grafana's variable for the step":         minutes("sum(count_over_time({job=a}[$__auto]))", "600", "3000", "1200"),
	"Loki's count over half a step":           minutes("sum(count_over_time({job=a}[30s]))", "300", "1500", "600"),
	"Splunk":                                  "\"_time\",count,_span\n2026-11-03T00:00:00.000-0500,600,60\n2026-11-03T00:01:00.000-0500,3000,60\n2026-11-03T00:02:00.000-0500,1200,60\n",
	"Kibana":                                  "@timestamp per minute,Count of records\n2026-11-03 00:00,600\n2026-11-03 00:01,\"3,000\"\n2026-11-03 00:02,\"1,200\"\n",
	"a count from SQL":                        "time,order_count\n2026-11-03 00:00,600\n2026-11-03 00:01,3000\n2026-11-03 00:02,1200\n",
	"a count in a spreadsheet":                "Date,Number of orders\n2026-11-03 00:00,600\n2026-11-03 00:01,3000\n2026-11-03 00:02,1200\n",
	"CloudWatch in Grafana":                   minutes("NumberOfMessagesSent", "600", "3000", "1200"),
	"thousands beside hundreds":               minutes("msg/min", "600", `"3,000"`, `"1,200"`),
	"German thousands beside hundreds":        "Zeit\tmsg/min\n27.11.2026 00:00\t600\n27.11.2026 00:01\t3.000\n27.11.2026 00:02\t1.200\n",
	"three decimals":                          minutes("msg/s", "10.000", "50.000", "20.000"),
	"three decimals beside Swiss dates":       "Zeit,msg/s\n27.11.2026 00:00,10.000\n27.11.2026 00:01,50.000\n27.11.2026 00:02,20.000\n",
	"three decimals beside whole numbers":     minutes("msg/s", "10.000", "50", "20"),
	"a named month, and the time apart":       "Day,Clock,msg/s\n3 Nov 2026,11:59 pm,10\n4 Nov 2026,12:00 am,50\n4 Nov 2026,12:01 am,20\n",
	"num_orders":                              "datetime,num_orders\n2026-11-03 00:00,600\n2026-11-03 00:01,3000\n2026-11-03 00:02,1200\n",
	"a date at midnight, and the time apart":  "date,time,count\n2026-11-03 00:00:00,23:59,600\n2026-11-04 00:00:00,0:00,3000\n2026-11-04 00:00:00,0:01,1200\n",
	"a comma in the name of the series":       "Series;Time;msg/s\nn{a=1,b=2};2026-11-03T00:00:00Z;10\nn{a=1,b=2};2026-11-03T00:01:00Z;50\nn{a=1,b=2};2026-11-03T00:02:00Z;20\n",
	"Locust's full history": "Timestamp,User Count,Type,Name,Requests/s,Failures/s\n1793664000,5,GET,/,4,0\n1793664000,5,,Aggregated,10,0\n" +
		"1793664060,5,GET,/,9,0\n1793664060,5,,Aggregated,50,1\n1793664120,5,GET,/,2,0\n1793664120,5,,Aggregated,20,0\n",
	"it ends, with zones": "Time,msg/s\n2026-10-25T02:59:00+02:00,10\n2026-10-25T02:00:00+01:00,50\n2026-10-25T02:01:00+01:00,20\n",
}

func TestRead_exports(t *testing.T) {
	t.Parallel()
	for name, text := range exports {
		got, err := recording.Read(strings.NewReader(text))
		if err != nil || got.Intervals == nil || got.Intervals.Step != time.Minute || !sameRates(got.Intervals.Rates, []float64{10, 50, 20}) {
			t.Errorf("%s: %+v, error %v", name, got.Intervals, err)
		}
		if _, err := recording.ReadArrivals(strings.NewReader(text)); !errors.Is(err, recording.ErrCounts) {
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
		got, err := recording.Read(strings.NewReader(text))
		if err != nil || got.Intervals == nil || got.Intervals.Step != time.Minute || !sameRates(got.Intervals.Rates, []float64{10, 50, 20}) {
			t.Errorf("%s: %+v, error %v", layout, got.Intervals, err)
		}
	}
}

func TestRead_fillsShortGapsAndSaysSo(t *testing.T) {
	t.Parallel()
	text := minutes("msg/s", append(repeated(18, "1"), "2", "", "remove", "5")...)
	text = strings.Replace(text, "2026-11-03 00:20:00,remove\n", "", 1)
	got := must.Get(recording.Read(strings.NewReader(text)))(t).Intervals
	if !sameRates(got.Rates[18:], []float64{2, 5, 5, 5}) || !strings.Contains(fmt.Sprint(got.Notes), "no value for 2 of 22 intervals (the longest gap is 2 min, next to line 22)") {
		t.Errorf("%+v", got)
	}
}

func TestRead_repeatedHourOfHours(t *testing.T) {
	t.Parallel()
	text := "Time,msg/s\n2026-10-25 03:00,4\n2026-10-25 02:00,3\n2026-10-25 02:00,2\n2026-10-25 01:00,1\n"
	got := must.Get(recording.Read(strings.NewReader(text)))(t).Intervals
	if !sameRates(got.Rates, []float64{1, 2, 3, 4}) || !strings.Contains(fmt.Sprint(got.Notes), "daylight saving time") {
		t.Errorf("%+v", got)
	}
}

func TestRead_namesTheCauseInOneLine(t *testing.T) {
	t.Parallel()
	const question = "a rate, or a count for each 1 min? name it msg/s, msg/min or count"
	start := time.Date(2026, 11, 3, 0, 0, 0, 0, time.UTC)
	twoSeries := "time,queue,published\n"
	for i := range 40 {
		twoSeries += fmt.Sprintf("2026-11-03 00:%02d:00,q%d,5.5\n", i/2, i%2)
	}
	for name, row := range map[string]struct{ text, want string }{
		"a legend":                    {minutes("Published", "52.3", "52.2", "47.8"), question},
		"a legend and whole rates":    {minutes("Messages", "152", "149", "160"), question},
		"a legend with count":         {minutes("Order count", "152", "149", "160"), question},
		"another dashboard's legend":  {strings.ToLower(minutes("Order count", "152", "149", "160")), question},
		"a field as a legend":         {minutes("order_count", "152", "149", "160"), question},
		"a divided count":             {minutes("count_over_time({job=a}[$__auto]) / 60", "5", "7", "6"), question},
		"counts for another step":     {"@timestamp per 30 seconds,Count of records\n2026-11-03 00:00,5\n2026-11-03 00:01,7\n2026-11-03 00:02,6\n", question},
		"an attribute in steps":       {minutes("invoice.status", repeated(5, "5.5", "6")...), `is column 2, "invoice.status" the traffic of each 1 min?`},
		"a series like an attribute":  {minutes("paid,paid.status", "1 msg/s,9 msg/s", "2 msg/s,8 msg/s", "1 msg/s,9 msg/s"), "which of its 2 series"},
		"an empty attribute in steps": {minutes("invoice.status", repeated(10, "")...), "the traffic of each 1 min?"},
		"two periods":                 {minutes("msg/min", "5 msg/s", "6 msg/s"), `is column 2, "msg/min" per 1 min, as its name says, or in msg/s, as its cells say?`},
		"points beside German dates":  {"Zeit\tmsg/min\n27.11.2026 00:00\t3.125\n27.11.2026 00:01\t1.250\n", `line 2, column 2, "msg/min": does the mark in 3.125 separate thousands? in this one cell, write "3.125,0" if it does, or "3.1250" if not`},
		"points beside hundreds":      {minutes("msg/s", "980", "1.009"), `line 3, column 2, "msg/s": does the mark in 1.009 separate thousands?`},
		"points in a count":           {"time\tcount\n2026-11-03 00:00\t3.125\n2026-11-03 00:01\t1.250\n", "does the mark in 3.125"},
		"commas beside units":         {minutes("msg/s", "2", `"1,125"`), `write "1,125.0" if it does, or "1,1250" if not`},
		"a day that does not exist":   {"Time,msg/s\n31/02/2026 09:00,5\n31/02/2026 09:01,6\n", `line 2, column 1, "Time": neither a number of seconds nor a time`},
		"a wrong year":                {minutes("msg/s", "5", "6", "7") + "2062-11-03 00:03:00,5\n", `line 5, column 1, "Time": it lasts more than 400 days, from "2026-11-03 00:00:00" in line 2 to "2062-11-03 00:03:00"`},
		"arrivals of two years":       {"2026-01-01 00:00\n2028-01-01 00:00\n", `line 2, column 1: it lasts more than 400 days up to "2028-01-01 00:00"`},
		"milliseconds without a name": {"0.5\n86400000.5\n", "if its times are not seconds, name the column time_ms"},
		"no header":                   {"2026-11-03T00:00:00Z,5.5\n2026-11-03T00:01:00Z,6\n2026-11-03T00:02:00Z,5\n", question},
		"an average of counts":        {minutes("NumberOfMessagesSent", "1.2", "1", "1.1"), question},
		"a multiplied rate":           {minutes("rate(sent_total[1m]) * 60", "5", "7", "6"), question},
		"steps of 15 s":               {series("Time,Published", time.DateTime, start, 15*time.Second, repeated(5, "5.5", "6")...), "a count for each 15 s?"},
		"times without a unit":        {"time,count\n0,5\n60,7\n", "what is the unit of the times"},
		"a counter":                   {minutes("http_count", strings.Fields("5 7 9 12 20 21 25 28 30 33 39")...), `only grows, like the total of a counter; export its rate, or name the column "per 1 min"`},
		"series in columns":           {minutes("a,b", "1,5", "7,6", "3,5"), `which of its 2 series is the traffic, such as column 2, "a" or column 3, "b"?`},
		"a series that is empty":      {minutes("rate,b", "1,", "7,", "3,"), "which of its 2 series"},
		"series in rows":              {twoSeries, `line 3, column 1, "time": has the same time as line 2; keep one row for each interval`},
		"a sorted repeated hour":      {"Time,msg/s\n2026-11-01 00:59,1\n2026-11-01 01:00,1\n2026-11-01 01:00,2\n2026-11-01 01:01,1\n", `line 4, column 1, "Time": has the same time as line 3; if daylight saving time ended here`},
		"an hour on a Tuesday":        {"Time,msg/s\n2026-03-31 01:59,10\n2026-03-31 03:00,50\n2026-03-31 03:01,20\n", "no value for 60 of 63 intervals"},
		"uneven times":                {"time_s,count\n0,1\n60,2\n120,1\n150,3\n", `line 5, column 1, "time_s": is 30s after line 4`},
		"days":                        {"date,count\n2026-11-03,5\n2026-11-04,7\n2026-11-05,6\n", "intervals of a day or more"},
		"one row":                     {minutes("count", "5"), "needs two or more times"},
		"one value":                   {minutes("count", "5", ""), "fewer than two values"},
		"no traffic":                  {minutes("count", "0", "0"), "all its values are 0"},
		"a negative value":            {minutes("count", "5", "-1", "-2"), `line 3, column 2, "count": neither a rate nor a count of 0 or more: "-1"`},
		"bytes":                       {minutes("In", "5 kB/s", "6 kB/s", "7 kB/s"), `line 2, column 2, "In": neither a rate nor a count`},
		"spaces in numbers":           {minutes("In", "1 200", "1 300", "1 100"), `line 2, column 2, "In": neither a rate nor a count of 0 or more: "1 200"; write a plain number`},
		"two units":                   {minutes("In", "5 msg/s", "6 msg/m"), `line 3, column 2, "In": "6 msg/m" has another unit`},
		"totals":                      {minutes("count", "5", "7") + "Total,12\n", `line 4, column 1, "Time": this looks like a row of totals`},
		"a late decimal comma":        {minutes("msg/s", append(repeated(1000, "5"), "5,5")...), "line 1002, column 3: more cells"},
		"too many intervals":          {"time_s,count\n0,1\n1,2\n2,1\n600000,1\n", `line 5, column 1, "time_s": up to this time, it has more than 600000 intervals`},
		"too many rows":               {"time_s,count\n" + strings.Repeat("0,1\n", recording.MaxIntervals+1), "more than 600000 intervals"},
		"no times at all":             {"1\n" + strings.Repeat("soon\n", 50), `name only that one "time" (later lines have problems too)`},
		"arrivals as serial dates":    {"46353.1\n46353.25\n46354.7\n", "serial dates? format them as dates"},
		"arrivals on 01/02":           {"01/02/2026 12:00:00\n01/02/2026 12:00:03\n", "cannot tell the day from the month"},
		"arrivals as summer ends":     {"2026-11-01 01:59:58\n2026-11-01 01:00:01\n", "if daylight saving time ended here"},
	} {
		_, err := recording.Read(strings.NewReader(row.text))
		if err == nil || !strings.Contains(err.Error(), row.want) || strings.Contains(err.Error(), "\n") {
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
		"one a second, with sizes":  {series("time,size", time.RFC3339, start, time.Second, repeated(6, "512", "480")...), 11 * time.Second},
		"one a second, with ids":    {series("time,order_id,weight", time.RFC3339, start, time.Second, repeated(6, "a,5", "b,4")...), 11 * time.Second},
		"four in each second":       {series("time,weight", time.DateTime, start, time.Second/4, repeated(20, "5", "4")...), 9 * time.Second},
		"generated offsets":         {"time,weight\n0,5\n1,4\n2,5\n3,4\n4,5\n5,4\n6,5\n7,4\n8,5\n9,4\n10,5\n", 10 * time.Second},
		"seconds in physics' style": {"weight,t/s\n5,0\n4,0.5\n5,2\n", 2 * time.Second},
		"beside a country's dates":  {"day,offset_ms\n11/27/2026 0:00,0\n11/27/2026 0:00,250\n", 250 * time.Millisecond},
		"with a speed":              {"time,km/h\n0,50\n0.3,70\n1.7,20\n2,30\n", 2 * time.Second},
		"every 5 s, with ids":       {series("time,order_id,size", time.RFC3339, start, 5*time.Second, repeated(6, "a,5", "b,4")...), 55 * time.Second},
		"every 5 s, of one size":    {series("time,size", time.RFC3339, start, 5*time.Second, repeated(12, "512")...), 55 * time.Second},
		"most of a year":            {"2026-01-01 00:00\n2026-12-31 00:00\n", 364 * 24 * time.Hour},
		"German dates":              {"27.11.2026 00:00:00\n27.11.2026 00:00:01\n27.11.2026 00:00:07\n", 7 * time.Second},
	} {
		got, err := recording.Read(strings.NewReader(row.text))
		if err != nil || got.Arrivals == nil || slices.Max(got.Arrivals.Times) != row.last {
			t.Errorf("%s: %+v, error %v", name, got, err)
		}
	}
}

func TestReadArrivals_newestFirst(t *testing.T) {
	t.Parallel()
	got, err := recording.ReadArrivals(strings.NewReader("time\n9\n9\n3\n2\n"))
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
		got, err := recording.Read(strings.NewReader(text))
		switch {
		case err != nil:
			if got != (recording.Traffic{}) || strings.Contains(err.Error(), "\n") {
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
		recorded := must.Get(recording.Read(strings.NewReader(text)))(t)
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
