package profile

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

const minimalProfile = "name: a\nload: {rate: 100, duration: 20s}\n"

// intendedRefusals has the choices that do not work alone, by the words of their refusal. A key stands for all its choices
// but the default.
var intendedRefusals = map[string]string{
	// Only the user knows the value that the choice needs.
	"load.sizes.distribution=list": "load.sizes.list: is required",
	"load.schemas.v3_type":         "load.schemas.v3 is 0",
	"request.method":               "needs request.url",
	"service.observe":              "applies only to a service of your own",
	"service.late_events":          "applies only to a service of your own",
	"workers.service.distribution": "workers.service",
	"effect.kind=command":          "effect.command: is required",
	"inbox.retention.policy":       "set topology.parking_retention",
	"order.policy":                 "load.aggregates.versions is 1",
	// The choice refines a feature that is off. Turning that on would change what is tested, and confound a sweep.
	"effect.key_format":           "has no effect",
	"effect.conflict":             "has no effect",
	"effect.via":                  "has no effect",
	"topology.return_by":          "has no effect",
	"topology.delayed_retry_type": "has no effect",
	"workers.batch.on_failure":    "has no effect",
	// The run would use queues that exist already.
	"topology.declare=none": "set isolation to predeclared",
	// Neither the broker nor an expectation follows.
	"topology.strategy=backoff":  "broker is rabbitmq",
	"kafka.group":                "broker is rabbitmq",
	"kafka.commit":               "broker is rabbitmq",
	"kafka.membership":           "broker is rabbitmq",
	"topology.delivery_limit_to": "set expect.lost",
	// It exists only to be explained.
	"topology.strategy=delayed-exchange": "needs the plugin",
}

func TestChoices_workAlone(t *testing.T) {
	t.Parallel()
	tried := 0
	for _, f := range keyTable {
		if strings.Contains(f.Path, "[]") { // an item of a list has required keys
			continue
		}
		for _, choice := range f.Choices {
			tried++
			set := f.Path + "=" + choice
			problems := problemsOf(t, minimalProfile, Set{Path: f.Path, Value: choice, Origin: "--set"})
			want := cmp.Or(intendedRefusals[set], intendedRefusals[f.Path])
			isRefused := want != "" && choice != f.Default
			if (!isRefused && len(problems) > 0) || (isRefused && (len(problems) != 1 || !strings.Contains(problems.Error(), want))) {
				t.Errorf("%s: refusal intended: %t, only for %q; got %v", set, isRefused, want, problems)
			}
		}
	}
	if tried < 90 {
		t.Errorf("only %d choices were tried", tried)
	}
}

func TestChoices_changeDefaultsWithANote(t *testing.T) {
	t.Parallel()
	classic := Set{Path: "topology.queue_type", Value: QueueClassic, Origin: "--set"}
	want := []string{"topology.queue_type is classic, so topology.dead_letter_strategy is changed from at-least-once to at-most-once, " +
		"and topology.delivery_limit from 8 to -1"}
	for name, p := range map[string]*Profile{
		"in the file":         parseText(t, minimalProfile+"topology: {queue_type: classic}"),
		"by a flag":           parseText(t, minimalProfile, classic),
		"for a saved profile": parseText(t, string(Marshal(parseText(t, minimalProfile))), classic),
	} {
		if p.Topology.DeliveryLimit != -1 || !slices.Equal(p.AdjustmentNotes(), want) {
			t.Errorf("%s: delivery limit %d, notes %q", name, p.Topology.DeliveryLimit, p.AdjustmentNotes())
		}
	}
	for name, problems := range map[string]Problems{
		"a file that contradicts itself": problemsOf(t, minimalProfile+"topology: {queue_type: classic, delivery_limit: 8}"),
		"a limit that the user chose":    problemsOf(t, minimalProfile+"topology: {delivery_limit: 3}", classic),
		"two flags":                      problemsOf(t, minimalProfile, classic, Set{Path: "topology.delivery_limit", Value: "8", Origin: "--set"}),
	} {
		if len(problems) != 1 || problems[0].Path != "topology.delivery_limit" {
			t.Errorf("%s: %v", name, problems)
		}
	}
}

func TestChoices_neverChangeBrokerOrExpectations(t *testing.T) {
	t.Parallel()
	for _, f := range followers {
		for need := range strings.FieldsSeq(f.needs) {
			if strings.HasPrefix(need, "broker=") || strings.HasPrefix(need, "expect.") {
				t.Errorf("%s follows %s", need, f.choice)
			}
		}
	}
}

func TestSurvivedOutage(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                                    "35m35s",
		"retry: {max_age: 10m}":               "10m0s",
		"retry: {attempts: 1}":                "0s",
		"topology: {time_scale: 0.2}":         "7m7s",
		"topology: {strategy: requeue}":       "0s",
		"topology: {strategy: sleep}":         "30m35s", // the delivery limit allows 9 attempts
		"topology: {strategy: delayed-retry}": "3m0s",   // 5 s, 10 s and so on
		"topology: {strategy: delayed-retry, return_by: nack}": "45s",
	} {
		if got := parseText(t, minimalProfile+text).SurvivedOutage().String(); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}
