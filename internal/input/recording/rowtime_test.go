package recording_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/input/recording"
	"spillway/internal/input/textfile"
	"spillway/internal/testutil/must"
)

// orderLists all have arrivals after 0, 15 and 22 s.
var orderLists = map[string]string{
	"date and time":                      "id,date,time\n1,2026-03-02,23:59:50\n2,2026-03-03,00:00:05\n3,2026-03-03,00:00:12\n",
	"a date at midnight":                 "order_date,order_time\n2026-03-02 00:00:00,23:59:50\n2026-03-03 00:00:00,00:00:05\n2026-03-03 00:00:00,00:00:12\n",
	"midnight in America":                "Date,Time\n3/12/2026 12:00:00 AM,11:59:50 PM\n3/13/2026 12:00:00 AM,12:00:05 AM\n3/13/2026 12:00:00 AM,12:00:12 AM\n",
	"a time on day zero":                 "date,time\n2026-03-02,1899-12-30 23:59:50\n2026-03-03,1899-12-30 00:00:05\n2026-03-03,1899-12-30 00:00:12\n",
	"no header":                          "Tea,2026-03-02,23:59:50\nTea,2026-03-03,00:00:05\nCake,2026-03-03,00:00:12\n",
	"a duration first":                   "duration,date,start\n00:03:00,2026-03-02,23:59:50\n00:01:00,2026-03-03,00:00:05\n00:09:00,2026-03-03,00:00:12\n",
	"another date first":                 "ship_date,order_date,order_time\n2026-03-09,2026-03-02,23:59:50\n2026-03-05,2026-03-03,00:00:05\n2026-03-04,2026-03-03,00:00:12\n",
	"days beside whole times":            "date,created\n2026-03-02 00:00,2026-03-02 23:59:50\n2026-03-03 00:00,2026-03-03 00:00:05\n2026-03-03 00:00,2026-03-03 00:00:12\n",
	"two columns that agree":             "date,time\n2026-03-02 23:59:50,23:59:50\n2026-03-03 00:00:05,00:00:05\n2026-03-03 00:00:12,00:00:12\n",
	"the time of another event":          "created_at,pickup_time\n2026-03-02 23:59:50,08:00\n2026-03-03 00:00:05,09:30\n2026-03-03 00:00:12,08:10\n",
	"in the order of the ends":           "timeStamp,elapsed,hour\n1780000015000,5,20\n1780000000000,16000,20\n1780000022000,9,20\n",
	"durations before the times":         "elapsed,timeStamp\n9,1780000000000\n5,1780000015000\n7,1780000022000\n",
	"the first event before a later one": "updated_at,created_at\n2026-03-05 10:00:00,2026-03-02 23:59:50\n2026-03-05 10:00:00,2026-03-03 00:00:05\n2026-03-05 10:00:00,2026-03-03 00:00:12\n",
	"seconds in any order":               "time\n22\n0\n15\n",
}

func TestReadArrivals_findsTimeOfRow(t *testing.T) {
	t.Parallel()
	want := []time.Duration{0, 15 * time.Second, 22 * time.Second}
	for name, text := range orderLists {
		got, err := recording.ReadArrivals(strings.NewReader(text), "")
		if err != nil || !slices.Equal(got.Times, want) || got.Sorted != strings.Contains(name, "order") {
			t.Errorf("%s: %+v, error %v", name, got, err)
		}
	}
}

