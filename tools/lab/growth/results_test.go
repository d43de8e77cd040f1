//go:build all

package growth

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/history"
	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/gatedoc"
	"spillway/internal/report/rundoc"
	"spillway/internal/report/sweepdoc"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
)

// ofResults are inputs of subcommands that read results.
func ofResults() []input {
	const aResult = 20_000 // bytes per loaded result
	return []input{
		{name: "runs on each side of a comparison", usual: 50, keeps: 2 * aResult, begin: comparison},
		{name: "runs in a baseline", usual: 50, keeps: aResult, begin: baseline},
		{name: "rows in the history of a gate", usual: 1000, keeps: 0, begin: gateHistory},
		{name: "runs in one report", usual: 50, keeps: aResult, begin: reports},
		{name: "combinations in a sweep", usual: 100, keeps: aResult, begin: sweeping},
	}
}

// runsOf builds the results of n runs, with realistic variation.
func runsOf(n int, seed uint64) []*result.Result { return resulttest.Runs(n, 40, seed) }

func folderOf(t *testing.T, n int, seed uint64) string {
	t.Helper()
	dir := t.TempDir()
	resulttest.Write(t, dir, runsOf(n, seed))
	return dir
}

func comparison(t *testing.T, n int) func() any {
	t.Helper()
	before, after := folderOf(t, n, 1), folderOf(t, n, 2)
	return func() any {
		a := must.Get(compare.Load(before))(t)
		b := must.Get(compare.Load(after))(t)
		c, judged := judgedOf(t, a, b)
		check(t, document.HTML(io.Discard, gatedoc.Compare(&compare.Answer{Comparisons: []compare.Summary{gatedoc.ComparisonSummary(c, "")}}, document.Folder{})), report.GateBenchmarks(io.Discard, judged))
		return judged
	}
}

func judgedOf(t *testing.T, a, b compare.Side) (*compare.Comparison, *gate.Report) {
	t.Helper()
	c := must.Get(compare.Of(a, b, compare.Options{Metrics: compare.Default(), OmitAbsent: true}))(t)
	return c, gate.Judge("busy", c, gate.Default())
}

func baseline(t *testing.T, n int) func() any {
	t.Helper()
	dir, runs := t.TempDir(), runsOf(n, 1)
	return func() any {
		check(t, gate.Accept(owned.Dir{Path: dir}, gate.Content{Profile: []byte("name: busy\n"), Runs: runs}, gate.Acceptance{Reason: "measured"}))
		b := must.Get(gate.Open(dir))(t)
		return must.Get(b.Runs())(t)
	}
}

// gateHistory looks for the row of a gate in an existing history, and appends it.
func gateHistory(t *testing.T, n int) func() any {
	t.Helper()
	file := filepath.Join(t.TempDir(), "history.csv")
	_, judged := judgedOf(t, compare.Side{Name: "before", Runs: runsOf(4, 1)}, compare.Side{Name: "after", Runs: runsOf(4, 2)})
	entry := must.Get(judged.HistoryEntry())(t)
	check(t, history.Append(file, entry))
	text := must.Get(os.ReadFile(file))(t)
	head, row, _ := bytes.Cut(text, []byte("\n"))
	check(t, os.WriteFile(file, slices.Concat(head, []byte("\n"), bytes.Repeat(append([]byte("1970"), row[4:]...), n)), 0o600))
	return func() any {
		check(t, history.Append(file, entry))
		return nil
	}
}

// reports writes the runs in each format that supports that many.
func reports(t *testing.T, n int) func() any {
	t.Helper()
	dir := folderOf(t, n, 1)
	return func() any {
		folders, err := os.ReadDir(dir)
		check(t, err)
		runs := make([]*rundoc.Run, len(folders))
		for i, folder := range folders {
			runs[i], err = rundoc.Read(filepath.Join(dir, folder.Name()))
			check(t, err)
			_ = document.Terminal{}.Full(rundoc.Document(runs[i]))
		}
		check(t, report.CSV(io.Discard, runs...))
		_ = document.Markdown(rundoc.Document(runs...))
		return runs
	}
}

// sweeping reads a sweep with two axes, estimates its remaining time, and prints it.
func sweeping(t *testing.T, n int) func() any {
	t.Helper()
	axes := []profile.Axis{{Key: "workers.prefetch"}, {Key: "workers.count"}}
	for i := range n / times {
		axes[0].Values = append(axes[0].Values, strconv.Itoa(i+1))
	}
	for i := range times {
		axes[1].Values = append(axes[1].Values, strconv.Itoa(i+1))
	}
	cells := must.Get(sweep.Cells(axes, 0, 1))(t)
	runs, profiles := make([][]*result.Result, len(cells)), make([]*profile.Profile, len(cells))
	for i, r := range runsOf(len(cells), 1) {
		runs[i], profiles[i] = []*result.Result{r}, &profile.Profile{}
	}
	return func() any {
		pace := sweep.NewPace(profiles)
		for i := range len(cells) / 2 {
			pace.Add(i, time.Duration(i)*time.Second)
		}
		pace.Left(sweep.Order(len(cells), 1, 1), 1)
		r := sweep.NewReport("busy", axes, 1, cells, runs, nil)
		r.Behind()
		d := sweepdoc.Build(r, document.Folder{})
		document.Terminal{}.Full(d)
		check(t, document.HTML(io.Discard, d))
		return r
	}
}
