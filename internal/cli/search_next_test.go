package cli

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/sweep"
	"spillway/internal/experiment"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestCommandLine_quotesAndMasks(t *testing.T) {
	t.Parallel()
	a := &app{getenv: func(name string) string { return map[string]string{"SPILLWAY_FAULT": "broker.kill"}[name] }}
	cmd := newSearch(a)
	must.Do(t, cmd.ParseFlags([]string{
		"--slo", "messages.parked<1", "--set", "description=it's $HOME", "--set", "workers.count=2", "--rates", "20,30.5", "--busy-machine",
		"--uri", "amqp://app:correct-horse@broker.test/", "--set", "service.env={DB_PASSWORD: battery-staple, API_TOKEN: hunter}", "-o", "out", "--json", "--label", "a=b",
	}))
	must.Do(t, applyEnvironment(cmd, a.getenv))
	p := &profile.Profile{}
	p.Service.Env = map[string]string{"DB_PASSWORD": "battery-staple"}
	got := captureCommandLine("my profile.yaml", cmd.Flags(), p).withSets("workers.count=4").formatAs("search")
	for _, want := range []string{
		"spillway search 'my profile.yaml' ", " --slo 'parked<1'", ` --set 'description=it'\''s $HOME'`, " --rates 20 --rates 30.5",
		" --busy-machine ", " --uri amqp://app:xxxxx@broker.test/", " --set workers.count=4",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%s\nlacks %q", got, want)
		}
	}
	for _, unwanted := range []string{"correct-horse", "battery-staple", "hunter", "workers.count=2", "--out", "--json", "--label", "--fault"} {
		if strings.Contains(got, unwanted) {
			t.Errorf("%s\nhas %q", got, unwanted)
		}
	}
}

func TestSuggestAfterSearch(t *testing.T) {
	t.Parallel()
	prefetch := &result.Bottleneck{Name: result.BottleneckPrefetch, Set: []string{"workers.prefetch=20"}}
	slos := must.Get(parseSLOs([]string{"latency_seconds.acceptance.p99<1s", "p99<1s"}))(t) // a plan predicts only the second
	for name, tt := range map[string]struct {
		probes   []search.Probe
		complete bool
		want     string
	}{
		"a bottleneck": {[]search.Probe{{Value: 50, Holds: true}, {Value: 52, Bottleneck: prefetch}}, true,
			"spillway search mine.yaml --set workers.prefetch=20 --set load.rate=52\nspillway plan --from out --rate 100 --slo 'p99<1s'\n"},
		"runs too short": {[]search.Probe{{Value: 20, FellBehind: true}}, true, "spillway search mine.yaml --set load.duration=40s\n"},
		"nothing holds":  {[]search.Probe{{Value: 40, Dir: "40/01"}, {Value: 20, Dir: "20/01"}}, true, "spillway report out/20/01\n"},
		"interrupted":    {[]search.Probe{{Value: 50, Holds: true}}, false, "spillway search mine.yaml --out out\n"},
	} {
		p := &profile.Profile{Broker: profile.BrokerRabbitMQ, Load: profile.Load{Rate: 50, Duration: 10 * time.Second}}
		one := search.ForRate(p, search.Fixed{Duration: true})
		one.LimitRate(80) // it does not limit a plan
		one.Probes = tt.probes
		var got strings.Builder
		for _, n := range suggestAfterSearch(&search.Series{Searches: []*search.Search{one}, SLOs: slos, Dir: "out"}, commandLine{profile: "mine.yaml"}, &searchFlags{goal: forRate}, tt.complete) {
			got.WriteString(n.Command + "\n")
		}
		if got.String() != tt.want {
			t.Errorf("%s:\n%swant\n%s", name, &got, tt.want)
		}
	}
}

func TestSuggestAfterSweep(t *testing.T) {
	t.Parallel()
	second := 1
	for name, tt := range map[string]struct {
		final sweep.Final
		want  string
	}{
		"a tie":         {sweep.Final{Pairs: 6, Tie: &sweep.Tie{Winner: 1}}, "spillway search mine.yaml --set load.rate=90 --set 'topology.tiers=[1s, 5s]'"},
		"too few pairs": {sweep.Final{Pairs: 2}, "spillway sweep mine.yaml --set load.rate=90 --set load.duration=4s --out out --pairs 8"},
	} {
		s := &sweep.Series{Dir: "out", Pairs: 2, Profiles: []*profile.Profile{{}, {}}}
		report := &sweep.Report{
			Axes:   []profile.Axis{{Key: "topology.tiers", Values: []string{"[1s]", "[1s, 5s]"}}},
			Rows:   []sweep.Row{{Cell: sweep.Cell{0}, Runs: 1}, {Cell: sweep.Cell{1}, Runs: 1}},
			Choice: &sweep.Choice{RunnerUp: &second, Final: &tt.final},
		}
		typed := commandLine{profile: "mine.yaml"}.withFlag("pairs", "2").withSets("load.rate=90", "load.duration=4s")
		if got := suggestAfterSweep(s, report, typed, experiment.Ceiling{})[0].Command; got != tt.want {
			t.Errorf("%s: %s\nwant %s", name, got, tt.want)
		}

		want := strings.Replace(tt.want, "search mine.yaml --set load.rate=90", "run mine.yaml --set load.rate=90 --set load.duration=4s", 1)
		if got := suggestAfterSweep(s, report, typed, experiment.Ceiling{RemoteHost: "far.test"})[0].Command; got != want {
			t.Errorf("%s, on a remote host: %s\nwant %s", name, got, want)
		}
	}
}

func TestSuggestAfterSweep_plansTheTimersOfShortenedRuns(t *testing.T) {
	t.Parallel()
	base := &profile.Profile{Topology: profile.Topology{TimeScale: 0.02}, Faults: []profile.Fault{
		{Kind: profile.FaultWorkersSlow, Workers: 1, For: time.Minute}, {Kind: profile.FaultWorkersFail, For: 6 * time.Second},
	}}
	axis := profile.Axis{Key: "workers.breaker.open_for"}
	report := &sweep.Report{Axes: []profile.Axis{axis}, Choice: &sweep.Choice{}, UnscaledTimers: []string{axis.Key}}
	typed := commandLine{profile: "mine.yaml"}.withFlag("vary", axis.Key+"=1s,5s").withSets("load.rate=90")

	const want = "spillway plan mine.yaml --set load.rate=90 --outage 5m0s --outage-of dependency"
	if got := suggestAfterSweep(&sweep.Series{Base: base}, report, typed, experiment.Ceiling{})[0].Command; got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}
