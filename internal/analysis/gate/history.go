package gate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/input/textfile"
	"spillway/internal/result"
	"spillway/internal/sys/wholefile"
)

var (
	// ErrOtherColumns is returned by AppendHistory for a file with the columns of other metrics.
	ErrOtherColumns = errors.New("has other columns; use another file, or gate on the same metrics")
	// ErrMissingData is returned by AppendHistory if a metric has no data. Its text follows the
	// file's path, and is followed by what is missing.
	ErrMissingData = errors.New("was not updated")
)

// AppendHistory appends one row to a CSV file, with a header if the file is new. The row has time,
// revision, status, and for each metric the candidate's median and its ratio to the baseline's. The
// ratio stays comparable when machines change. The time is that of the candidate's last
// run, and measurements that the file already has are not appended again.
//
// Apache Otava can find change points in such a file. It needs a number in every cell, so if one is
// missing, no row is written and the error wraps ErrMissingData. A file saved by a spreadsheet
// keeps its separator and decimal mark, and columns that the user added stay empty.
func (r *Report) AppendHistory(path string) error {
	head, row, err := r.historyRow()
	if err != nil {
		return fmt.Errorf("%s %w", path, err)
	}
	h, err := openHistory(path)
	if err != nil {
		return err
	}
	if h.containsRow(head, row) {
		return nil
	}
	text, err := h.formatRow(head, row)
	if err != nil {
		return fmt.Errorf("%s %w", path, err)
	}
	return wholefile.Append(path, []byte(text))
}

func (r *Report) historyRow() (head, row []string, err error) {
	var last result.Run
	for _, run := range r.Comparison.B.Runs {
		if !run.Run.FinishedAt.Before(last.FinishedAt) {
			last = run.Run
		}
	}
	head = []string{"time", "revision", "status"}
	row = []string{last.FinishedAt.UTC().Format(time.RFC3339), cmp.Or(r.Revision, last.Revision), string(r.Status)}
	rowIndex := func(c Check) int {
		return slices.IndexFunc(r.Comparison.Rows, func(row compare.Row) bool { return row.Metric.Path == c.Name })
	}
	// Only the metrics in Comparison.Rows get columns, in that order. The tails and costs that the gate adds to them
	// may have no value or no ratio, and every cell needs a number.
	checks := filter(r.Checks, func(c Check) bool {
		isReplacement := r.replacesServiceTime && c.Name == pathSojournP50 // the file keeps its columns when batches change
		return c.isMetric() && rowIndex(c) >= 0 && !isReplacement
	})
	slices.SortStableFunc(checks, func(a, b Check) int { return rowIndex(a) - rowIndex(b) })
	for _, c := range checks {
		if c.Row.NoData != "" {
			return nil, nil, fmt.Errorf("%w: %s has %s", ErrMissingData, c.Name, c.Row.NoData)
		}
		head = append(head, c.Name, c.Name+ratioSuffix)
		row = append(row, strconv.FormatFloat(c.Row.B, 'g', 6, 64), strconv.FormatFloat(c.Row.Ratio.Mid, 'g', 6, 64))
	}
	if len(checks) == 0 {
		return nil, nil, fmt.Errorf("%w: nothing was measured", ErrMissingData)
	}
	return head, row, nil
}

// errUTF16 is returned for a history in UTF-16, to which UTF-8 rows cannot be appended.
var errUTF16 = errors.New("is saved as UTF-16; save it as CSV in UTF-8")

// history is the CSV file of AppendHistory, as it was read. It may have been saved by a
// spreadsheet.
type history struct {
	text      []byte
	head      []string   // nil for a new file
	rows      [][]string // below head
	isMetric  []bool     // whether each column of head is a metric
	separator rune
	numbers   textfile.Numbers // learns whether the decimal mark is a point or a comma
}

// maxHistoryBytes limits a history. A row of the default metrics takes about 100 bytes.
const maxHistoryBytes = 32 << 20

// readHistory returns the content of a history, which is empty if the file does not exist.
func readHistory(path string) ([]byte, error) {
	text, err := textfile.ReadFile(path, maxHistoryBytes)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, nil
	case errors.Is(err, textfile.ErrTooLarge):
		return nil, fmt.Errorf("%s %w; use a new file, or remove old rows", path, err)
	case err != nil:
		return nil, err
	case bytes.IndexByte(text, 0) >= 0: // in UTF-16, every ASCII character has a zero byte
		return nil, fmt.Errorf("%s %w", path, errUTF16)
	default:
		return text, nil
	}
}

// openHistory reads a history. Its header is the first row with the columns time, revision and
// status; rows above it are titles.
func openHistory(path string) (*history, error) {
	text, err := readHistory(path)
	if err != nil {
		return nil, err
	}
	h := &history{text: text}
	table := textfile.NewTable(bytes.NewReader(text))
	for rows := 0; ; rows++ {
		row, err := table.Next()
		seeksHeader := h.head == nil
		switch {
		case errors.Is(err, io.EOF) && rows > 0 && seeksHeader:
			return nil, fmt.Errorf("%s %w: no row names the columns time, revision and status", path, ErrOtherColumns)
		case errors.Is(err, io.EOF):
			h.separator = table.Separator()
			return h, nil
		case errors.Is(err, textfile.ErrQuotes) && seeksHeader:
			continue // a title is free text, whose quotes need not be valid CSV
		case err != nil:
			return nil, fmt.Errorf("%s: %w", path, err)
		case !seeksHeader:
			h.detectDecimalMark(row.Cells)
			h.rows = append(h.rows, slices.Clone(row.Cells))
		case columnIndex(row.Cells, "time") >= 0 && columnIndex(row.Cells, "revision") >= 0 && columnIndex(row.Cells, "status") >= 0:
			h.head = slices.Clone(row.Cells)
			for _, name := range h.head {
				h.isMetric = append(h.isMetric, metricOf(name) != "")
			}
		}
	}
}

