package result

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/input/textfile"
)

// Limits of series.csv. The longest run, 30 days, has about 80 million cells.
const (
	maxSeriesBytes = 1 << 30
	maxSeriesCells = 100_000_000
	maxTitleRows   = 20
)

// ErrSeries is returned by ReadSeries for an invalid file.
var ErrSeries = errors.New("damaged series file")

// Series holds the columns of series.csv by name, all of the same length. Unknown columns from
// later builds are kept.
type Series struct {
	Names   []string             // column names in file order
	Numbers map[string][]float64 // NaN means unknown
	Texts   map[string][]string  // non-numeric columns, such as phase and fault
}

// Len returns the number of rows.
func (s *Series) Len() int { return len(s.Numbers[ElapsedColumn]) }

// TextAt returns a cell of a text column, or "" if the column is empty.
func (s *Series) TextAt(column string, row int) string {
	if cells := s.Texts[column]; cells != nil {
		return cells[row]
	}
	return ""
}

// DuringLoad returns the known values of a column during the measured load, from the given time on, with their times.
func (s *Series) DuringLoad(column string, from float64) (times, values []float64) {
	phases := s.Texts["phase"]
	cells := s.Numbers[column]
	elapsed := s.Numbers[ElapsedColumn]
	if len(phases) != len(cells) {
		return nil, nil // the series has no phase column
	}

	for i := range cells {
		if phases[i] == "load" && elapsed[i] >= from && !math.IsNaN(cells[i]) {
			times = append(times, elapsed[i])
			values = append(values, cells[i])
		}
	}
	return times, values
}

// ReadSeries reads the series.csv in a directory. It drops a truncated last line, as left by a
// crash. Errors wrap ErrSeries or come from the file system.
func ReadSeries(dir string) (*Series, error) {
	path := filepath.Join(dir, FileSeries)
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read-only
	if info, err := f.Stat(); err == nil && info.Size() > maxSeriesBytes {
		return nil, fmt.Errorf("read %s: %w: it has more than 1 GiB", path, ErrSeries)
	}
	s, err := decodeSeries(io.LimitReader(f, maxSeriesBytes))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return s, nil
}

// ReadWholeSeries reads the series.csv of a finished run. If that ends before the run did, it returns the rows that it has, and
// an error that wraps ErrDamaged.
func ReadWholeSeries(r *Result) (*Series, error) {
	const slackSeconds = 2 // a row covers about one

	s, err := ReadSeries(r.Dir)
	if err != nil {
		return s, err
	}

	seriesEnd := 0.0
	if s.Len() > 0 {
		seriesEnd = s.Numbers[ElapsedColumn][s.Len()-1]
	}

	runEnd := 0.0
	for _, phase := range r.Phases {
		if phase.Name != "audit" { // it has no rows, however long it takes
			runEnd = phase.EndSeconds
		}
	}

	if seriesEnd < runEnd-slackSeconds {
		return s, fmt.Errorf("%s %w: it ends at %s, and the run at %s", FileSeries, ErrDamaged, DurationText(seriesEnd), DurationText(runEnd))
	}
	return s, nil
}

func decodeSeries(from io.Reader) (*Series, error) {
	table := textfile.NewTable(from)
	head, err := seriesHeader(table)
	var columns []column
	if err == nil {
		columns, err = seriesColumns(table, head, maxSeriesCells)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w; restore the file as the run wrote it", ErrSeries, err)
	}
	return asSeries(head, columns), nil
}

var (
	errNoHeader   = errors.New("it has no header with the column " + ElapsedColumn)
	errSeriesSize = errors.New("it has more than 100 million cells")
)

// seriesHeader returns the header, skipping any title rows above it. It rejects separators other
// than the comma, since a spreadsheet that writes them also reformats the numbers.
func seriesHeader(table *textfile.Table) ([]string, error) {
	for range maxTitleRows {
		row, err := table.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil, errNoHeader
		case err != nil:
			return nil, err
		case !slices.Contains(row.Cells, ElapsedColumn):
		case table.Separator() != ',':
			return nil, fmt.Errorf("its cells are separated by %q, not by commas", table.Separator())
		default:
			return slices.Clone(row.Cells), nil
		}
	}
	return nil, errNoHeader
}

func seriesColumns(table *textfile.Table, head []string, maxCells int) ([]column, error) {
	columns := make([]column, len(head))
	numeric := numericColumns()
	var shortRowErr error // the previous row was short, which is allowed only for the last
	for cells := len(head); cells <= maxCells; cells += len(head) {
		row, err := table.Next()
		switch {
		case errors.Is(err, io.EOF):
			return columns, nil
		case err != nil:
			return nil, err
		case shortRowErr != nil:
			return nil, shortRowErr
		case len(row.Cells) != len(head):
			shortRowErr = fmt.Errorf("line %d has %d cells, the header has %d", row.Line, len(row.Cells), len(head))
			if len(row.Cells) > len(head) {
				return nil, shortRowErr
			}
			continue
		}
		for i, cell := range row.Cells {
			_, name := SplitClass(head[i])
			_, name = SplitQueue(name)
			if columns[i].add(cell); columns[i].texts != nil && numeric[name] {
				return nil, fmt.Errorf("line %d: %s is %.40q, which is not a number", row.Line, head[i], cell)
			}
		}
	}
	return nil, errSeriesSize
}

// numericColumns returns the names of the columns that a run writes numbers to.
func numericColumns() map[string]bool {
	numeric := map[string]bool{}
	for f := range reflect.TypeFor[Row]().Fields() {
		numeric[f.Tag.Get("csv")] = f.Type.Kind() != reflect.String && f.Type.Kind() != reflect.Slice
	}
	return numeric
}

func asSeries(head []string, columns []column) *Series {
	s := &Series{Names: head, Numbers: map[string][]float64{}, Texts: map[string][]string{}}
	for i, name := range head {
		if c := &columns[i]; c.texts != nil {
			s.Texts[name] = c.texts
		} else {
			s.Numbers[name] = append([]float64{}, c.numbers...)
		}
	}
	return s
}

// column holds cells as numbers until it meets a non-numeric one, and as text from then on.
type column struct {
	numbers []float64
	texts   []string // nil while all cells are numeric
}

func (c *column) add(cell string) {
	x, err := strconv.ParseFloat(cell, 64)
	if cell == "" {
		x = math.NaN()
		err = nil
	}
	if c.texts == nil && err == nil {
		c.numbers = append(c.numbers, x)
		return
	}
	for _, before := range c.numbers {
		c.texts = append(c.texts, textOf(before))
	}
	c.numbers = nil
	if n := len(c.texts); n > 0 && c.texts[n-1] == cell { // the common case
		cell = c.texts[n-1]
	} else {
		cell = strings.Clone(cell) // do not retain the whole line
	}
	c.texts = append(c.texts, cell)
}

// textOf converts a numeric cell back to text.
func textOf(x float64) string {
	if math.IsNaN(x) {
		return ""
	}
	return strconv.FormatFloat(x, 'f', -1, 64)
}
