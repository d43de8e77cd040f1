//go:build all

package growth

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/observe/latency"
	"spillway/internal/profile"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/loadgen/arrival"
	"spillway/loadgen/captured"
)

// ofFiles are inputs that are stored in files.
func ofFiles() []input {
	return []input{
		{name: "rows of an arrival trace", usual: 100_000, keeps: 12, begin: trace},
		{name: "captured messages", usual: 10_000, keeps: 50, begin: messages},
		{name: "seconds of a run in its report", usual: 600, keeps: 400, begin: page},
		{name: "seconds of load that a search judges", usual: 60, keeps: 0, begin: judge},
	}
}

func trace(t *testing.T, n int) func() any {
	t.Helper()
	var file bytes.Buffer
	file.WriteString("time,size\n")
	for i := range n {
		fmt.Fprintf(&file, "%d.%03d,512\n", i/1000, i%1000)
	}
	return func() any {
		return must.Get(arrival.ReadReplay(bytes.NewReader(file.Bytes())))(t)
	}
}

func messages(t *testing.T, n int) func() any {
	t.Helper()
	var file bytes.Buffer
	for i := range n {
		fmt.Fprintf(&file, `{"order":%d,"lines":[{"sku":"sku-%d","quantity":2}],"customer":"somebody"}`+"\n", i, i%100)
	}
	return func() any {
		return must.Get(captured.Read(file.Bytes()))(t)
	}
}

// page builds a run's report from its series and its logs.
func page(t *testing.T, n int) func() any {
	t.Helper()
	dir := t.TempDir()
	var rows bytes.Buffer
	w := must.Get(result.NewSeriesWriter(&rows))(t)
	for i := range n {
		x := func(x int) *float64 { return result.Number(float64(x)) }
		check(t, w.Write(result.Row{
			Elapsed: float64(i + 1), Phase: "load", Offered: 900, Sent: 900, Confirmed: 900, Delivered: 900, Applied: x(900 - i%7), Ready: x(i % 11),
			Unacked: x(i % 5), OldestWork: x(i % 2), BreakerState: "closed",
		}))
	}
	check(t, result.Write(dir, runsOf(1, 1)[0]), os.WriteFile(filepath.Join(dir, result.FileSeries), rows.Bytes(), 0o600))
	writeLogs(t, filepath.Join(dir, result.DirLatency), n)
	return func() any {
		run := must.Get(rundoc.OpenForPage(dir))(t)
		check(t, rundoc.HTML(io.Discard, run))
		return run
	}
}

// writeLogs writes latency logs for the given number of seconds. Each interval has the same
// samples, which are encoded once.
func writeLogs(t *testing.T, dir string, seconds int) {
	t.Helper()
	const every = 5 // seconds
	set := latency.NewSet()
	logs := must.Get(set.OpenLogs(dir, time.Unix(0, 0)))(t)
	for i := range 4500 {
		took := time.Duration(i*i) * time.Nanosecond
		set.Sojourn.Record(2 * took)
		set.SojournUncorrected.Record(2 * took)
		set.Confirm.Record(took)
		set.Acceptance.Record(took)
	}
	check(t, logs.Close(every*time.Second))
	for _, r := range set.All() {
		path := filepath.Join(dir, r.Name()+".hlog")
		text := must.Get(os.ReadFile(path))(t)
		head, interval, _ := strings.Cut(string(text), "\n0.000,")
		var all strings.Builder
		all.WriteString(head + "\n")
		for i := range seconds / every {
			fmt.Fprintf(&all, "%d.000,%s", i*every, interval)
		}
		check(t, os.WriteFile(path, []byte(all.String()), 0o600))
	}
}

// judge has a search judge a run whose load lasted the given number of seconds.
func judge(t *testing.T, n int) func() any {
	t.Helper()
	s := &result.Series{Numbers: map[string][]float64{}, Texts: map[string][]string{}}
	for i := range n {
		s.Texts["phase"] = append(s.Texts["phase"], "load")
		s.Numbers[result.ElapsedColumn] = append(s.Numbers[result.ElapsedColumn], float64(i+1))
		for k, column := range []string{"oldest_work_seconds", "ready", "unacked", "in_flight", result.UnfinishedColumn} {
			s.Numbers[column] = append(s.Numbers[column], float64(i*(k+3)%7))
		}
	}
	run := runsOf(1, 1)[0]
	goal := search.Rate{Profile: new(profile.Profile)}
	return func() any {
		return must.Get(goal.Judge(run, s, nil, 900))(t)
	}
}
