package model

import (
	"slices"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestKeys_everyKeyIsClassified(t *testing.T) {
	t.Parallel()
	fields := profile.Fields()
	for _, f := range fields {
		section := slices.ContainsFunc(fields, func(other profile.Field) bool { return other.Path != f.Path && isWithin(other.Path, f.Path) })
		if !section && treatmentOf(f.Path) == 0 {
			t.Errorf("%s is neither modelled, irrelevant nor reported as ignored: add it to treatments in keys.go", f.Path)
		}
	}
	var listed []string
	for _, keys := range treatments {
		listed = append(listed, keys...)
	}
	if slices.Sort(listed); len(slices.Compact(slices.Clone(listed))) != len(listed) {
		t.Errorf("a key is listed twice: %v", listed)
	}
}

func TestKeys_ignored(t *testing.T) {
	t.Parallel()
	with := func(sets ...string) *profile.Profile { return must.Get(WithSets(DefaultProfile(), sets))(t) }
	for name, row := range map[string]struct {
		p, measured *profile.Profile
		want        []string
	}{
		"modelled and irrelevant keys": {with("network.database_delay=50ms", "workers.pool_size=2", "name=other"), with(), nil},
		"as measured":                  {with("load.skus=10"), with("load.skus=10"), nil},
		"not as measured":              {with("load.sku_draw.hot_share=0.5"), with(), []string{"load.sku_draw.hot_share=0.5"}},
		"rows in a transaction":        {with("load.skus=10", "workers.service.in_transaction=true"), with(), nil},
		"unmodelled, also as measured": {with("publish.mode=outbox"), with("publish.mode=outbox"), []string{"publish.mode=outbox"}},
		"unmodelled, only as measured": {with(), with("effect.kind=http"), []string{"effect.kind=none"}},
		"subscribers and a memory limit": {
			with("topology.subscribers=3", "topology.memory_limit=300MB"), nil, []string{"topology.memory_limit=300000000", "topology.subscribers=3"},
		},
	} {
		if got := IgnoredKeys(row.p, row.measured); !slices.Equal(got, row.want) {
			t.Errorf("%s: ignored %q, want %q", name, got, row.want)
		}
	}
}
