package profiles

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestTheListIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	if got, want := List(), []string{
		"bulkhead", "delayed-retry", "dual-write", "fan-out", "full-database", "gate", "message-ttl", "metastable", "metastable-cured", "outage", "outage-breaker", "overload", "poison",
		"poll-rounds", "priority", "quota", "requeue-loop", "sleep-in-handler", "slow-dependency", "slow-worker", "steady", "tune-batch", "tune-inbox", "tune-prefetch", "tune-retry-tiers",
	}; !slices.Equal(got, want) {
		t.Errorf("profiles %v, want %v", got, want)
	}
}

// parsed looks up a profile with of, and parses it.
func parsed(t *testing.T, of func(name string) (profile.Source, error), name string) *profile.Profile {
	t.Helper()
	source := must.Get(of(name))(t)
	return must.Get(profile.Parse(source, nil, result.CheckThresholds))(t)
}

func TestEveryProfileIsSoundAndDescribed(t *testing.T) {
	t.Parallel()
	for _, name := range List() {
		p := parsed(t, Get, name)
		if p.Name != name {
			t.Errorf("%s.yaml is named %s", name, p.Name)
		}
		if len(p.Description) < 150 || !strings.HasSuffix(p.Description, ".") {
			t.Errorf("%s has no paragraph that says what it shows: %q", name, p.Description)
		}
	}
}

// An editor flags whatever the schema rejects, even if spillway accepts it.
func TestEditorsAcceptEveryProfile(t *testing.T) {
	t.Parallel()
	text := must.Get(jsonschema.UnmarshalJSON(bytes.NewReader(profile.Schema())))(t)
	c := jsonschema.NewCompiler()
	must.Do(t, c.AddResource("profile.json", text))
	schema := must.Get(c.Compile("profile.json"))(t)
	check := func(name string, data []byte) {
		t.Helper()
		asJSON := must.Get(yaml.YAMLToJSON(data))(t)
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(asJSON))
		if err == nil {
			err = schema.Validate(value)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, name := range List() {
		source, _ := Get(name)
		check(name, source.Data)
	}
	for _, name := range Drills() {
		source, _ := Drill(name)
		check(name, source.Data)
	}
	check("units", []byte("name: units\ndescription: 7\nload: {rate: 5, duration: 1m 30s, size: 2 kB}\n"))
}

func TestEveryCellOfATuningProfileIsSound(t *testing.T) {
	t.Parallel()
	for _, name := range List() {
		p := parsed(t, Get, name)
		if tunes := strings.HasPrefix(name, "tune-") || name == "fan-out"; tunes != (len(p.Sweep.Vary) > 0) {
			t.Errorf("%s has %d axes", name, len(p.Sweep.Vary))
		}
		cells := must.Get(sweep.Cells(p.Sweep.Vary, 0, 1))(t)
		source, _ := Get(name)
		for _, cell := range cells {
			if _, err := profile.Parse(source, cell.Sets(p.Sweep.Vary)); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestEveryDrillIsSoundSaysWhenItPassesAndWorksUnderLoad(t *testing.T) {
	t.Parallel()
	if len(Drills()) < 17 {
		t.Errorf("drills %v", Drills())
	}
	for _, name := range Drills() {
		p := parsed(t, Drill, name)
		if p.Name != name || len(p.Description) < 150 {
			t.Errorf("%s.yaml is named %s and described by %q", name, p.Name, p.Description)
		}
		if len(p.Thresholds) == 0 || (len(p.Faults) == 0 && p.Publish.KillShare == 0 && len(p.Load.Bad) == 0 && p.Load.Schemas.V3 == 0 && p.Workers.Fail.Dies == 0) {
			t.Errorf("%s has no fault, or no condition under which it passes", name)
		}
		if !p.Expect.BusyMachine {
			t.Errorf("%s is about its account, and would be invalid where the machine is busy", name)
		}
		if p.Workers.Prefetch < 50 || p.Workers.AckBatch < 2 {
			t.Errorf("%s: prefetch %d and ack batch %d are one message at a time", name, p.Workers.Prefetch, p.Workers.AckBatch)
		}
	}
}

func TestANameStandsForTheDrillsThatBeginWithIt(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]string{
		"reorder":            {"reorder-ignore-stale", "reorder-none", "reorder-sharded", "reorder-wait-for-gap"},
		"contract-migration": {"contract-migration-beside", "contract-migration-mixed"},
		"poison":             {"poison"},
		"reord":              {"reord"},
	} {
		if got := DrillsOf(name); !slices.Equal(got, want) {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}

// TestProfilesToCompareDifferInWhatIsCompared compares two profiles, ignoring their texts, their
// expectations and the setting under comparison.
func TestProfilesToCompareDifferInWhatIsCompared(t *testing.T) {
	t.Parallel()
	for names, without := range map[[2]string]func(*profile.Profile){
		{"outage", "outage-breaker"}:      func(p *profile.Profile) { p.Workers.Breaker = profile.Breaker{} },
		{"requeue-loop", "delayed-retry"}: func(p *profile.Profile) { p.Topology.Strategy = "" },
		{"metastable", "metastable-cured"}: func(p *profile.Profile) {
			p.Retry.Tokens, p.Redrive, p.Drain = profile.Tokens{}, profile.Redrive{}, profile.Drain{}
		},
	} {
		var texts [2]string
		for i, name := range names {
			p := parsed(t, Get, name)
			p.Name, p.Description, p.Thresholds, p.Expect = "", "", nil, profile.Expect{}
			without(p)
			texts[i] = string(profile.Marshal(p))
		}
		if texts[0] != texts[1] {
			t.Errorf("%s\n%s\n%s\n%s", names[0], texts[0], names[1], texts[1])
		}
	}
}

func TestResolveTakesAFileBeforeAName(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "steady")
	must.Do(t, os.WriteFile(path, []byte("name: mine\n"), 0o600))
	got, err := Resolve(path)
	if err != nil || got.Name != path || string(got.Data) != "name: mine\n" {
		t.Errorf("got %+v and %v, want the file", got, err)
	}
	for _, arg := range []string{"steady", "profiles/steady", "profiles/steady.yaml"} {
		got, err := Resolve(arg)
		if err != nil || got.Name != "profiles/steady.yaml" || !strings.Contains(string(got.Data), "name: steady") {
			t.Errorf("%s is %q with %v, want the profile steady", arg, got.Name, err)
		}
	}
}

func TestResolveSaysWhatThereIs(t *testing.T) {
	t.Parallel()
	for arg, want := range map[string]string{
		"stedy":        `did you mean "steady"?`,
		"none.yaml":    strings.Join(List(), ", "),
		"":             "full-database, gate",
		"../steady":    "is neither a file",
		"/no/such.yml": "is neither a file",
	} {
		if _, err := Resolve(arg); !errors.Is(err, ErrNotFound) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gave %v, want ErrNotFound with %q", arg, err, want)
		}
	}
	if _, err := Resolve(t.TempDir()); !errors.Is(err, ErrNotFound) {
		t.Errorf("a folder gave %v", err)
	}
}

func TestALongFileIsNotReadWhole(t *testing.T) {
	t.Parallel()
	source, err := Read("long", strings.NewReader(strings.Repeat("#", 2*maxBytes)))
	if err != nil || len(source.Data) != maxBytes {
		t.Fatalf("read %d bytes with %v, want %d", len(source.Data), err, maxBytes)
	}
	if _, err := profile.Parse(source, nil); err == nil || !strings.Contains(err.Error(), "is longer than") {
		t.Errorf("got %v, want it refused for its length", err)
	}
}
