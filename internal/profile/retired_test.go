package profile

import (
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestRetiredKey_isReadWhereverItsKeyIs(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		text string
		sets []Set
	}{
		"in a file":                     {text: short + "retry: {budget: {ratio: 0.5}}\nworkers: {fail: {crashes: 0.25}}"},
		"from the command line":         {text: short, sets: []Set{{Path: "retry.budget.ratio", Value: "0.5"}, {Path: "workers.fail.crashes", Value: "0.25"}}},
		"over today's name in a file":   {text: short + "retry: {tokens: {ratio: 3}}", sets: []Set{{Path: "retry.budget.ratio", Value: "0.5"}, {Path: "workers.fail", Value: "{crashes: 0.25}"}}},
		"in a file, under today's name": {text: short + "retry: {budget: {ratio: 3}}\nworkers: {fail: {crashes: 0.25}}", sets: []Set{{Path: "retry.tokens.ratio", Value: "0.5"}}},
	} {
		p, err := Parse(Source{Name: name, Data: []byte(row.text)}, row.sets)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if p.Retry.Tokens.Ratio != 0.5 || p.Workers.Fail.Dies != 0.25 {
			t.Errorf("%s: a ratio of %v and a share of %v, want 0.5 and 0.25", name, p.Retry.Tokens.Ratio, p.Workers.Fail.Dies)
		}
	}
}

func TestRetiredKey_isOneKeyWithTodays(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"workers:\n  fail: {dies: 0.1, crashes: 0.2}":                                                     "workers.fail.dies: duplicate key; the first is at line 4",
		"sweep: {vary: [{key: order.waiters, values: [1, 2]}, {key: order.max_missing, values: [1, 2]}]}": "duplicates item 0",
	} {
		_, err := Parse(Source{Name: "file", Data: []byte(short + text)}, nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s:\n%v\nwant %q", text, err, want)
		}
	}
}

func TestRetiredKey_leadsToAKey(t *testing.T) {
	t.Parallel()
	for old, want := range map[string]string{
		"inbox.batch.parallel": "inbox.batch.lanes", "order.max_missing": "order.waiters", "publish.outbox.claims": "publish.outbox.lanes",
		"retry.budget.ratio": "retry.tokens.ratio", "workers.fail.crashes": "workers.fail.dies", "faults.0.fail.crashes": "faults.0.fail.dies",
		"load.classes.1.fail.crashes": "load.classes.1.fail.dies", "workers.service.median": "workers.service.p50",
		"load.classes.0.service.median": "load.classes.0.service.p50", "load.sizes.median": "load.sizes.median",
	} {
		if got := must.Get(ParseSet(old + "=1"))(t).Path; got != want || tableRow(got) == nil {
			t.Errorf("%s becomes %s, want the key %s", old, got, want)
		}
	}
}

func TestRetiredMeasure_leadsToTodays(t *testing.T) {
	t.Parallel()
	p := parseText(t, short+"thresholds: [latency_seconds.acceptance_uncorrected.p99<1s]")
	if want := "latency_seconds.confirm.p99<1s"; p.Thresholds[0] != want {
		t.Errorf("got %s, want %s", p.Thresholds[0], want)
	}
}

func TestRetiredFaultOrder_listsFaultsByTheirEnds(t *testing.T) {
	t.Parallel()
	const faults = `"faults": [{"kind": "postgres.stop", "from": "5s", "for": "1s"}, {"kind": "broker.freeze", "from": "1s", "for": "2s"}]`
	for order, wantFirst := range map[string]string{"profile": FaultPostgresStop, "end": FaultBrokerFreeze} {
		document := `{"name": "x", "load": {"rate": 100, "duration": "10s"}, ` + faults
		stated := []byte(document + `, "fault_order": "` + order + `"}`)
		for how, p := range map[string]*Profile{
			"in a file":   must.Get(Parse(Source{Data: stated}, nil))(t),
			"in a result": Recorded(stated),
			"by --set":    must.Get(Parse(Source{Data: []byte(document + "}")}, []Set{{Path: "fault_order", Value: order}}))(t),
		} {
			if got := p.Faults[0].Kind; got != wantFirst || strings.Contains(string(Marshal(p)), "fault_order") {
				t.Errorf("%s, %s: the first fault is %s, want %s", order, how, got, wantFirst)
			}
		}
	}
}
