package monitor

import (
	"testing"
	"time"

	"spillway/internal/observe/classes"
	"spillway/internal/observe/livefeed"
	"spillway/internal/result"
)

// interimPage keeps the last interim result.
type interimPage struct {
	livefeed.Page

	last *result.Result
}

func (p *interimPage) SetInterim(r *result.Result) { p.last = r }

// interimOutcomeOf judges a threshold in a run with the class reset and the queues bulk and unpolled.
func interimOutcomeOf(threshold string, observed result.Observed) result.ThresholdOutcome {
	page := &interimPage{}
	m := validMonitor()
	m.cfg.Page = page
	m.cfg.Profile.Thresholds = []string{threshold}
	m.cfg.Observed = func() result.Observed { return observed }

	reset := &classSeries{Class: &classes.Class{Name: "reset"}}
	reset.Sojourn.Record(3 * time.Second)
	reset.ages.add(4 * time.Second)
	bulk := &queueSeries{name: "bulk", ready: new(0.0), depth: result.QueueDepth{Max: 40}}

	w := &seriesWriter{Monitor: m, classes: []*classSeries{reset}, queues: []*queueSeries{bulk, {name: "unpolled"}}}
	w.sendInterim()
	return page.last.Thresholds[0]
}

func TestInterim_judgesOnlyWhatItHasMeasured(t *testing.T) {
	t.Parallel()
	for threshold, want := range map[string]string{
		"reset.p99<1s":                                "missed",
		"reset.p99<4s":                                "met",
		"reset.age<4s":                                "missed",
		"queues.bulk.depth.max<40":                    "missed",
		"latency_seconds.confirm.p99<2ms":             "met",
		"p99<1s":                                      "undecided", // without samples
		"queues.unpolled.depth.max<40":                "undecided",
		"lost=0":                                      "undecided",
		"queues.bulk.depth.mean<1":                    "undecided",
		"oldest_age_seconds.unsettled.p99<1s":         "undecided",
		"classes.reset.latency_seconds.sojourn.p1<1s": "undecided",
	} {
		if got := interimOutcomeOf(threshold, result.SeeAll).Status(); got != want {
			t.Errorf("%s is %s, want %s", threshold, got, want)
		}
	}

	if got := interimOutcomeOf("age<1s", result.SeeAll&^result.SeeMessages); !got.Undecided {
		t.Errorf("an age that is not observed is %s", got.Status())
	}
}

func TestInterim_parkedMessagesLeaveALimitOnLatencyOpen(t *testing.T) {
	t.Parallel()
	r := &result.Result{}
	r.OldestAge.Unsettled = &result.Age{Max: 2}
	r.Latency.Confirm = &result.Latency{Count: 1000, Max: 2}
	for threshold, want := range map[string]string{"age<3s": "undecided", "age<1s": "missed", "latency_seconds.confirm.max<3s": "met"} {
		if got := interimOutcome(threshold, r, 1).Status(); got != want {
			t.Errorf("%s is %s, want %s", threshold, got, want)
		}
	}
}
