//go:build linux && servers

package deploy_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
)

// peakPlan is a peak, and a scaler that meets its objective. Rates are per second.
type peakPlan struct {
	base, peak, instanceRate        float64
	peakSeconds, objective          int
	minimum, maximum, target, start int
}

const (
	peakFrom      = 300 // seconds
	scrapeSeconds = 15  // also the autoscaler's period
)

func peakPlans() map[string]peakPlan {
	return map[string]peakPlan{
		"an age near the objective": {base: 10, peak: 30, instanceRate: 4.8, peakSeconds: 1200, objective: 60, minimum: 3, maximum: 7, target: 15, start: 60},
		"a small minimum":           {base: 10, peak: 60, instanceRate: 8, peakSeconds: 1200, objective: 120, minimum: 2, maximum: 9, target: 48, start: 60},
		"a slow start":              {base: 20, peak: 500, instanceRate: 10, peakSeconds: 3600, objective: 900, minimum: 3, maximum: 56, target: 450, start: 300},
		"a backlog all along":       {base: 100, peak: 600, instanceRate: 100, peakSeconds: 3600, objective: 900, minimum: 2, maximum: 5, target: 4500, start: 60},
		"a burst for a fixed fleet": {base: 1, peak: 10_000, instanceRate: 50, peakSeconds: 15, objective: 900, minimum: 4, maximum: 4, target: 2000, start: 60},
	}
}

// replay is what RabbitMQ exports during a peak, and the ages in it.
type replay struct {
	depths, acks []int // at each scrape
	oldest       int   // seconds
	missedAt     int   // when a message first was older than the objective; 0 if none was
}

// replay runs the peak through a queue and Kubernetes' autoscaler, second by second. It shares no
// code with the planner.
func (p peakPlan) replay() (r replay) {
	var arrived []float64 // until the end of each second
	var total, done float64
	var wanted []int
	replicas := []int{p.minimum}
	head := 0 // the second in which the oldest message arrived
	for now := range peakFrom + p.peakSeconds + 2*p.objective {
		rate := p.base
		if now >= peakFrom && now < peakFrom+p.peakSeconds {
			rate = p.peak
		}
		total += rate
		arrived = append(arrived, total)
		if now%scrapeSeconds == 0 {
			current := replicas[len(replicas)-1]
			next := max(p.minimum, min(p.maximum, int(math.Ceil((total-done)/float64(p.target)))))
			if math.Abs((total-done)/float64(p.target*current)-1) <= 0.1 {
				next = current
			}
			wanted = append(wanted, next)
			kept := min(current, slices.Max(wanted[max(0, len(wanted)-20):]))
			replicas = append(replicas, max(kept, min(next, max(2*current, current+4))))
		}
		started := slices.Min(replicas[max(0, now-p.start+scrapeSeconds)/scrapeSeconds:])
		done = min(total, done+p.instanceRate*float64(started))
		for head < now && arrived[head] <= done {
			head++
		}
		r.oldest = max(r.oldest, now-head)
		if r.missedAt == 0 && r.oldest > p.objective {
			r.missedAt = now
		}
		if now%scrapeSeconds == 0 {
			r.depths = append(r.depths, int(total-done))
			r.acks = append(r.acks, int(done))
		}
	}
	return r
}

func (p peakPlan) fleet() *plan.Fleet {
	return &plan.Fleet{
		ObjectiveSeconds: float64(p.objective), PeakPerSecond: p.peak, Queues: plan.Queues{Work: "orders"},
		Scaler: &model.Scaler{
			Min: p.minimum, Max: p.maximum, Target: p.target, TargetSeconds: float64(p.target) / p.instanceRate,
			StartSeconds: float64(p.start), OldestSeconds: float64(p.replay().oldest),
		},
	}
}

// promtoolTest returns a test that expects that number of series to match an alert's labels, up to a second.
func (r replay) promtoolTest(labels string, until, want int) map[string]any {
	values := func(samples []int) string { return strings.Trim(fmt.Sprint(samples), "[]") }
	const inProgress = 2
	withUnacked := make([]int, len(r.depths))
	for i, n := range r.depths {
		withUnacked[i] = n + inProgress
	}
	var input []any
	for name, text := range (series{
		depth: values(withUnacked), ready: values(r.depths), unacked: fmt.Sprintf("%dx%d", inProgress, len(r.depths)),
		acked: values(r.acks), delivered: values(r.acks),
	}) {
		input = append(input, map[string]any{"series": labelled(name, "vhost", "/"), "values": text})
	}
	check := map[string]any{
		"expr":        fmt.Sprintf(`count(count_over_time(ALERTS{alertstate="firing",%s}[1d])) or vector(0)`, labels),
		"eval_time":   fmt.Sprintf("%ds", until),
		"exp_samples": []any{map[string]any{"labels": "{}", "value": want}},
	}
	return map[string]any{"interval": "15s", "input_series": input, "promql_expr_test": []any{check}}
}

func TestAlerts_staySilentThroughThePlannedPeak(t *testing.T) {
	t.Parallel()
	for name, p := range peakPlans() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := p.replay()
			if r.missedAt > 0 {
				t.Fatalf("the plan misses its objective: %d s", r.oldest)
			}
			runPromtool(t, p.fleet(), r.promtoolTest("", scrapeSeconds*(len(r.depths)-1), 0))
		})
	}
}

// withoutScaling keeps the minimum running, or half of a fixed fleet.
func withoutScaling(p *peakPlan) {
	p.minimum = min(p.minimum, p.maximum/2)
	p.maximum = p.minimum
}

// An alert fires before the first message misses an objective of 15 minutes. For a shorter one, it
// may be as late as the time for which the rule must hold.
func TestAlerts_fireWhenTheObjectiveWillBeMissed(t *testing.T) {
	t.Parallel()
	for change, c := range map[string]struct {
		apply       func(*peakPlan)
		alert       string
		lateSeconds int
	}{
		"twice the peak":       {func(p *peakPlan) { p.peak *= 2 }, "QueueBacklogExceedsFleet", 45},
		"half the speed":       {func(p *peakPlan) { p.instanceRate /= 2 }, "QueueBacklogWillMissObjective", 165},
		"no instance is added": {withoutScaling, "QueueBacklogWillMissObjective", 165},
	} {
		for name, planned := range peakPlans() {
			t.Run(name+"/"+change, func(t *testing.T) {
				t.Parallel()
				actual := planned
				c.apply(&actual)
				r := actual.replay()
				if r.missedAt == 0 {
					t.Fatalf("the objective is met: %d s", r.oldest)
				}
				until := r.missedAt
				if planned.objective < 900 {
					until += c.lateSeconds
				}
				runPromtool(t, planned.fleet(), r.promtoolTest(fmt.Sprintf("alertname=%q", c.alert), until, 1))
			})
		}
	}
}