// detectDecimalMark detects the decimal mark from the metrics in a row.
func (h *history) detectDecimalMark(cells []string) {
	for i, cell := range cells {
		if i < len(h.head) && h.isMetric[i] {
			h.numbers.Learn(cell)
		}
	}
}

// containsRow reports whether the file has the measurements of row: the same numbers, at the same
// time or later. A row's time is never before the end of its last run, so an earlier row is of other runs.
func (h *history) containsRow(head, row []string) bool {
	want, err := h.inColumnOrder(head, row)
	if err != nil {
		return false // the file is new, or formatRow will report its other columns
	}
	timeColumn := columnIndex(h.head, "time")
	return slices.ContainsFunc(h.rows, func(cells []string) bool {
		if timeColumn >= len(cells) {
			return false
		}
		for i := range want {
			matches := i < len(cells) && sameNumber(cells[i], want[i])
			if h.isMetric[i] && !matches {
				return false
			}
		}
		written, err := time.Parse(time.RFC3339, cells[timeColumn])
		return err == nil && written.UTC().Format(time.RFC3339) >= want[timeColumn] // such texts sort by time
	})
}

// sameNumber reports whether two cells hold one number, which a spreadsheet may have respelled.
func sameNumber(a, b string) bool {
	x, errA := strconv.ParseFloat(strings.Replace(a, ",", ".", 1), 64)
	y, errB := strconv.ParseFloat(strings.Replace(b, ",", ".", 1), 64)
	return errA == nil && errB == nil && x == y
}

// columnIndex returns the index of a name in a header, or -1. An exact match wins over one that differs
// in upper and lower case.
func columnIndex(head []string, name string) int {
	if index := slices.Index(head, name); index >= 0 {
		return index
	}
	return slices.IndexFunc(head, func(cell string) bool { return strings.EqualFold(cell, name) })
}

// ratioSuffix ends the name of a metric's ratio column.
const ratioSuffix = ".ratio"

// metricOf returns the metric path of a column, or "".
func metricOf(name string) string {
	path := strings.TrimSuffix(strings.ToLower(name), ratioSuffix)
	if strings.Contains(path, ".") && result.CheckPath(path) == nil {
		return path
	}
	return ""
}

// formatRow formats a row with the file's separator, decimal mark and line ending. It starts with the
// header if the file is new, and with a line break if the file does not end in one.
func (h *history) formatRow(head, row []string) (string, error) {
	var b strings.Builder
	w := textfile.NewTableWriter(&b)
	w.Comma = h.separator
	w.UseCRLF = bytes.Contains(h.text, []byte("\r\n"))
	if h.head == nil {
		_ = w.Write(head) // writes to a Builder cannot fail
	} else {
		var err error
		if row, err = h.inColumnOrder(head, row); err != nil {
			return "", err
		}
	}
	_ = w.Write(row)
	w.Flush()
	if h.head == nil || bytes.HasSuffix(h.text, []byte("\n")) {
		return b.String(), w.Error()
	}
	if w.UseCRLF {
		return "\r\n" + b.String(), w.Error()
	}
	return "\n" + b.String(), w.Error()
}

// inColumnOrder puts the cells in the file's column order.
func (h *history) inColumnOrder(head, row []string) ([]string, error) {
	out := make([]string, len(h.head))
	for i, name := range head {
		index := columnIndex(h.head, name)
		if index < 0 {
			return nil, ErrOtherColumns
		}
		out[index] = row[i]
		if h.numbers.Mark == ',' && metricOf(name) != "" {
			out[index] = strings.Replace(row[i], ".", ",", 1)
		}
	}
	for i := range h.head {
		if out[i] == "" && h.isMetric[i] { // the file has a metric that this gate does not measure
			return nil, ErrOtherColumns
		}
	}
	return out, nil
}

// CheckHistory returns, before any run, the error that AppendHistory would return after a gate on
// these metrics, as far as it can be predicted. Some setups cannot measure the per-message counts,
// so the file may lack their columns, unless the user chose the metrics (metricsChosen).
func CheckHistory(path string, metrics []compare.Metric, metricsChosen bool) error {
	h, err := openHistory(path)
	if err != nil || h.head == nil { // a new file takes any columns
		return err
	}
	want := []string{"time", "revision", "status"}
	for _, m := range metrics {
		if metricsChosen || !m.Counted || columnIndex(h.head, m.Path) >= 0 {
			want = append(want, m.Path, m.Path+ratioSuffix)
		}
	}
	dummyRow := slices.Repeat([]string{"0"}, len(want))
	if _, err := h.inColumnOrder(want, dummyRow); err != nil {
		return fmt.Errorf("%s %w", path, err)
	}
	return nil
}
