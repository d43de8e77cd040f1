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

// ErrSeries is returned by ReadSeries for a file that is no series.
var ErrSeries = errors.New("not a series that this build reads")

// Series is series.csv as it was read: a column for each name, all of the same length. Columns of later builds are kept.
type Series struct {
	Names   []string             // of the columns, in the order of the file
	Numbers map[string][]float64 // NaN is not known
	Words   map[string][]string  // columns with a cell that is no number, such as phase and fault
}

// Steps returns the number of rows.
func (s *Series) Steps() int { return len(s.Numbers[ElapsedColumn]) }

// ReadSeries reads the series.csv in a folder. A last line that is cut off, as a run that died leaves it, is left out. Its errors
// wrap ErrSeries or come from the file system.
func ReadSeries(dir string) (*Series, error) {
	path := filepath.Join(dir, FileSeries)
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read only: nothing to lose
	if info, err := f.Stat(); err == nil && info.Size() > maxSeriesBytes {
		return nil, fmt.Errorf("read %s: %w: it has more than 1 GiB", path, ErrSeries)
	}
	s, err := decodeSeries(io.LimitReader(f, maxSeriesBytes))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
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

// seriesHeader skips a title. It refuses other separators than the comma, since a spreadsheet that writes them changes the numbers, too.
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
	columns, numeric := make([]column, len(head)), numericColumns()
	var short error // of the row before, which is allowed if it is the last
	for cells := len(head); cells <= maxCells; cells += len(head) {
		row, err := table.Next()
		switch {
		case errors.Is(err, io.EOF):
			return columns, nil
		case err != nil:
			return nil, err
		case short != nil:
			return nil, short
		case len(row.Cells) != len(head):
			short = fmt.Errorf("line %d has %d cells, the header has %d", row.Line, len(row.Cells), len(head))
			if len(row.Cells) > len(head) {
				return nil, short
			}
			continue
		}
		for i, cell := range row.Cells {
			if columns[i].add(cell); columns[i].words != nil && numeric[head[i]] {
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
		numeric[f.Tag.Get("csv")] = f.Type.Kind() != reflect.String
	}
	return numeric
}

func asSeries(head []string, columns []column) *Series {
	s := &Series{Names: head, Numbers: map[string][]float64{}, Words: map[string][]string{}}
	for i, name := range head {
		if c := &columns[i]; c.words != nil {
			s.Words[name] = c.words
		} else {
			s.Numbers[name] = append([]float64{}, c.numbers...)
		}
	}
	return s
}

// column is the cells of one, as numbers until one of them is none.
type column struct {
	numbers []float64
	words   []string // nil as long as there are numbers alone
}

func (c *column) add(cell string) {
	x, err := strconv.ParseFloat(cell, 64)
	if cell == "" {
		x, err = math.NaN(), nil
	}
	if c.words == nil && err == nil {
		c.numbers = append(c.numbers, x)
		return
	}
	for _, before := range c.numbers {
		c.words = append(c.words, textOf(before))
	}
	c.numbers = nil
	if n := len(c.words); n > 0 && c.words[n-1] == cell { // as most do
		cell = c.words[n-1]
	} else {
		cell = strings.Clone(cell) // else it would keep the whole line
	}
	c.words = append(c.words, cell)
}

// textOf returns a cell that was read as a number.
func textOf(x float64) string {
	if math.IsNaN(x) {
		return ""
	}
	return strconv.FormatFloat(x, 'f', -1, 64)
}
