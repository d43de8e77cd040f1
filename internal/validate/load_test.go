package validate

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Each run is offered 1,000 messages in 10 s.
func TestProgress_namesWhoFellBehind(t *testing.T) {
	t.Parallel()
	const producer, workers = ", but the producer fell behind", ", but the workers fell behind"
	for name, tt := range map[string]struct {
		confirmed, returned, done int64
		change                    func(*result.Result, *profile.Profile)
		clause, warning           string
	}{
		"nobody":                   {confirmed: 990, done: 980},
		"a tenth may be unsent":    {confirmed: 900, done: 900},
		"the producer":             {confirmed: 611, done: 605, clause: producer, warning: "the producer fell behind: 100 msg/s were offered, but only 61.1 msg/s were sent"},
		"nothing was sent":         {clause: producer, warning: "the producer fell behind"},
		"the workers":              {confirmed: 998, done: 600, clause: workers, warning: "100 msg/s were offered, but only 60 msg/s were processed"},
		"both":                     {confirmed: 600, done: 300, clause: ", but both the producer and the workers fell behind", warning: "the producer and the consumers fell behind"},
		"mostly the producer":      {confirmed: 920, done: 880, clause: producer, warning: "the producer fell behind"},
		"mostly the workers":       {confirmed: 960, done: 880, clause: workers, warning: "100 msg/s were offered"},
		"returns are no backlog":   {confirmed: 500, returned: 500, done: 500},
		"beside a draining queue":  {confirmed: 600, done: 2000, clause: producer, warning: "the producer fell behind"},
		"workers behind a backlog": {confirmed: 500, returned: 500, done: 200, clause: workers, warning: "100 msg/s were offered, but only 20 msg/s were processed during the load, which left a backlog of 300"},
		"a burst just before the end": {confirmed: 640, done: 530, clause: producer, warning: "the producer fell behind", change: func(r *result.Result, _ *profile.Profile) {
			r.Stages = &result.Stages{Total: new(2.6), BeforePublish: new(1.3), Broker: new(1.2)}
		}},
		"a distant broker": {confirmed: 800, done: 800, change: func(r *result.Result, _ *profile.Profile) {
			r.Latency.Confirm = &result.Latency{Min: 2}
		}},
		"simulated crashes": {confirmed: 700, done: 700, change: func(r *result.Result, p *profile.Profile) {
			p.Publish.KillShare = 0.3
			r.Publish.OrdersWithoutEvent = new(int64(300))
		}},
		"a full queue stops the producer": {confirmed: 600, done: 550, clause: workers, warning: "100 msg/s were offered", change: func(r *result.Result, p *profile.Profile) {
			p.Topology.MaxLength = 50
			r.Signals.Nacks = 90
		}},
		"the broker blocks the producer": {confirmed: 600, done: 600, clause: producer + ", held back by the broker", warning: "the producer fell behind", change: func(r *result.Result, _ *profile.Profile) {
			r.Bottleneck = &result.Bottleneck{Name: result.BottleneckBrokerAlarm}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			res := &result.Result{Messages: result.Messages{Offered: 1000}}
			p := &profile.Profile{}
			if tt.change != nil {
				tt.change(res, p)
			}
			var f Findings
			f.Progress(Progress{Span: 10 * time.Second, Offered: 1000, Done: tt.done, Unconfirmed: 1000 - tt.confirmed, Returned: tt.returned}, res, p)
			f.Decide(res, false)
			if got, want := describe.AccountSentence(res), "every one of 1,000 messages is accounted for"+tt.clause; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			if warning, _ := res.FindingMessage(result.CodeFellBehind); !strings.HasPrefix(warning, tt.warning) || res.FellBehind() != (tt.warning != "") {
				t.Errorf("got the warning %q, want %q", warning, tt.warning)
			}
		})
	}
}

func TestConclude_givesTheScheduleLagBeforeTheGenerators(t *testing.T) {
	t.Parallel()
	for scheduleLag, want := range map[float64]string{
		6.4:   "messages were sent 6.40 s late at p50, and the generator woke up late by 22ms at p50",
		0.023: "the generator woke up late by 22ms at p50",
	} {
		res := &result.Result{}
		res.Latency.ScheduleLag = &result.Latency{P50: scheduleLag}
		res.Process.GeneratorLagP50Seconds = new(0.022)
		f := Findings{BusyMachine: true}
		f.Punctuality("", []time.Duration{22 * time.Millisecond, 60 * time.Millisecond}, nil, 0)
		f.Conclude(res, &profile.Profile{}, false, false)
		if got := describe.Noise(res); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSamples_ofABacklogNeedALargerOne(t *testing.T) {
	t.Parallel()
	var f Findings
	f.Samples("confirm", 40, &profile.Load{Backlog: 40})
	if fix := f.All()[0].Fix; fix != "use a backlog of at least 100 messages" {
		t.Error(fix)
	}
}
