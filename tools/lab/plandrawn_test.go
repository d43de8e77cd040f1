//go:build all

package main

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// notDrawn matches the modelled keys that a random profile of the built-in workers cannot use.
var notDrawn = regexp.MustCompile(strings.Join([]string{
	`^service\.count$`,
	`^topology\.consumer_timeout$`, // a plan that would reach it is missed by a formula; it is not simulated
	`^load\.shape\[\]\.file$`,      // predictions refuse a replay
	`\.dies$`,                      // predictions name it as ignored
	`^load\.classes\[\]\.service\.(slots|quota|in_transaction)$`,                          // they must be 0
	`^faults\[\]\.(times|side|point|process|leave|binding|by|minority|target|bandwidth)$`, // of faults that are not modelled
}, "|"))

// addKeys adds the path of a value, and those within it.
func addKeys(keys map[string]bool, path string, value any) {
	keys[path] = true
	switch value := value.(type) {
	case map[string]any:
		for key, inner := range value {
			addKeys(keys, path+"."+key, inner)
		}
	case []any:
		for _, item := range value {
			addKeys(keys, path+"[]", item)
		}
	}
}

func TestDrawSettings_drawsEveryModelledKey(t *testing.T) {
	t.Parallel()
	drawn := map[string]bool{}
	listIndex := regexp.MustCompile(`\.\d+`)
	for seed := range uint64(32) {
		broker := profile.BrokerRabbitMQ
		if seed >= 20 {
			broker = otherBrokers[seed%3]
		}
		for _, s := range append(drawSettings(broker, seed, drawnProfiles), drawnCalibrations(broker)...) {
			p, err := s.profile()
			if err != nil {
				t.Fatalf("seed %d, %s: %v", seed, s.description, err)
			}
			if ignored := model.IgnoredKeys(p, must.Get(drawnCalibrations(broker)[0].profile())(t)); len(ignored) > 0 {
				t.Fatalf("seed %d, %s: a prediction ignores %s", seed, s.description, ignored)
			}
			for _, change := range s.changes {
				path, text, _ := strings.Cut(change, "=")
				var value any
				must.Do(t, yaml.Unmarshal([]byte(text), &value))
				addKeys(drawn, listIndex.ReplaceAllString(path, "[]"), value)
				for i := range path { // its sections
					if path[i] == '.' {
						drawn[path[:i]] = true
					}
				}
			}
		}
	}

	inTransaction := must.Get(model.WithSets(model.DefaultProfile(), []string{"workers.service.in_transaction=true"}))(t)
	for _, f := range profile.Fields() {
		if model.IsModelled(inTransaction, f.Path) && !drawn[f.Path] && !notDrawn.MatchString(f.Path) {
			t.Errorf("%s is modelled, but no random profile has it: draw it in plandraw.go", f.Path)
		}
	}
}

func TestDrawnTable_judgesEachFigureOfEachClass(t *testing.T) {
	t.Parallel()
	r := &result.Result{}
	r.Latency.Sojourn = &result.Latency{Count: 1000, P99: 4}
	r.Classes = map[string]*result.Class{"a": {Latency: result.ClassLatencies{Sojourn: &result.Latency{Count: 500, P99: 0.1}}}}
	classP99 := result.ClassPath("a", model.P99Path)

	for name, row := range map[string]struct {
		path    string
		measure model.Measure
		want    string
	}{
		"within a quarter":       {model.P99Path, model.Measure{Value: 3.1}, "| rabbitmq | 1 | 1 | 0 |"},
		"beyond a quarter":       {model.P99Path, model.Measure{Value: 2.9}, "| rabbitmq | 1 | 0 | 0 |"},
		"far too optimistic":     {model.P99Path, model.Measure{Value: 1.9}, "| rabbitmq | 1 | 0 | 1 |"},
		"marked as uncertain":    {model.P99Path, model.Measure{Value: 1.9, Unsure: "chance"}, "| rabbitmq | 1 | 0 | 0 |"},
		"a class within 0.1 s":   {classP99, model.Measure{Value: 0.19}, "| rabbitmq | 1 | 1 | 0 |"},
		"a class beyond 0.1 s":   {classP99, model.Measure{Value: 0.21}, "| rabbitmq | 1 | 0 | 0 |"},
		"five parked messages":   {model.ParkedPath, model.Measure{Value: 5}, "| rabbitmq | 1 | 1 | 0 |"},
		"six parked messages":    {model.ParkedPath, model.Measure{Value: 6}, "| rabbitmq | 1 | 0 | 0 |"},
		"a drain that never was": {model.DrainPath, model.Measure{Value: 1}, "| rabbitmq | 1 | 0 | 1 |"},
	} {
		s := drawnCalibrations(profile.BrokerRabbitMQ)[0]
		s.predicted = map[string]model.Measure{model.P99Path: {Value: 4}, classP99: {Value: 0.1}, model.ParkedPath: {}}
		s.predicted[row.path] = row.measure
		var log strings.Builder
		table := drawnSummary(1, []drawnStudy{compareAllDrawn(&log, []drawnRuns{{s, []*result.Result{r}}})})

		disagrees := strings.HasPrefix(row.want, "| rabbitmq | 1 | 0 |")
		if !strings.Contains(table, row.want) || strings.Contains(table, missed) != disagrees || strings.Contains(log.String(), "rate: 83") != disagrees {
			t.Errorf("%s: no %q in\n%s\nand the log is\n%s", name, row.want, table, &log)
		}
	}
}

