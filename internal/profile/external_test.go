package profile

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

const stoppedDatabase = `
name: outage
load: {rate: 10, duration: 10s}
faults: [{kind: postgres.stop, from: 1s, for: 2s}, {kind: broker.freeze, from: 4s, for: 1s}]
`

func TestForExternalDatabase_replacesOnlyTheStop(t *testing.T) {
	t.Parallel()
	p := must.Get(Parse(Source{Data: []byte(stoppedDatabase)}, nil))(t)
	adapted := must.Get(p.ForExternalDatabase())(t)
	want := must.Get(Parse(Source{Data: []byte(strings.Replace(stoppedDatabase, "postgres.stop", "network.reset, target: database", 1))}, nil))(t)
	if !Equivalent(Marshal(adapted), Marshal(want)) || !slices.Equal(adapted.Adapted, []string{ResetNote}) {
		t.Errorf("faults %+v, adapted %q", adapted.Faults, adapted.Adapted)
	}
	if p.Faults[0].Kind != FaultPostgresStop || len(p.Adapted) > 0 {
		t.Error("the profile was changed, which further runs share")
	}
	if again := must.Get(adapted.ForExternalDatabase())(t); again != adapted {
		t.Error("a profile without postgres.stop was adapted")
	}
}

func TestForExternalDatabase_refusesWhatTheReplacementBreaks(t *testing.T) {
	t.Parallel()
	for want, set := range map[string]Set{
		"not supported with worker processes": {Path: "workers.processes", Value: "1"},
		"overlaps with item 0":                {Path: "faults.1", Value: "{kind: network.reset, target: database, from: 2s, for: 2s}"},
	} {
		p := must.Get(Parse(Source{Data: []byte(stoppedDatabase)}, []Set{set}))(t)
		if _, err := p.ForExternalDatabase(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", set.Path, err, want)
		}
	}
}

// A search sets the fields of its profiles, and need not keep every rule of a file.
func TestForExternalDatabase_ignoresOtherProblems(t *testing.T) {
	t.Parallel()
	p := must.Get(Parse(Source{Data: []byte(stoppedDatabase)}, nil))(t)
	p.Faults[1].For = p.Load.Duration
	must.Get(p.ForExternalDatabase())(t)
}
