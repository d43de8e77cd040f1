package validate_test

import (
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
)

func TestPriorities_namesWhatTheBrokerIgnores(t *testing.T) {
	t.Parallel()
	const classes = "name: a\nload: {rate: 5, duration: 1s, classes: [{name: a, priority: 9}, {name: b, priority: 5}, {name: c, priority: 4}, {name: d}]}\n"
	for _, c := range []struct {
		version, rest string
		limits        *broker.Limits
		want          string
	}{
		{"4.3.6", "", nil, ""},
		{"5.0.0", "", &broker.Limits{}, ""},
		{"4.1.2", "topology: {queue_type: classic}", nil, ""},
		{"4.1.2", "", nil, "has two levels, up to 4 and above, so these classes share a priority: a and b, c and d"},
		{"3.13.7", "", nil, "has no priorities, so these classes share a priority: a and b and c and d"},
		{"4.3.6", "", &broker.Limits{ClassicMaxPriority: new(5)}, "has x-max-priority 5, so these classes share a priority: a and b;"},
		{"4.3.6", "", &broker.Limits{ClassicMaxPriority: new(0)}, "has no x-max-priority"},
		{"4.3.6", "topology: {strategy: requeue}", nil, "retries ignore priorities"},
	} {
		p := must.Get(profile.Parse(profile.Source{Data: []byte(classes + c.rest)}, nil))(t)
		res := &result.Result{Environment: result.Environment{Broker: result.Broker{Version: c.version}}}
		var f validate.Findings
		f.Priorities(res, p, c.limits)
		res.Findings = f.All()
		if got, found := res.FindingMessage(result.CodePriorityIgnored); found != (c.want != "") || !strings.Contains(got, c.want) {
			t.Errorf("%s %s: %q, want %q", c.version, c.rest, got, c.want)
		}
	}
}

func TestLateRetries(t *testing.T) {
	t.Parallel()
	const classes = "name: a\nload: {rate: 5, duration: 1s, classes: [{name: a, priority: 9}, {name: b, priority: 5}, {name: c, priority: 4}]}\n"
	p := must.Get(profile.Parse(profile.Source{Data: []byte(classes)}, nil))(t)
	for _, row := range []struct {
		version, retried     string
		hasQuorumTier, warns bool
	}{
		{"4.2.5", "b c", true, true},
		{"4.0.0", "a c", true, true},
		{"4.2.5", "a b", true, false},
		{"4.2.5", "c", true, false},
		{"4.2.5", "b c", false, false},
		{"4.3.0", "b c", true, false},
		{"3.13.7", "b c", true, false},
	} {
		res := &result.Result{Environment: result.Environment{Broker: result.Broker{Version: row.version}}, Classes: map[string]*result.Class{}}
		for name := range strings.FieldsSeq(row.retried) {
			res.Classes[name] = &result.Class{}
			res.Classes[name].Messages.RetriesScheduled = new(int64(1))
		}
		var f validate.Findings
		f.LateRetries(res, p, row.hasQuorumTier)
		if got := f.All(); (len(got) == 1) != row.warns {
			t.Errorf("%+v: %+v", row, got)
		}
	}
}