func TestDrawnTable_judgesTheMedianButTheOptimismOfEachRun(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		p99s []float64 // 0 for a run that applied nothing
		want string
	}{
		"one run is far off":     {[]float64{7, 4.1, 3.9}, "| rabbitmq | 1 | 1 | 0 |"},
		"only one run agrees":    {[]float64{4, 6, 7}, "| rabbitmq | 1 | 0 | 0 |"},
		"one run is far slower":  {[]float64{4, 9, 4}, "| rabbitmq | 1 | 1 | 1 |"},
		"one run has no figure":  {[]float64{0, 4, 4}, "| rabbitmq | 1 | 1 | 1 |"},
		"two runs lack a figure": {[]float64{0, 4, 0}, "| rabbitmq | 1 | 0 | 1 |"},
	} {
		var runs []*result.Result
		for _, p99 := range row.p99s {
			r := &result.Result{}
			if p99 > 0 {
				r.Latency.Sojourn = &result.Latency{Count: 1000, P99: p99}
			}
			runs = append(runs, r)
		}
		s := drawnCalibrations(profile.BrokerRabbitMQ)[0]
		s.predicted = map[string]model.Measure{model.P99Path: {Value: 4}, model.ParkedPath: {}}

		table := drawnSummary(1, []drawnStudy{compareAllDrawn(io.Discard, []drawnRuns{{s, runs}})})
		if !strings.Contains(table, row.want) {
			t.Errorf("%s: no %q in\n%s", name, row.want, table)
		}
	}
}

func TestRunsNeeded_followsTheSpreadOfTheSimulatedRuns(t *testing.T) {
	t.Parallel()
	between := func(least, greatest float64) model.Measure {
		return model.Measure{Value: (least + greatest) / 2, Least: &least, Greatest: &greatest}
	}
	for name, row := range map[string]struct {
		path    string
		measure model.Measure
		want    int
	}{
		"one simulated run":          {model.P99Path, model.Measure{Value: 4}, 1},
		"within a quarter":           {model.P99Path, between(3.6, 4.4), 1},
		"beyond a quarter":           {model.P99Path, between(3.4, 4.6), 3},
		"within 0.1 s":               {model.P99Path, between(0.01, 0.09), 1},
		"within five messages":       {model.ParkedPath, between(0, 5), 1},
		"a class":                    {result.ClassPath("a", model.ParkedPath), between(0, 6), 3},
		"a drain that may never end": {model.DrainPath, model.Measure{Value: 4, Least: new(4.0)}, 3},
		"a figure that is not shown": {"messages.delivered", between(100, 900), 1},
	} {
		s := setting{predicted: map[string]model.Measure{row.path: row.measure}}
		if got := s.runsNeeded(); got != row.want {
			t.Errorf("%s: %d runs, want %d", name, got, row.want)
		}
	}
}
