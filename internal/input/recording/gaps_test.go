package recording_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/input/recording"
	"spillway/internal/testutil/must"
)

// rowsAt writes a header, and a row with its value at each of the seconds after a midnight.
func rowsAt(header string, seconds []int, value func(second int) string) string {
	var text strings.Builder
	text.WriteString(header + "\n")
	for _, second := range seconds {
		fmt.Fprintf(&text, "%s,%s\n", time.Date(2026, 11, 3, 0, 0, second, 0, time.UTC).Format(time.RFC3339), value(second))
	}
	return text.String()
}

// every returns the seconds from one time until before another.
func every(step, from, to int) (seconds []int) {
	for second := from; second < to; second += step {
		seconds = append(seconds, second)
	}
	return seconds
}

// burstBeforeGap has 60 messages in each minute, but 60,000 in minute 9, and no rows for the next five.
func burstBeforeGap(header string) string {
	return rowsAt(header, slices.Concat(every(60, 0, 600), every(60, 900, 6000)), func(second int) string {
		if second == 540 {
			return "60000"
		}
		return "60"
	})
}

func TestRead_groupedCountLeavesOutZeros(t *testing.T) {
	t.Parallel()
	for _, header := range []string{"minute,count", "minute,orders", "bucket,count", "bin(1m),count(*)", "@timestamp per minute,Count of records"} {
		got := must.Get(recording.Read(strings.NewReader(burstBeforeGap(header)), ""))(t).Intervals
		if !sameRates(got.Rates[8:16], []float64{1, 1000, 0, 0, 0, 0, 0, 1}) || !strings.Contains(fmt.Sprint(got.Notes), "intervals without a row that are read as 0: 5") {
			t.Errorf("%s: %+v", header, got)
		}
	}
	emptyCell := strings.Replace(burstBeforeGap("minute,count"), "00:20:00Z,60", "00:20:00Z,", 1)
	if got := must.Get(recording.Read(strings.NewReader(emptyCell), ""))(t).Intervals; got.Rates[20] != 1 {
		t.Errorf("an empty cell is read as %v", got.Rates[20])
	}
}

func TestRead_kibanasEmptyBucketsAreZero(t *testing.T) {
	t.Parallel()
	for _, mark := range []string{"-", "(null)"} {
		text := strings.ReplaceAll("@timestamp per minute,Count of records\n00:00,?\n00:01,600\n00:02,?\n00:03,?\n00:04,60\n", "?", mark)
		got := must.Get(recording.Read(strings.NewReader(text), ""))(t).Intervals
		if !sameRates(got.Rates, []float64{0, 10, 0, 0, 1}) || !slices.Contains(got.Notes, "rows without a value that are read as 0: 3") {
			t.Errorf("%s: %+v", mark, got)
		}
	}
}

func TestRead_refusesGapsWithTheirCause(t *testing.T) {
	t.Parallel()
	const guessed = `no value for 5 of 100 intervals (the longest gap is 5 min, next to line 12), which could hold 82 % of the messages`
	fraction := func(second int) string { return fmt.Sprint(second%7, ".5") }
	whole := func(second int) string { return fmt.Sprint(second % 7) }
	thinned := func(step int) []int {
		return slices.DeleteFunc(every(step, 0, 40*step), func(second int) bool { return second/step%3 == 1 })
	}
	twoSteps := slices.Concat(every(120, 0, 1200), every(60, 1200, 12_000))
	for name, row := range map[string]struct{ text, want string }{
		"a count that is not grouped": {burstBeforeGap("time,count"), guessed},
		"a grouped rate":              {burstBeforeGap("minute,msg/s"), guessed},
		"sparse steps of 15 s":        {rowsAt("Time,orders/s", thinned(15), fraction), "no value for 13 of 40 intervals"},
		"sparse steps of 1 s":         {rowsAt("Time,orders/s", thinned(1), fraction), "no value for 13 of 40 intervals"},
		"counts in two steps":         {rowsAt("time,count", twoSteps, whole), "line 2, column 1, \"time\": the step is 2 min from here, and 1 min elsewhere"},
		"rates in two steps":          {rowsAt("time,msg/s", twoSteps[:30], fraction), "line 2, column 1, \"time\": the step is 2 min from here, and 1 min elsewhere"},
		"steps of local hours":        {rowsAt("time,msg/s", slices.Concat(every(7200, 0, 28_800), []int{32_400}), fraction), "line 6, column 1, \"time\": is 3h0m0s after line 5, but the step is 2 h; if daylight saving time"},
	} {
		if _, err := recording.Read(strings.NewReader(row.text), ""); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: error %v, want %s", name, err, row.want)
		}
	}
}

func TestRead_yearInLocalTime(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	summerBegins := time.Date(2026, 3, 29, 1, 0, 0, 0, time.UTC)
	summerEnds := time.Date(2026, 10, 25, 1, 0, 0, 0, time.UTC)
	for _, step := range []time.Duration{15 * time.Minute, time.Hour, 2 * time.Hour, 6 * time.Hour} {
		var text strings.Builder
		text.WriteString("Time,msg/s\n")
		var want []float64
		for at := start; at.Year() == start.Year(); at = at.Add(step) {
			local := at.Add(time.Hour)
			if !at.Before(summerBegins) && at.Before(summerEnds) {
				local = local.Add(time.Hour)
			}
			rate := len(want) % 11
			want = append(want, float64(rate))
			fmt.Fprintf(&text, "%s,%d\n", local.Format("02/01/2006 15:04"), rate)
		}
		got := must.Get(recording.Read(strings.NewReader(text.String()), ""))(t).Intervals
		if got.Step != step || !sameRates(got.Rates, want) || strings.Count(fmt.Sprint(got.Notes), "daylight saving time") != 2 {
			t.Errorf("%v: %d intervals of %v, want %d; notes %q", step, len(got.Rates), got.Step, len(want), got.Notes)
		}
	}
}

func TestReadArrivals_keepsTheSpanOfAReplay(t *testing.T) {
	t.Parallel()
	if _, err := recording.ReadArrivals(strings.NewReader("2026-01-01 00:00\n2026-05-01 00:00\n"), ""); !errors.Is(err, recording.ErrLongSpan) {
		t.Errorf("error %v", err)
	}
}
