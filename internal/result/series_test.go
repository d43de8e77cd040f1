package result

import (
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/input/textfile"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// seriesOf returns the series that a run with these seconds writes.
func seriesOf(t *testing.T, rows ...Row) string {
	t.Helper()
	return golden.Written(t, func(to io.Writer) error {
		w, err := NewSeriesWriter(to)
		for i := 0; i < len(rows) && err == nil; i++ {
			err = w.Write(rows[i])
		}
		return err
	})
}

func TestSeriesWriter_fixedHeaderAndEmptyUnknowns(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "series.csv", seriesOf(t,
		Row{Elapsed: 1, Phase: "warm-up", Offered: 400, Sent: 401, Confirmed: 399, Applied: Number(0), BreakerState: "closed", Ready: Number(0), OldestWork: Number(0.0123456)},
		Row{Elapsed: 2.0000004, Phase: "load", Retried: 7, ReturnedFromRetry: 5, Unacked: Number(100), RetryDebt: Number(math.NaN()), Fault: "postgres.stop+workers.fail", Refused: 3},
	))
}

type fullDisk struct{}

var errFull = errors.New("full")

func (fullDisk) Write([]byte) (int, error) { return 0, errFull }

func TestSeriesWriter_returnsWriteError(t *testing.T) {
	t.Parallel()
	if _, err := NewSeriesWriter(fullDisk{}); !errors.Is(err, errFull) {
		t.Errorf("got %v, want the writer's error", err)
	}
}

func TestReadSeries_roundTrip(t *testing.T) {
	t.Parallel()
	text := seriesOf(t, Row{Elapsed: 1, Phase: "warm-up", Offered: 400, Ready: Number(7)}, Row{Elapsed: 2.1, Phase: "load", Offered: 399, Fault: "postgres.stop"})
	s, err := decodeSeries(strings.NewReader(text + "3,lo")) // a run that died in the middle of a line
	must.Do(t, err)
	if s.Len() != 2 || !slices.Equal(s.Names, SeriesColumns()) || !slices.Equal(s.Numbers["offered"], []float64{400, 399}) ||
		!slices.Equal(s.Texts["phase"], []string{"warm-up", "load"}) || !slices.Equal(s.Texts["fault"], []string{"", "postgres.stop"}) {
		t.Errorf("got %+v", s)
	}
	if ready := s.Numbers["ready"]; ready[0] != 7 || !math.IsNaN(ready[1]) {
		t.Errorf("ready is %v, want 7 and not known", ready)
	}
}

// Text follows numbers if a fault starts late, or in a column of a later build.
func TestReadSeries_textAfterNumbersMakesTextColumn(t *testing.T) {
	t.Parallel()
	s, err := decodeSeries(strings.NewReader("elapsed_seconds,state\n1,\n2,7.5\n3,on\n4,on\n5,1\n"))
	if err != nil || s.Numbers["state"] != nil || !slices.Equal(s.Texts["state"], []string{"", "7.5", "on", "on", "1"}) {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestReadSeries_rejectsInvalidFile(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"an empty file":                 "",
		"another table":                 "a,b\n1,2\n",
		"a short line among others":     "elapsed_seconds,offered\n1\n2,3\n",
		"a long line at the end":        "elapsed_seconds,offered\n1,2,3\n",
		"time in words":                 "elapsed_seconds\nsoon\n",
		"quotes in the middle of cells": "elapsed_seconds\n1\"2\n",
	} {
		if _, err := decodeSeries(strings.NewReader(text)); !errors.Is(err, ErrSeries) {
			t.Errorf("%s: got %v, want %v", name, err, ErrSeries)
		}
	}
}

func FuzzSeries(f *testing.F) {
	f.Add("elapsed_seconds,offered,fault\n1,2,\n2,,x\n3")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := decodeSeries(strings.NewReader(text))
		if err != nil {
			return
		}
		for _, name := range s.Names {
			if len(s.Numbers[name]) != s.Len() && len(s.Texts[name]) != s.Len() {
				t.Fatalf("column %q is not as long as the others", name)
			}
		}
	})
}

func TestReadSeries_otherEncodings(t *testing.T) {
	t.Parallel()
	const text = "elapsed_seconds,applied\r\n1,5\r\n"
	for name, saved := range map[string]string{
		"byte order mark":   "\ufeff" + text,
		"title, blank rows": "Outage test,\r\n,\r\n" + text + ",\r\n",
		"UTF-16":            "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
	} {
		if s, err := decodeSeries(strings.NewReader(saved)); err != nil || !slices.Equal(s.Numbers["applied"], []float64{5}) {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}

func TestReadSeries_explainsSpreadsheetDamage(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"elapsed_seconds;applied\n1,5;7\n":       "separated by ';'",
		"elapsed_seconds,applied\n1,\"1,200\"\n": `line 2: applied is "1,200"`,
	} {
		if _, err := decodeSeries(strings.NewReader(text)); !errors.Is(err, ErrSeries) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestReadSeries_limits(t *testing.T) {
	t.Parallel()
	table := textfile.NewTable(strings.NewReader(strings.Repeat("1\n", 11)))
	if _, err := seriesColumns(table, []string{ElapsedColumn}, 10); !errors.Is(err, errSeriesSize) {
		t.Errorf("too many cells: %v", err)
	}
	dir := t.TempDir()
	path := filepath.Join(dir, FileSeries)
	must.Do(t, os.WriteFile(path, []byte("elapsed_seconds\n"), 0o600))
	must.Do(t, os.Truncate(path, maxSeriesBytes+1))
	if _, err := ReadSeries(dir); err == nil || !strings.Contains(err.Error(), "more than 1 GiB") {
		t.Errorf("too many bytes: %v", err)
	}
}

func TestReadSeries_refusesTextInAColumnOfAQueue(t *testing.T) {
	t.Parallel()
	if _, err := decodeSeries(strings.NewReader("elapsed_seconds,queues.bulk.ready\n1,many\n")); !errors.Is(err, ErrSeries) {
		t.Errorf("got %v, want ErrSeries", err)
	}
}
