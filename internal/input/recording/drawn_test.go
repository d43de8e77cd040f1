package recording_test

import (
	"cmp"
	"encoding/csv"
	"errors"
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
	text     string
	times    []time.Time // of the rows, oldest first
	counts   []int       // of each row; nil for arrivals
	step     time.Duration
	isSorted bool // the rows are oldest first
}

// drawnColumn has a name, and the cell of each row.
type drawnColumn struct {
	name string
	cell func(row int) string
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func drawFile(r *rand.Rand) *drawnFile {
	f := drawTraffic(r)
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
	write(func(c drawnColumn) string { return c.name })
	for _, row := range order {
		write(func(c drawnColumn) string { return c.cell(row) })
	}
	table.Flush()

	f.text = pick(r, "", "", "Orders, all shops\n") + text.String()
	f.isSorted = slices.IsSortedFunc(order, func(a, b int) int { return f.times[a].Compare(f.times[b]) })
	return f
}

// drawTraffic draws times in months without a change of daylight saving time.
func drawTraffic(r *rand.Rand) *drawnFile {
	f := &drawnFile{}
	if r.IntN(3) == 0 {
		f.step = pick(r, time.Second, 15*time.Second, time.Minute, time.Hour)
	}

	at := time.Date(2026, pick(r, time.May, time.June, time.December), 1+r.IntN(28), r.IntN(24), 0, 0, 0, time.UTC)
	maxGap := pick(r, 3, 40, 3000)
	for range pick(r, 30, 30, 200, 1100) {
		f.times = append(f.times, at)
		at = at.Add(cmp.Or(f.step, time.Duration(r.IntN(maxGap))*time.Second))
		if f.step > 0 {
			f.counts = append(f.counts, 1+r.IntN(900))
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
	)
	label := pick(r, "tea", "tea, green", "a;b", "n{queue=orders,vhost=shop}")
	columns = append(columns, drawnColumn{"item", func(int) string { return label }})
	if f.counts != nil {
		name := pick(r, "count", "count", "num_orders", "Published")
		columns = append(columns, drawnColumn{name, func(row int) string { return strconv.Itoa(f.counts[row]) }})
	} else {
		columns = append(columns,
			drawnColumn{"order_id", func(row int) string { return strconv.Itoa(1000 + row) }},
			drawnColumn{"total", func(row int) string { return strconv.Itoa(row*37%90) + ".50" }})
	}
	r.Shuffle(len(columns), func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })
	return columns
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
	if f.counts == nil {
		isSame := func(offset time.Duration, at time.Time) bool { return offset == at.Sub(f.times[0]) }
		return got.Arrivals != nil && slices.EqualFunc(got.Arrivals.Times, f.times, isSame) &&
			got.Arrivals.Start.Time.Equal(f.times[0]) && got.Arrivals.Sorted != f.isSorted
	}

	var rates []float64
	for _, count := range f.counts {
		rates = append(rates, float64(count)/f.step.Seconds())
	}
	return got.Intervals != nil && got.Intervals.Step == f.step && sameRates(got.Intervals.Rates, rates) &&
		slices.Contains(got.Intervals.Notes, recording.NoteOnSorting) != f.isSorted
}

func TestRead_drawnLayoutsGiveTrueTrafficOrRefusal(t *testing.T) {
	t.Parallel()
	const files = 400
	refused := 0
	for seed := range uint64(files) {
		f := drawFile(rand.New(rand.NewPCG(seed, 0)))
		got, err := recording.Read(strings.NewReader(f.text))
		switch {
		case errors.As(err, new(*textfile.PositionError)):
			refused++
			t.Logf("seed %d: %v", seed, err)
		case err != nil:
			t.Errorf("seed %d: the refusal names no line: %v", seed, err)
		case !f.isReadAs(got):
			t.Errorf("seed %d is misread:\n%.400s", seed, f.text)
		}
	}
	if refused > files/5 { // about a seventh have ambiguous dates or values without a unit
		t.Errorf("%d of %d files are refused", refused, files)
	}
}
