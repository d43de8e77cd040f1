//go:build all

package e2e

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestStages_acrossInstances(t *testing.T) {
	t.Parallel()
	x := startWithInstances(t, sharedServers(t), 1, 1, slices.Concat(stageArgs("workers.concurrency=1", "workers.prefetch=1", "workers.service.mean=25ms"), busy)...)
	r := readRun(t, x.lead.wait(), x.dir, 0)
	r.checkStagesAddUp(t)
	r.atLeast(t, map[string]float64{
		"stages_seconds.broker": 1e-5, "stages_seconds.ready": 0.1, "stages_seconds.handler": 0.024, "stages_seconds.database": 1e-5,
		"utilization.handlers": 0.1, "utilization.confirm_window": 1e-6,
	})
}

func TestStages_roleWithoutStatistics(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	role, _ := s.role(t)
	name := must.Get(url.Parse(role.postgres))(t).User.Username()
	admin := s.connect(t)
	must.Get(admin.Exec(t.Context(), "create database "+name+" owner "+name))(t)
	defer func() { must.Get(admin.Exec(t.Context(), "drop database "+name+" with (force)"))(t) }()
	must.Get(s.database(t, name).connect(t).Exec(t.Context(), "revoke select on pg_stat_activity from public"))(t)

	r := runProfile(t, call{args: stageArgs("thresholds=[stages_seconds.handler>19ms, utilization.handlers<=1]"), env: role.database(t, name).env()}, 0)
	r.checkStagesAddUp(t)
	if u := r.Utilization; u.DatabaseWaits != nil || !strings.Contains(r.stdout, "wait events are unknown: the role may not read pg_stat_activity") {
		t.Errorf("waits = %v, want null and the reason:\n%s", u.DatabaseWaits, r.stdout)
	}
}
