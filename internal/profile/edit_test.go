package profile

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func setsOfText(t *testing.T, texts ...string) (sets []Set) {
	t.Helper()
	for _, text := range texts {
		sets = append(sets, must.Get(ParseSet(text))(t))
	}
	return sets
}

func TestEdit_changesOnlyItsValues(t *testing.T) {
	t.Parallel()
	const load = "load: {rate: 5, duration: 9s}\n"
	for _, c := range []struct{ name, before, sets, after string }{
		{"a value keeps its comment", "workers:\n  count:   2  # pods\n", "workers.count=3", "workers:\n  count:   3  # pods\n"},
		{"a key joins its block", "workers:\n    count: 2 # é\n\n# next\nretry: {}", "workers.breaker.enabled=true;retry.attempts=4",
			"workers:\n    count: 2 # é\n    breaker:\n      enabled: true\n\n# next\nretry: {attempts: 4}"},
		{"a key joins its braces", "labels: {a: \"é, }\", 'b': x, }\n", "labels.b=null;labels.c=y: z", "labels: {a: \"é, }\", 'b': \"null\", c: \"y: z\", }\n"},
		{"a section is added", "# end\n", "topology.tiers.1=1m", "topology:\n  tiers: [5s, 1m, 5m]\n# end\n"},
		{"an empty section is filled", "workers: # none\nseed: 1\n", "workers.count=3", "workers: {count: 3} # none\nseed: 1\n"},
		{"a list keeps its comments", "topology:\n  tiers: # waits\n  - 5s # first\n  - 9s # last\n  jitter: false\n", "topology.tiers=[1s,2s]",
			"topology:\n  tiers: [1s, 2s] # last\n    # waits\n    # first\n  jitter: false\n"},
		{"an item is appended", "thresholds:\n- lost=0\n", "thresholds.1=p99<1s", "thresholds:\n- lost=0\n- p99<1s\n"},
		{"an item goes by its name", "topology:\n  queues:\n    - name: a\n      count: 1\n", "topology.queues.a.workers.count=3",
			"topology:\n  queues:\n    - name: a\n      count: 1\n      workers:\n        count: 3\n"},
		{"a stated key is lowered", "workers: {prefetch: 64, concurrency: 8}\n", "workers.prefetch=4", "workers: {prefetch: 4, concurrency: 4}\n"},
		{"a retired key stays", "workers: {fail: {crashes: 0.1}}\n", "workers.fail.dies=5%", "workers: {fail: {crashes: 5%}}\n"},
		{"a block of text is no YAML", "description: |\n  'tis # not: [a\n\n  comment\n", "seed=1", "description: |\n  'tis # not: [a\n\n  comment\nseed: 1\n"},
	} {
		got, err := Edit(Source{Name: "p.yaml", Data: []byte("---\n" + load + c.before)}, setsOfText(t, strings.Split(c.sets, ";")...))
		if want := "---\n" + load + c.after; err != nil || string(got) != want {
			t.Errorf("%s: got %v and\n%s\nwant\n%s", c.name, err, got, want)
		}
	}
}

var commentText = regexp.MustCompile(`(?m)(?:^| )(#.*)$`)

// Edit compares its result with that of Parse, so it only remains to check that it refuses nothing and loses no comment.
func TestEdit_takesDrawnSettingsInEveryProfile(t *testing.T) {
	t.Parallel()
	settings := []string{
		"workers.prefetch=4", "workers.count=3", "workers.breaker.enabled=true", "topology.tiers=[1s, 9s]", "topology.tiers.0=100ms", "retry.attempts=20",
		"load.rate=1k", "load.classes.0.priority=9", "topology.queues.0.workers.count=2", "faults=[]", "faults.0.for=1s", "thresholds.0=lost=0",
		"description=a: 'b' #c", "labels.a.b=", "service.env.A={{amqp}}", "expect={busy_machine: true}", "service.count=2",
	}
	random := rand.New(rand.NewPCG(1, 2))
	edits := 0
	for _, file := range slices.Concat(must.Get(filepath.Glob("../../profiles/*.yaml"))(t), must.Get(filepath.Glob("../../examples/*/*.yaml"))(t)) {
		source := Source{Name: file, Data: must.Get(os.ReadFile(file))(t)}
		for range 6 {
			sets := setsOfText(t, settings[random.IntN(len(settings))], settings[random.IntN(len(settings))])
			text, err := Edit(source, sets)
			if errors.Is(err, ErrLayout) {
				t.Errorf("%s refuses %v", file, sets)
			}
			if err != nil {
				continue
			}
			edits++
			for _, comment := range commentText.FindAllStringSubmatch(string(source.Data), -1) {
				if !strings.Contains(string(text), comment[1]) {
					t.Errorf("%s loses %q to %v", file, comment[1], sets)
				}
			}
		}
	}
	if edits < 50 {
		t.Errorf("only %d edits were valid", edits)
	}
}

func FuzzEdit(f *testing.F) {
	f.Add("load: {rate: 5, duration: 9s}\nworkers:\n  count: 2 # c\nthresholds:\n- 'lost=0'\n", "workers.prefetch", "4")
	f.Add(`{"load": {"rate":5,"duration":9}, "labels": {"a": "\"b"}}`, "labels.a", "c")
	f.Add("description: >-\n  a\nload:\n  rate: 5\n  duration: 9\n  classes:\n  - name: a\n  -\n    name: b\n", "load.classes.b.share", "2")
	f.Fuzz(func(t *testing.T, text, key, value string) {
		source := Source{Data: []byte(text)}
		sets := []Set{{Path: key, Value: value}}
		if edited, err := Edit(source, sets); err == nil && !Equivalent(edited, MarshalWithSecrets(must.Get(Parse(source, sets))(t))) {
			t.Errorf("%s=%s gives\n%s", key, value, edited)
		}
	})
}
