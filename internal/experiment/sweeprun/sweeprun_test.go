package sweeprun

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/sweep"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/testutil/must"
	"spillway/profiles"
)

// newSweep returns a sweep of steady over two prefetch counts, with settings for all cells.
func newSweep(t *testing.T, dir string, sets ...string) (*sweep.Series, error) {
	t.Helper()
	s := &sweep.Series{Axes: []profile.Axis{{Key: "workers.prefetch", Values: []string{"8", "32"}}}, Repeat: 1, Pairs: 1, Dir: dir}
	s.Cells = must.Get(sweep.Cells(s.Axes, 0, 1))(t)
	source := must.Get(profiles.Resolve("steady"))(t)
	return s, AddCellProfiles(s, source, loader.Overrides{Sets: sets}, func(o loader.Overrides) (*profile.Profile, error) { return loader.Parse(source, o) })
}

func TestAddCellProfiles(t *testing.T) {
	t.Parallel()
	s := must.Get(newSweep(t, t.TempDir()))(t)
	if len(s.Profiles) != 2 || s.Profiles[0].Workers.Prefetch != 8 || s.Profiles[1].Workers.Prefetch != 32 {
		t.Errorf("profiles %+v, want one with each prefetch", s.Profiles)
	}
	_, err := newSweep(t, t.TempDir(), "workers.concurrency=16")
	if exit.Code(err) != result.ExitUsage || !strings.Contains(err.Error(), "the combination workers.prefetch=8 is invalid") {
		t.Errorf("a concurrency above one prefetch: %v", err)
	}
}

func TestRun_rejectsAnotherProfileBeforeAnyRun(t *testing.T) {
	t.Parallel()
	s := must.Get(newSweep(t, t.TempDir()))(t)
	must.Do(t, compare.ClaimDir(CellDir(s.Dir, 1), profile.Marshal(s.Profiles[0])))
	rn := &experiment.Runner{Reuse: &experiment.Reuse{}, DescribeServers: func(context.Context, *profile.Profile) (string, error) { return "RabbitMQ", nil }}
	if _, err := Run(t.Context(), rn, s); !errors.Is(err, compare.ErrOtherProfile) { // this runner cannot make a run
		t.Errorf("got %v, want %v", err, compare.ErrOtherProfile)
	}
}

// cellProfiles loads the cells of a small profile. Each of vary is KEY=VALUE,VALUE.
func cellProfiles(t *testing.T, sets []string, vary ...string) ([]*profile.Profile, error) {
	t.Helper()
	s := &sweep.Series{Repeat: 1, Pairs: 1}
	for _, text := range vary {
		key, values, _ := strings.Cut(text, "=")
		s.Axes = append(s.Axes, profile.Axis{Key: key, Values: strings.Split(values, ",")})
	}
	s.Cells = must.Get(sweep.Cells(s.Axes, 0, 1))(t)
	source := profile.Source{Name: "mine", Data: []byte("name: mine\nload: {rate: 100, duration: 10s}\n")}
	err := AddCellProfiles(s, source, loader.Overrides{Sets: sets}, func(o loader.Overrides) (*profile.Profile, error) { return loader.Parse(source, o) })
	return s.Profiles, err
}

func TestAddCellProfiles_refusesFeatureThatIsOff(t *testing.T) {
	t.Parallel()
	for vary, sets := range map[string][]string{
		"workers.breaker.open_for=1s,2s":         nil,
		"workers.adaptive.target=50ms,80ms":      nil,
		"workers.scale.depth=10,20":              nil,
		"workers.ack_batch=2,4":                  {"workers.ack=auto"},
		"publish.outbox.lanes=1,2":               nil,
		"publish.outbox.poll=10ms,20ms":          {"publish.mode=db-first"},
		"publish.replay.after=1s,2s":             nil,
		"load.rate=10,20":                        {"load.mode=closed"},
		"load.sizes.median=600,900":              nil,
		"load.schemas.v3_type=same,own":          nil,
		"inbox.batch.size=8,16":                  nil,
		"inbox.events.relays=1,2":                nil,
		"inbox.retention.every=1m,2m":            nil,
		"workers.pool_size=2,4":                  {"inbox.strategy=none"},
		"retry.tokens.floor=1,2":                 nil,
		"redrive.stop_share=0.1,0.2":             nil,
		"order.wait=1s,2s":                       nil,
		"order.shards=1,2":                       nil,
		"effect.key_format=quoted,bare":          nil,
		"effect.service.busy=0,0.1":              nil,
		"topology.tiers=[1s],[2s]":               {"topology.strategy=requeue"},
		"topology.shards=1,2":                    {"topology.strategy=sleep"},
		"topology.return_by=reject,nack":         nil,
		"topology.delayed_retry_type=all,failed": nil,
		"kafka.partitions=2,4":                   nil,
		"jetstream.max_ack_pending=100,200":      nil,
	} {
		_, err := cellProfiles(t, sets, vary)
		if !errors.Is(err, sweep.ErrFeatureOff) || exit.Code(err) != result.ExitUsage {
			t.Errorf("%s: %v, want a refusal", vary, err)
			continue
		}
		flags := strings.Split(err.Error(), " --set ")[1:]
		if _, err := cellProfiles(t, append(sets, flags...), vary); err != nil {
			t.Errorf("%s with the advised %q: %v", vary, flags, err)
		}
	}
}

func TestAddCellProfiles_acceptsVariedSwitch(t *testing.T) {
	t.Parallel()
	must.Get(cellProfiles(t, nil, "workers.breaker.enabled=false,true", "workers.breaker.open_for=1s,2s"))(t)
	// Validation rejects a floor without a ratio.
	var floors []float64
	for _, p := range must.Get(cellProfiles(t, nil, "retry.tokens.ratio=0,0.1", "retry.tokens.floor=1,2"))(t) {
		floors = append(floors, p.Retry.Tokens.Floor)
	}
	if want := []float64{10, 10, 1, 2}; !slices.Equal(floors, want) {
		t.Errorf("floors %v, want %v", floors, want)
	}
}

func TestAddCellProfiles_advisesValueForVariedSwitch(t *testing.T) {
	t.Parallel()
	_, err := cellProfiles(t, nil, "inbox.strategy=transaction,statement", "inbox.batch.size=8,16")
	if want := "--vary inbox.strategy=transaction,statement,batch"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
}

func TestAddCellProfiles_fitsThemToTheObjectives(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ threshold, vary, want string }{
		{"p99<1s", "workers.count=1,2", "poisson 1m0s, poisson 1m0s"},
		{"age<2m", "workers.count=1,2", "poisson 2m1s, poisson 2m1s"},
		{"parked=0", "workers.count=1,2", "constant 1m0s, constant 1m0s"},
		{"p99<1s", "load.arrivals=constant,poisson", "constant 1m0s, poisson 1m0s"},
		{"p99<1s", "load.mode=open,closed", "poisson 1m0s, constant 1m0s"},
		{"age<2m", "drain.timeout=5s,9s", "poisson 5s, poisson 9s"},
	} {
		var cells []string
		for _, p := range must.Get(cellProfiles(t, []string{"thresholds=[" + row.threshold + "]"}, row.vary))(t) {
			cells = append(cells, p.Load.Arrivals+" "+p.Drain.Timeout.String())
		}
		if got := strings.Join(cells, ", "); got != row.want {
			t.Errorf("%s with --vary %s: %s, want %s", row.threshold, row.vary, got, row.want)
		}
	}
}
