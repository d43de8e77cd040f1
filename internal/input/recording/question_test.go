package recording_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"spillway/internal/input/recording"
	"spillway/internal/testutil/must"
)

func TestRead_asksAndOffersTheAnswer(t *testing.T) {
	t.Parallel()
	const unknown, level = "a rate, a count for each interval, or a property of one message?", "or a level such as a queue's depth"
	counts := []string{"600", "3000", "1200"}
	rates := []string{"10", "50", "20"}
	for name, row := range map[string]struct{ text, cause, answer string }{ // each answer has a peak of 50 msg/s
		"a legend":                        {minutes("Published", rates...), unknown, ":2=msg/s"},
		"a legend with count":             {minutes("Order count", rates...), level, ":2=msg/s"},
		"another dashboard's legend":      {strings.ToLower(minutes("Order count", rates...)), level, ":2=msg/s"},
		"a field as a legend":             {minutes("order_count", counts...), level, ":2=count"},
		"a depth":                         {strings.Replace(minutes("MessageCount", counts...), "Time", "Label", 1), level, ":2=count"},
		"a depth of orders":               {"minute,num_pending_orders\n0,600\n1,3000\n2,1200\n", level, ":2=count"},
		"a divided count":                 {minutes("count_over_time({job=a}[$__auto]) / 60", rates...), level, ":2=msg/s"},
		"Grafana's variable for the step": {minutes("sum(count_over_time({job=a}[$__auto]))", counts...), level, ":2=count"},
		"counts with points":              {"minute;count\n0;600\n1;3.000\n2;1.200\n", "3.000 can be read as", ":decimal=comma"},
		"a multiplied rate":               {minutes("rate(sent_total[1m]) * 60", counts...), unknown, ":2=count"},
		"counts for another step":         {"@timestamp per 30 seconds,Count of records\n00:00,600\n00:01,3000\n00:02,1200\n", level, ":2=count"},
		"an attribute in steps":           {minutes("invoice.status", rates...), unknown, ":2=msg/s"},
		"a size in each second":           {"time_s,size\n0,10\n1,50\n2,20\n", unknown, ":2=msg/s"},
		"one value throughout":            {minutes("Published", "50", "50", "50"), unknown, ":2=msg/s"},
		"fractions without a header":      {"0.5,10.25\n1.5,50.00\n2.5,20.75\n", unknown, ":1=time_s:2=msg/s"},
		"integers without a header":       {"0,10\n1,50\n2,20\n", "may be two cells", ":decimal=point:1=time_s:2=msg/s"},
		"an average of counts":            {minutes("NumberOfMessagesSent", "1.2", "50", "1.1"), "has fractions", ":2=msg/s"},
		"a counter":                       {minutes("count", strings.Fields("5 7 9 12 20 21 25 28 30 33 50")...), "only grows", ":2=msg/s"},
		"two periods":                     {minutes("msg/min", "10 msg/s", "50 msg/s"), `is it in msg/min, as its name says, or as in "10 msg/s"?`, ":2=msg/s"},
		"a scale":                         {minutes("req/s (thousands)", "0.01", "0.05"), "scale the values?", ":2=1000msg/s"},
		"series in columns":               {minutes("a,b", "1,5", "7,50", "3,5"), `does column 2, "a" or column 3, "b" have the traffic?`, ":3=msg/s"},
		"series with units":               {minutes("paid,paid.status", "1 msg/s,9 msg/s", "2 msg/s,50 msg/s"), "have the traffic?", ":3=msg/s"},
		"a count beside another rate":     {minutes("count,orders/s", "5,10", "6,50"), "have the traffic?", ":3=msg/s"},
		"times without a unit":            {"time,count\n0,600\n60,3000\n", "what is the unit of the times", ":1=time_s"},
		"points beside German dates":      {"Zeit\tmsg/min\n27.11.2026 00:00\t3.000\n27.11.2026 00:01\t1.250\n", "3.000 can be read as", ":decimal=comma"},
		"points beside hundreds":          {minutes("msg/min", "980", "3.000"), "3.000 can be read as", ":decimal=comma"},
		"points in a count":               {"time\tcount\n2026-11-03 00:00\t3.000\n2026-11-03 00:01\t1.250\n", "3.000 can be read as", ":decimal=comma"},
		"commas in a rate":                {minutes("msg/min", "600", `"3,000"`), "3,000 can be read as", ":decimal=point"},
		"a long gap":                      {minutes("msg/s", "10", "", "", "50"), "was there no traffic then?", ":gaps=0"},
		"a zone":                          {"_time,count\n2026-11-03 00:00:00 EST,600\n2026-11-03 00:01:00 EST,3000\n", "the zone EST is unknown", ":zone=local"},
		"Prometheus' whole numbers":       {matrix(`{}`, `[0,"600"],[60,"3000"]`), "only whole numbers", ":2=count"},
		"arrivals with a quantity":        {"time_s,count\n" + strings.Repeat("0.1,3\n0.3,1\n", 25), "needs two or more times", ":1=arrivals"},
		"arrivals beside a speed":         {"time,km/h\n" + strings.Repeat("0.1,30\n", 47) + "0.2,50\n0.25,70\n0.9,10\n", "have the traffic?", ":1=arrivals"},
	} {
		_, err := recording.Read(strings.NewReader(row.text), "")
		q, isQuestion := errors.AsType[*recording.QuestionError](err)
		if !isQuestion || !strings.Contains(q.Unwrap().Error(), row.cause) {
			t.Errorf("%s: error %v, want a question with %s", name, err, row.cause)
			continue
		}

		isOffered := slices.ContainsFunc(q.Choices, func(c recording.Choice) bool { return c.Statement == row.answer && c.Figures.Peak == 50 })
		got, err := recording.Read(strings.NewReader(row.text), row.answer)
		if !isOffered || err != nil || got.Figures().Peak != 50 {
			t.Errorf("%s: %s is no answer to %v; error %v", name, row.answer, q, err)
		}
	}
}

