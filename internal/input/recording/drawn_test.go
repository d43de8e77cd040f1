package recording_test

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/input/recording"
	"spillway/internal/input/textfile"
)

// drawnFile is known traffic in a drawn layout.
type drawnFile struct {
	text      string
	times     []time.Time // of the rows, oldest first
	rates     []float64   // of each row, in messages per second; nil for arrivals
	step      time.Duration
	isSorted  bool // the rows are oldest first
	hasHeader bool
}

// drawnColumn has a name, and the cell of each row.
type drawnColumn struct {
	name string
	cell func(row int) string
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func drawFile(r *rand.Rand) *drawnFile {
	f := drawTraffic(r)
	f.hasHeader = r.IntN(3) > 0
	columns := f.drawColumns(r)
	order := f.drawOrder(r)

	var text strings.Builder
	separator := pick(r, ',', ';', '\t', '|')
	table := csv.NewWriter(&text) //nolint:forbidigo // writes as other tools do, with any separator
	table.Comma = separator
	write := func(cell func(drawnColumn) string) {
		var cells []string
		for _, column := range columns {
			cells = append(cells, cell(column))
		}
		_ = table.Write(cells) // a Builder does not fail
	}
	if f.hasHeader {
		text.WriteString(pick(r, "", "", "Orders, all shops\n"))
		write(func(c drawnColumn) string { return c.name })
	}
	for _, row := range order {
		write(func(c drawnColumn) string { return c.cell(row) })
	}
	table.Flush()

	f.text = text.String()
	f.isSorted = slices.IsSortedFunc(order, func(a, b int) int { return f.times[a].Compare(f.times[b]) })
	return f
}

// drawTraffic draws times in months without a change of daylight saving time.
func drawTraffic(r *rand.Rand) *drawnFile {
	f := &drawnFile{}
	if r.IntN(2) == 0 {
		f.step = pick(r, time.Second, 15*time.Second, time.Minute, time.Hour)
	}

	at := time.Date(2026, pick(r, time.May, time.June, time.December), 1+r.IntN(28), r.IntN(24), 0, 0, 0, time.UTC)
	maxGap := pick(r, 3, 40, 3000)
	fraction := pick(r, 0, 0.25)
	for range pick(r, 30, 30, 30, 30, 200, 200, 1100) {
		f.times = append(f.times, at)
		at = at.Add(cmp.Or(f.step, time.Duration(r.IntN(maxGap))*time.Second))
		if f.step > 0 {
			f.rates = append(f.rates, float64(1+r.IntN(900))+fraction)
		}
	}
	return f
}

func (f *drawnFile) drawColumns(r *rand.Rand) []drawnColumn {
	formatted := func(name, layout string) drawnColumn {
		return drawnColumn{name, func(row int) string { return f.times[row].Format(layout) }}
	}
	date := pick(r, "2006-01-02", "2006/01/02", "02.01.2006", "1/2/2006", "02/01/2006", "2 Jan 2006")
	clock := pick(r, "15:04:05", "15:04:05.000", "3:04:05 PM")
	names := pick(r, [2]string{"date", "time"}, [2]string{"order_date", "order_time"}, [2]string{"Datum", "Uhrzeit"})
	midnight := drawnColumn{names[0], func(row int) string { return f.times[row].Format(date) + " 00:00:00" }}

	columns := pick(r,
		[]drawnColumn{formatted(names[0], date), formatted(names[1], clock)},
		[]drawnColumn{midnight, formatted(names[1], clock)},
		[]drawnColumn{midnight, formatted("created_at", date+" "+clock)},
		[]drawnColumn{formatted(names[0], date+" "+clock), formatted(names[1], clock)},
		[]drawnColumn{formatted("created_at", date+" "+clock)},
		[]drawnColumn{{"timeStamp", func(row int) string { return strconv.FormatInt(f.times[row].UnixMilli(), 10) }}},
		[]drawnColumn{{"time_s", func(row int) string { return fmt.Sprintf("%.1f", f.times[row].Sub(f.times[0]).Seconds()+0.5) }}},
	)
	label := pick(r, "tea", "tea, green", "n{queue=orders,vhost=shop}")
	if f.hasHeader { // without one, a semicolon before every comma is the separator
		label = pick(r, label, "a;b")
	}
	columns = append(columns, drawnColumn{"item", func(int) string { return label }})
	unrelated := []drawnColumn{
		{"order_id", func(row int) string { return strconv.Itoa(1000 + row) }},
		{"total", func(row int) string { return strconv.Itoa(row*37%90) + ".50" }},
		{"MessageCount", func(row int) string { return strconv.Itoa(row * 53 % 700) }},
	}
	columns = append(columns, unrelated[:pick(r, 0, 0, 1, 2, 2, 3)]...)
	if f.rates != nil {
		columns = append(columns, f.drawSeries(r))
	}
	r.Shuffle(len(columns), func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })
	return columns
}

