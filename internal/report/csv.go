package report

import (
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strconv"

	"spillway/internal/analysis/sweep"
	"spillway/internal/input/textfile"
	"spillway/internal/report/rundoc"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// rowBottleneck returns the name of the row's bottleneck, or "".
func rowBottleneck(r *sweep.Row) string {
	if r.Bottleneck == nil {
		return ""
	}
	return r.Bottleneck.Name
}

// SweepCSV writes one line per cell: its settings, its medians in the units of result.json, the
// number of runs, whether it is eligible and Pareto-optimal, its retry metrics, its bottleneck, the
// messages that it gave up on, the four measures, the adjusted keys, and the metrics of classes that
// have a threshold. Values without samples are empty.
func SweepCSV(w io.Writer, r *sweep.Report) error {
	var head []string
	for _, a := range r.Axes {
		head = append(head, a.Key)
	}
	for _, o := range r.Objectives {
		head = append(head, o.Path)
	}
	head = append(head, "runs", "eligible", "unbeaten",
		"retry_storm.recovery_seconds", "retry_storm.peak_returns_per_second", "messages.parked", "bottleneck", "given_up")
	for _, m := range r.Measures {
		head = append(head, m.Path)
	}
	for _, a := range r.Adjusted {
		head = append(head, a.Key)
	}
	ofClasses := slices.DeleteFunc(slices.Clone(r.Limited), func(m sweep.LimitedMetric) bool {
		class, _ := result.SplitClass(m.Path)
		return class == ""
	})
	for _, m := range ofClasses {
		head = append(head, m.Path)
	}
	lines := [][]string{head}
	for cell, row := range r.Rows {
		line := slices.Concat(r.Values(row.Cell), exactTexts(row.Medians))
		line = append(line, strconv.Itoa(row.Runs), strconv.FormatBool(row.Eligible), strconv.FormatBool(row.ParetoOptimal))
		retries := cmp.Or(row.Retries, &sweep.Retries{})
		givenUp := ""
		if row.GivenUp != nil {
			givenUp = strconv.FormatInt(*row.GivenUp, 10)
		}
		line = slices.Concat(line, exactTexts([]*float64{retries.Recovery, retries.PeakReturns, retries.Parked}),
			[]string{rowBottleneck(&row), givenUp}, exactTexts(row.Measures))
		for _, a := range r.Adjusted {
			line = append(line, a.Values[cell])
		}
		for _, m := range ofClasses {
			line = append(line, exactTexts(m.Medians[cell:cell+1])...)
		}
		lines = append(lines, line)
	}
	return textfile.NewTableWriter(w).WriteAll(lines)
}

func exactTexts(numbers []*float64) []string {
	out := make([]string, len(numbers))
	for i, x := range numbers {
		if x != nil {
			out[i] = strconv.FormatFloat(*x, 'g', -1, 64)
		}
	}
	return out
}

// CSV writes every number of the runs, with a row per path in result.json and a column per run. A
// value that was not measured is an empty cell.
func CSV(w io.Writer, runs ...*rundoc.Run) error {
	head := []string{"path"}
	byPath := map[string][]string{}
	for i, r := range runs {
		head = append(head, result.Plain(r.Result.Run.ID))
		err := eachNumber(r.Result, func(path, number string) {
			if byPath[path] == nil {
				byPath[path] = append([]string{result.Plain(path)}, make([]string, len(runs))...)
			}
			byPath[path][1+i] = number
		})
		if err != nil {
			return err
		}
	}
	lines := [][]string{head}
	for _, path := range slices.Sorted(maps.Keys(byPath)) {
		lines = append(lines, byPath[path])
	}
	return textfile.NewTableWriter(w).WriteAll(lines)
}

// eachNumber calls visit for every number in result.json, except those of the profile.
func eachNumber(r *result.Result, visit func(path, number string)) error {
	bare := *r
	bare.Profile = nil
	text, err := json.Marshal(&bare)
	words.FlattenJSON(text, func(path string, value any) {
		if n, ok := value.(json.Number); ok {
			visit(path, n.String())
		}
	})
	return err
}