func TestRead_questionHasFiguresOfEachChoice(t *testing.T) {
	t.Parallel()
	text := minutes("NumberOfMessagesSent", "1", "1", "1")
	const want = `line 1: column 2, "NumberOfMessagesSent" is never above 1; is it an average for each message? then export the sum
To answer, end the file's name with one of these:
  :2=count  mean 0.0167 msg/s, peak 0.0167 msg/s, for 3m0s
  :2=msg/s  mean 1 msg/s, peak 1 msg/s, for 3m0s`
	if _, err := recording.Read(strings.NewReader(text), ""); fmt.Sprint(err) != want {
		t.Errorf("got\n%v", err)
	}
	if _, err := recording.Read(io.MultiReader(strings.NewReader(text)), ""); !strings.Contains(fmt.Sprint(err), ":2=msg/s  no figures: a pipe") {
		t.Errorf("from a pipe: %v", err)
	}
}

func TestRead_refusesABadStatement(t *testing.T) {
	t.Parallel()
	for statement, want := range map[string]string{
		":2=bytes":            `cannot use ":2=bytes"`,
		":0=count":            `cannot use ":0=count"`,
		":2=msg/0s":           `cannot use ":2=msg/0s"`,
		":2=count:2=msg/s":    `cannot use ":2=msg/s"`,
		":1=arrivals:2=count": `cannot use ":2=count"`,
		":2=time:2=count":     `cannot use ":2=count"`,
		":3=count":            "it has no column 3, only 2",
		":1=count":            "what is the unit of the times in column 2",
	} {
		if _, err := recording.Read(strings.NewReader(minutes("a", "5", "7")), statement); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: error %v, want %s", statement, err, want)
		}
	}
}

func TestRead_notesWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"1780000000.1,7,a\n1780000000.9,7,b\n1780000007.3,7,c\n": "it has no header, and columns whose values vary are ignored, such as column 3",
		"Orders\nid,time\n1,0.5\n#2,0.7\n3,0.9\n":                "lines skipped as titles, or as comments that begin with #: 2",
		minutes("msg/s", "", "5", "6", "null"):                   "rows without a value that are left out at its ends: 2",
	} {
		got := must.Get(recording.Read(strings.NewReader(text), ""))(t)
		if notes := fmt.Sprint(got.Arrivals, got.Intervals); !strings.Contains(notes, want) {
			t.Errorf("%s: %s, want %s", text, notes, want)
		}
	}
}

func TestSplitName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"a/b.csv:1=time_s:2=msg/s": ":1=time_s:2=msg/s", "rate 12:00.csv": "", "day:x=1/b.csv": ""} {
		if path, statement := recording.SplitName(name); statement != want || path+statement != name {
			t.Errorf("%s: %q and %q", name, path, statement)
		}
	}
}