// drawSeries writes the rates in some unit, under a name that tells it or not.
func (f *drawnFile) drawSeries(r *rand.Rand) drawnColumn {
	inUnit := func(name string, period time.Duration, suffix string) drawnColumn {
		return drawnColumn{name, func(row int) string { return strconv.FormatFloat(f.rates[row]*period.Seconds(), 'f', -1, 64) + suffix }}
	}
	return pick(r,
		inUnit("count", f.step, ""), inUnit("num_orders", f.step, ""), inUnit("Published", f.step, ""),
		inUnit("msg/s", time.Second, ""), inUnit("orders per minute", time.Minute, ""), inUnit("Published", time.Second, " msg/s"),
		inUnit("value", time.Second, ""), inUnit("Orders", time.Second, ""),
	)
}

// drawOrder returns the rows oldest first, newest first, by their ends, or shuffled.
func (f *drawnFile) drawOrder(r *rand.Rand) []int {
	direction := pick(r, 1, -1)
	spread := pick(r, 1, 1, 5, 1_000_000)
	keys := make([]int, len(f.times))
	order := make([]int, len(f.times))
	for row := range order {
		keys[row] = direction*row + r.IntN(spread)
		order[row] = row
	}
	slices.SortStableFunc(order, func(a, b int) int { return keys[a] - keys[b] })
	return order
}

func (f *drawnFile) isReadAs(got recording.Traffic) bool {
	if f.rates == nil {
		isSame := func(offset time.Duration, at time.Time) bool { return offset == at.Sub(f.times[0]) }
		return got.Arrivals != nil && slices.EqualFunc(got.Arrivals.Times, f.times, isSame) &&
			(got.Arrivals.Start == nil || got.Arrivals.Start.Time.Equal(f.times[0])) && got.Arrivals.Sorted != f.isSorted
	}
	return got.Intervals != nil && got.Intervals.Step == f.step && sameRates(got.Intervals.Rates, f.rates) &&
		slices.Contains(got.Intervals.Notes, noteOnSorting) != f.isSorted
}

// isAnsweredBy reports whether one of the choices gives the true traffic, with the figures that the question shows.
func (f *drawnFile) isAnsweredBy(q *recording.QuestionError) bool {
	return slices.ContainsFunc(q.Choices, func(c recording.Choice) bool {
		if c.Err != nil {
			return false
		}
		got, err := recording.Read(strings.NewReader(f.text), c.Statement)
		return err == nil && f.isReadAs(got) && got.Figures() == c.Figures
	})
}

func TestRead_drawnLayoutsGiveTrueTrafficOrQuestion(t *testing.T) {
	t.Parallel()
	const files = 300
	var read, questioned, refused int
	for seed := range uint64(files) {
		f := drawFile(rand.New(rand.NewPCG(seed, 0)))
		got, err := recording.Read(strings.NewReader(f.text), "")
		q, isQuestion := errors.AsType[*recording.QuestionError](err)
		switch {
		case err == nil && f.isReadAs(got):
			read++
		case err == nil:
			t.Errorf("seed %d is misread: %v\n%.300s", seed, got.Figures(), f.text)
		case !errors.As(err, new(*textfile.PositionError)):
			t.Errorf("seed %d: the refusal names no line: %v", seed, err)
		case isQuestion && f.isAnsweredBy(q):
			questioned++
		case !f.hasHeader && strings.Contains(err.Error(), "=time_s"): // plain numbers out of order may be durations
			refused++
		default:
			t.Errorf("seed %d: no choice is the true traffic: %v\n%.300s", seed, err, f.text)
		}
	}

	t.Logf("%d layouts: %d read, %d questioned with the true traffic as a choice, %d refused with the statement to add", files, read, questioned, refused)
	if read < files/3 {
		t.Errorf("only %d of %d files are read", read, files)
	}
}
