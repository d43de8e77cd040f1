package profile

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestShortNames_expandAndShorten(t *testing.T) {
	t.Parallel()
	for short, full := range map[string]string{
		"p99":                   "latency_seconds.sojourn.p99",
		"confirm.p50":           "latency_seconds.confirm.p50",
		"duplicates":            "messages.duplicate_effects",
		"reset.p999":            "classes.reset.latency_seconds.sojourn.p999",
		"reset.confirm.p99":     "classes.reset.latency_seconds.confirm.p99",
		"p99.age":               "classes.p99.oldest_age_seconds.unsettled.max",
		"classes.confirm.p99":   "classes.confirm.latency_seconds.sojourn.p99",
		"classes.messages.lost": "classes.messages.messages.lost",
		"queues.bulk.age":       "queues.bulk.oldest_age_seconds.unsettled.max",
		"redrive.parked":        "redrive.parked",
	} {
		if got := ExpandPath(short); got != full {
			t.Errorf("%s is %s, want %s", short, got, full)
		}
		if got := ShortPath(full); got != short {
			t.Errorf("%s is printed as %s, want %s", full, got, short)
		}
	}
}

func TestWithShortNames_changesOnlyThresholds(t *testing.T) {
	t.Parallel()
	got := WithShortNames("messages.parked == 0 and --slo 'classes.a.backlog.drain_seconds<1h', not messages.parked or `messages.lost<1`")
	if want := "parked == 0 and --slo 'a.drain<1h', not messages.parked or `messages.lost<1`"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestParse_storesFullPaths(t *testing.T) {
	t.Parallel()
	p := must.Get(parseMail(t, "thresholds=[lost=0, latency.p99 < 1s, classes.reset.age<15min, throughput>=1M/day]"))(t)
	want := []string{
		"messages.lost==0", "latency_seconds.sojourn.p99 < 1s", "classes.reset.oldest_age_seconds.unsettled.max<15min", "rates.applied_per_second>=1M/day",
	}
	if !slices.Equal(p.Thresholds, want) {
		t.Errorf("got %q, want %q", p.Thresholds, want)
	}
}

func TestSet_addressesItemsByName(t *testing.T) {
	t.Parallel()
	p := must.Get(parseMail(t, "load.classes.news_letter.share=3", "load.classes.0.share=2",
		"topology.queues=[{name: urgent, classes: [reset]}, {name: bulk}]", "topology.queues.bulk.workers.count=7",
		"sweep.vary=[{key: load.classes.news_letter.priority, values: [1, 2]}]"))(t)
	if shares := []float64{p.Load.Classes[0].Share, p.Load.Classes[1].Share, p.Load.Classes[2].Share}; !slices.Equal(shares, []float64{2, 1, 3}) {
		t.Errorf("the shares are %v", shares)
	}
	if count, key := *p.Topology.Queues[1].Workers.Count, p.Sweep.Vary[0].Key; count != 7 || key != "load.classes.2.priority" {
		t.Errorf("bulk has %d workers, and the sweep varies %s", count, key)
	}

	got := p.WithItemNames("load.classes.0.share=1 load.classes.1.share=1 load.classes.3.name=x topology.queues.1.count=2")
	if want := "load.classes.reset.share=1 load.classes.1.share=1 load.classes.3.name=x topology.queues.bulk.count=2"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	_, err := parseMail(t, "load.classes.rest.share=1")
	if want := `"rest" is no class; load.classes has reset, 0, news_letter`; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestParse_namesAProfileAfterItsFile(t *testing.T) {
	t.Parallel()
	if got := must.Get(parseMail(t))(t).Name; got != "my-mail-v2" {
		t.Errorf("the name is %q", got)
	}
	for file, want := range map[string]string{"_a_b.yml": "a_b", "почта.yaml": "profile", "": "profile", strings.Repeat("a", 70): strings.Repeat("a", 64)} {
		if got := nameOfFile(file); got != want {
			t.Errorf("%q gives %q, want %q", file, got, want)
		}
	}
}

func TestHints_areRightOrAbsent(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"workers.replicas=3":              `did you mean "workers.count"?`,
		"retry.delays=[1s]":               `did you mean "topology.tiers"?`,
		"retry.max_retries=3":             `did you mean "retry.attempts", which counts the first attempt too?`,
		"workers.timeout=3s":              `did you mean "workers.handler_timeout"?`,
		"load.classes.reset.rate=5":       `did you mean "share"?`,
		"faults=[{duration: 1s}]":         `faults.0.duration: unknown key; did you mean "for"?`,
		"classes.reset.priority=9":        `did you mean "load.classes.reset.priority"?`,
		"retry.tiers=[1s]":                `did you mean "topology.tiers"?`,
		"workers.prefecth=1":              `did you mean "prefetch"?`,
		"topology.replicas_count=3":       "the keys of topology are",
		"drain.batch=3":                   "the keys of drain are", // several sections have one
		"workers.service.p98=1s":          "the keys of workers.service are",
		"load.classes.reset.fail.game=10": "the keys of load.classes.0.fail are",
	} {
		if _, err := parseMail(t, set); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gave %v, want %s", set, err, want)
		}
	}
}

func TestUsualKeys_leadToKeys(t *testing.T) {
	t.Parallel()
	for _, usual := range usualKeys {
		key, _, _ := strings.Cut(usual.key, ",")
		for section := range strings.FieldsSeq(usual.sections) {
			if rowsByPath[key] == nil && rowsByPath[join(section, key)] == nil {
				t.Errorf("%s is no key, also not in %s", key, section)
			}
		}
	}
}