func TestRead_refusalNamesLineColumnAndRemedy(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ text, place, cause, remedy string }{
		"all at midnight": {"id,date\n1,2026-03-02 00:00:00\n2,2026-03-02 00:00:00\n3,2026-03-03 00:00:00\n",
			`line 2, column 2, "date"`, "all rows of a day have one time", `add a column "time"`},
		"all at noon, as Unix times": {"created\n1780056000\n1780056000\n1780142400\n", `line 2, column 1, "created"`, "all rows of a day have one time", "add a column"},
		"dates alone":                {"date,item\n2026-03-02,a\n2026-03-03,b\n", `line 2, column 1, "date"`, "all rows of a day have one time", "add a column"},
		"times alone":                {"time,item\n10:00:01,a\n10:00:09,b\n", `line 2, column 1, "time"`, "has no date", "add a column with dates"},
		"day or month":               {"date,time\n01/02/2026,10:00:00\n02/02/2026,10:00:07\n", `line 2, column 2, "time"`, "cannot tell the day from the month", ":dates=day-first"},
		"two times": {"order_date,order_time\n2026-03-02 10:00:00,10:00:00\n2026-03-02 10:00:07,14:30:00\n",
			`line 2, column 2, "order_time"`, `is its date that of column 1, "order_date"?`, ":1=time "},
		"two dates": {"date,time\n2026-03-02,2027-01-05 10:00:00\n2026-03-03,2027-01-05 09:00:07\n", `line 2, column 2, "time"`, `is its date that of column 1, "date"?`, ":2=time:1=date"},
		"which date": {"born,bought,time\n1990-01-05,2026-03-02,10:00:00\n1985-11-20,2026-03-02,10:00:07\n",
			`line 2, column 3, "time"`, `is its date that of column 1, "born"?`, ":3=time:2=date"},
		"days as numbers":    {"order_date,item\n20260302,tea\n20260303,cake\n", `line 2, column 1, "order_date"`, `is "20260302" a day?`, "write the dates as 2026-03-01"},
		"a bad date":         {"date,time\n2026-03-02,10:00\n2026-03-02,10:07\nsoon,10:09\n", `line 4, column 2, "time"`, `"soon 10:09"`, "correct or remove such lines"},
		"a bad time":         {"date,time\n2026-03-02,10:00\n2026-03-02,10:07\n2026-03-02,\n", `line 4, column 2, "time"`, "neither a number", "correct or remove such lines"},
		"durations":          {"url,response_time_ms\n/a,50\n/b,20\n/c,70\n", `line 3, column 2, "response_time_ms"`, "out of order", ":2=time_s"},
		"hours beside dates": {"date,hour,item\n2026-03-02,9,a\n2026-03-02,17,b\n2026-03-03,8,c\n", `line 4, column 2, "hour"`, "out of order", "if this column has the arrival times"},
		"summer ends, newest first": {"time\n2026-10-25 02:00:09\n2026-10-25 02:00:01\n2026-10-25 02:59:58\n2026-10-25 02:59:50\n",
			`line 4, column 1, "time"`, "if daylight saving time ended here", "export the times in UTC"},
		"summer ends, nearly in order": {"time\n2026-10-25 02:59:58\n2026-10-25 02:59:50\n2026-10-25 02:00:09\n2026-10-25 02:00:01\n2026-10-25 02:00:20\n2026-10-25 02:00:25\n",
			`line 4, column 1, "time"`, "if daylight saving time ended here", "export the times in UTC"},
		"a history of zeros": {"Timestamp,User Count,Name,Requests/s\n1780000000,0,Aggregated,0.0\n1780000001,5,Aggregated,0.0\n",
			"line 1", `column 4, "Requests/s" has no traffic: all its values are 0`, "export a time with traffic"},
		"likely series first": {"Title\n" + minutes("empty,cpu,Users count,acked/s", ",1,5,7", ",2,5,8", ",1,6,9"),
			"line 2", `does column 5, "acked/s" or column 4, "Users count" or column 2, "empty" or column 3, "cpu" have the traffic?`, ":5=msg/s"},
		"a stray quote": {"time,note\n1,a\n2\"5,b\n", `line 3, column 1, "time"`, "unbalanced quotation mark", "put one at each end"},
	} {
		_, err := recording.Read(strings.NewReader(row.text), "")
		text := fmt.Sprint(err)
		if !strings.HasPrefix(text, row.place+": ") || !strings.Contains(text, row.cause) || !strings.Contains(text, row.remedy) {
			t.Errorf("%s: error %v, want %+v", name, err, row)
		}
	}
}

func TestReadArrivals_lateDateTellsDayFromMonth(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 2, 1, 0, 0, 1, 0, time.UTC)
	const rows, step = 2000, 611 * time.Second
	for _, layout := range []string{"2/1/2006,15:04:05", "1/2/2006,15:04:05"} {
		text := series("date,time,item", layout, start, step, repeated(rows, "tea")...)
		got := must.Get(recording.ReadArrivals(strings.NewReader(text), ""))(t)
		if got.Times[rows-1] != (rows-1)*step || !got.Start.Time.Equal(start) || got.Sorted {
			t.Errorf("%s: the last arrival is %v after %v", layout, got.Times[rows-1], got.Start)
		}
	}
}

func TestRead_saysWhichOrderOfDatesItAssumed(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"day first, by the next day": ":dates=day-first", "month first, by the next day": ":dates=month-first"} {
		got := must.Get(recording.Read(strings.NewReader(exports[name]), ""))(t).Intervals
		if !strings.Contains(fmt.Sprint(got.Notes), want) {
			t.Errorf("%s: notes %q", name, got.Notes)
		}
	}
}

func TestRead_asksAboutLongShuffledSeries(t *testing.T) {
	t.Parallel()
	text := []string{"Time,Published"}
	for _, i := range rand.New(rand.NewPCG(1, 0)).Perm(5000) {
		text = append(text, fmt.Sprintf("%d,%d", 1780000000+i, 40+i%7))
	}
	_, err := recording.Read(strings.NewReader(strings.Join(text, "\n")), "")
	if !errors.As(err, new(*textfile.PositionError)) || !strings.Contains(err.Error(), `is column 2, "Published" a rate, a count`) {
		t.Errorf("error %v", err)
	}
}

func TestRead_shuffledIntervalsSkipAnHourInSpring(t *testing.T) {
	t.Parallel()
	text := "Time,msg/s\n"
	for _, row := range []string{"01:58,3", "01:56,1", "03:01,6", "01:59,4", "03:03,8", "01:57,2", "03:02,7", "03:00,5"} {
		text += "2026-03-29 " + row + "\n"
	}
	got := must.Get(recording.Read(strings.NewReader(text), ""))(t).Intervals
	if !sameRates(got.Rates, []float64{1, 2, 3, 4, 5, 6, 7, 8}) || !slices.Contains(got.Notes, noteOnSorting) {
		t.Errorf("%+v", got)
	}
}
