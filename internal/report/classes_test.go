package report_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

// partsFolder stores a result with a series in which every figure of a class or a queue is its position, from 1.
func partsFolder(t *testing.T, res *result.Result, queueColumns []string) string {
	t.Helper()
	var text bytes.Buffer
	w := must.Get(result.NewSeriesWriter(&text, result.PartColumns(res.ClassNames(), queueColumns)...))(t)
	for second := range 5 {
		row := result.Row{Elapsed: float64(second + 1), Phase: "load", OldestUnsettled: new(32.0), Unfinished: new(9.0)}
		for i := range res.ClassNames() {
			x := new(float64(i + 1))
			row.Classes = append(row.Classes, result.ClassRow{OldestUnsettled: x, SojournP99: x, Applied: x, Unfinished: x})
		}
		for i := range queueColumns {
			x := new(float64(i + 1))
			row.Queues = append(row.Queues, result.QueueRow{OldestUnsettled: x, Ready: x})
		}
		must.Do(t, w.Write(row))
	}

	dir := t.TempDir()
	must.Do(t, result.Write(dir, res))
	must.Do(t, os.WriteFile(filepath.Join(dir, result.FileSeries), text.Bytes(), 0o600))
	return dir
}

// shownLine is a line that a chart shows at first, with its first value.
type shownLine struct {
	label string
	value float64
}

// shownLines returns those of each chart of a run's page, by its title.
func shownLines(t *testing.T, dir string) map[string][]shownLine {
	t.Helper()
	page := written(t, rundoc.HTML, open(t, dir))
	var data struct {
		Charts []struct {
			Title  string
			Data   [][]float64
			Series []struct {
				Label  string
				Hidden bool
			}
		}
	}
	must.Do(t, json.Unmarshal([]byte(regexp.MustCompile(`(?s)id="data">(.*?)</script>`).FindStringSubmatch(page)[1]), &data))

	byTitle := map[string][]shownLine{}
	for _, c := range data.Charts {
		for i, l := range c.Series {
			if !l.Hidden {
				byTitle[c.Title] = append(byTitle[c.Title], shownLine{l.Label, c.Data[i+1][0]})
			}
		}
	}
	return byTitle
}

func TestCharts_showTheTenWorst(t *testing.T) {
	t.Parallel()
	res := resulttest.ManyParts()
	charts := shownLines(t, partsFolder(t, res, res.QueueNames()))

	classes := []shownLine{{"c07", 8}, {"c31", 32}, {"c30", 31}, {"c29", 30}, {"c28", 29}, {"c27", 28}, {"c26", 27}, {"c25", 26}, {"c24", 25}, {"c23", 24}}
	queues := []shownLine{{"q19", 20}, {"q18", 19}, {"q17", 18}, {"q16", 17}, {"q15", 16}, {"q14", 15}, {"q13", 14}, {"q12", 13}, {"q11", 12}, {"q10", 11}}
	for title, want := range map[string][]shownLine{
		"Oldest-message age":          append([]shownLine{{"all unsettled", 32}}, classes...),
		"Unfinished messages":         append([]shownLine{{"outside handlers and retry tiers", 9}}, classes...),
		"Latency":                     classes,
		"Oldest-message age by queue": queues,
		"Depth by queue":              queues,
		"Other series":                nil,
	} {
		if got := charts[title]; !slices.Equal(got, want) {
			t.Errorf("%s shows %v, want %v", title, got, want)
		}
	}
}

func TestCharts_ofASeriesWithoutQueueColumns(t *testing.T) {
	t.Parallel()
	charts := shownLines(t, partsFolder(t, resulttest.ManyParts(), nil))
	if len(charts["Oldest-message age"]) != 11 || charts["Depth by queue"] != nil {
		t.Errorf("got %v, want the classes and no queues", charts)
	}
}
