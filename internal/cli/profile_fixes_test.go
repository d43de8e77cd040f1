package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
	"spillway/profiles"
)

// profilesOf returns the profiles that a command line of run or sweep would run, and its notices.
func profilesOf(t *testing.T, environment map[string]string, line string) (ps []*profile.Profile, notices string, err error) {
	t.Helper()
	var stderr strings.Builder
	a := &app{stdout: t.Output(), stderr: &stderr, files: traffic.Files{}, getenv: func(name string) string { return environment[name] }}
	cmd, args, err := a.newRoot().Find(strings.Fields(strings.ReplaceAll(line, "'", "")))
	must.Do(t, err)
	must.Do(t, cmd.ParseFlags(args))
	must.Do(t, applyEnvironment(cmd, a.getenv))
	arg := cmd.Flags().Arg(0)
	sets := must.Get(cmd.Flags().GetStringArray("set"))(t)
	slos := must.Get(cmd.Flags().GetStringArray("slo"))(t)
	if cmd.Name() == "sweep" {
		f := &sweepFlags{sets: sets, slos: slos, vary: must.Get(cmd.Flags().GetStringArray("vary"))(t), pairs: defaultFinalPairs()}
		f.out = t.TempDir()
		s, err := prepareSweep(a, cmd, arg, f)
		if err != nil {
			return nil, stderr.String(), err
		}
		return s.Profiles, stderr.String(), nil
	}
	o := overridesOf(cmd, sets).WithFlags(thresholdSets(slos)...)
	p, err := a.profileLoader().ToRun(must.Get(loader.Resolve(arg, nil))(t), o)
	if err == nil {
		a.warnIgnoredShortcuts(o, p)
	}
	return []*profile.Profile{p}, stderr.String(), err
}

func TestShortcuts_workers(t *testing.T) {
	t.Parallel()
	type knobs struct {
		prefetch, concurrency, ackBatch int
		breaker                         bool
	}
	const lowered = "workers.prefetch is 20, so workers.concurrency is lowered from 64 to 20, and workers.ack_batch from 64 to 20\n"
	const noStorm = "outage adapted: thresholds=[retry_storm.debt_max>0, retry_storm.recovery_seconds>0, oldest_age_seconds.unsettled.max>=15s]: " +
		"a circuit breaker may prevent the retry storm that the profile expects\n"
	for _, c := range []struct {
		line        string
		environment map[string]string
		want        []knobs
		notices     string
	}{
		{"run steady -q 20", nil, []knobs{{20, 20, 20, false}}, lowered},
		{"run steady --set workers.prefetch=20", nil, []knobs{{20, 20, 20, false}}, lowered},
		{"run steady", map[string]string{"SPILLWAY_PREFETCH": "20"}, []knobs{{20, 20, 20, false}}, lowered},
		{"run steady -q 20 --concurrency 4 --breaker", nil, []knobs{{20, 4, 20, true}}, "workers.prefetch is 20, so workers.ack_batch is lowered from 64 to 20\n"},
		{"run outage -q 10", nil, []knobs{{10, 8, 10, false}}, "workers.prefetch is 10, so workers.ack_batch is lowered from 16 to 10\n"},
		{"run outage-breaker", nil, []knobs{{50, 8, 16, true}}, ""},
		{"run outage-breaker --breaker=false", nil, []knobs{{50, 8, 16, false}}, ""},
		{"run outage", map[string]string{"SPILLWAY_BREAKER": "1", "SPILLWAY_CONCURRENCY": "3"}, []knobs{{50, 3, 16, true}}, noStorm},
		{"run outage --set workers.breaker.enabled=false", map[string]string{"SPILLWAY_BREAKER": "true"}, []knobs{{50, 8, 16, false}}, ""},
		{"sweep steady --vary workers.prefetch=20,100", nil, []knobs{{20, 20, 20, false}, {100, 64, 64, false}}, lowered},
		{"sweep outage --set workers.concurrency=64 --vary workers.prefetch=64,128", nil, []knobs{{64, 64, 16, false}, {128, 64, 16, false}}, ""},
		{"sweep outage --set workers.prefetch=16 --vary workers.concurrency=1,2", nil, []knobs{{16, 1, 16, false}, {16, 2, 16, false}}, ""},
	} {
		ps, notices, err := profilesOf(t, c.environment, c.line)
		if err != nil {
			t.Errorf("%s: %v", c.line, err)
			continue
		}
		var got []knobs
		for _, p := range ps {
			got = append(got, knobs{p.Workers.Prefetch, p.Workers.Concurrency, p.Workers.AckBatch, p.Workers.Breaker.Enabled})
		}
		if !slices.Equal(got, c.want) || notices != c.notices {
			t.Errorf("%s: got %v and %q, want %v and %q", c.line, got, notices, c.want, c.notices)
		}
	}
}

func TestShortcuts_anyPrefetchWithEveryProfile(t *testing.T) {
	t.Parallel()
	for _, name := range profiles.List() {
		if name == "poll-rounds" { // its rounds replace the prefetch
			if _, _, err := profilesOf(t, nil, "run "+name+" -q 1"); err == nil || !strings.Contains(err.Error(), "conflicts with workers.poll") {
				t.Errorf("%s with a prefetch: %v", name, err)
			}
			continue
		}

		for _, line := range []string{"run " + name + " -q 1", "run " + name + " -q 65535", "sweep " + name + " --vary workers.prefetch=1,65535"} {
			if _, _, err := profilesOf(t, nil, line); err != nil {
				t.Errorf("%s: %v", line, err)
			}
		}
		const want = "1 problem in the profile:\n--prefetch 0: workers.prefetch: 0 is out of range; want 1 to 65535 messages\nThis would work: --prefetch 1"
		if _, _, err := profilesOf(t, nil, "run "+name+" -q 0"); err == nil || err.Error() != want {
			t.Errorf("%s with a prefetch of 0: %v", name, err)
		}
	}
}

func TestShortcuts_userService(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "service.yaml")
	must.Do(t, os.WriteFile(file, []byte("name: a\nload: {rate: 1, duration: 1s}\nmessage: {routing_key: q, body: body.json}\nservice: {command: [cat], queue: q}\n"), 0o644))
	must.Do(t, os.WriteFile(filepath.Join(filepath.Dir(file), "body.json"), []byte("{}"), 0o644))
	for _, flags := range []string{"--breaker", "--concurrency 4", "--concurrency 100", "--prefetch 1", "--concurrency 8", "--breaker=false"} {
		_, said, err := profilesOf(t, nil, "run "+file+" "+flags)
		if err != nil {
			said = strings.TrimPrefix(err.Error(), "1 problem in the profile:\n") + "\n"
		}
		if strings.Count(said, "\n") != 1 || !strings.Contains(said, flags) || !strings.Contains(said, "applies only to spillway's own workers") {
			t.Errorf("%s: want one sentence, got\n%s", flags, said)
		}
	}
}

func TestRefusal_printsFlagsThatWork(t *testing.T) {
	t.Parallel()
	const replace = ", and no other --vary"
	for _, c := range []struct {
		command, vary string
		want          []string
	}{
		{"run outage --concurrency 100", "", []string{"--prefetch 100", "--concurrency 50"}},
		{"run outage -q 1 --concurrency 8 --set workers.ack_batch=16", "", []string{"--prefetch 16", "--set workers.ack_batch=1 --concurrency 1"}},
		{"run outage -z 10s", "", []string{"--set faults.0.from=2s --set faults.0.for=4s --set 'thresholds=[]'", "--duration 39s"}},
		{"run outage -z 10s --set faults.0.for=4s", "", []string{"--set faults.0.from=4s", "--duration 20s"}},
		{"run outage --set faults.0.for=52s", "", []string{"--duration 1m40s"}},
		{"run outage --concurrency 100 --set load.skus=many", "", nil},
		{"sweep outage", "--vary workers.concurrency=4,100,200", []string{"--set workers.prefetch=200", "--vary workers.concurrency=4,50" + replace}},
		{"sweep outage --set workers.concurrency=2", "--vary workers.prefetch=1,2", []string{"--set workers.concurrency=1"}},
		{"sweep outage", "--vary workers.prefetch=1,10 --vary workers.concurrency=1,8",
			[]string{"--vary workers.prefetch=8,10 --vary workers.concurrency=1,8" + replace, "--set workers.concurrency=1 --vary workers.prefetch=1,10" + replace}},
	} {
		_, _, err := profilesOf(t, nil, c.command+" "+c.vary)
		refused, ok := errors.AsType[*loader.RefusedError](err)
		if !ok || !slices.Equal(refused.Flags, c.want) || (len(c.want) > 0 && !strings.Contains(err.Error(), c.want[0])) {
			t.Errorf("%s %s: %v\nwant the flags %q", c.command, c.vary, err, c.want)
			continue
		}
		for _, flags := range refused.Flags {
			flags, replaces := strings.CutSuffix(flags, replace)
			if !replaces {
				flags = c.vary + " " + flags
			}
			if _, _, err := profilesOf(t, nil, c.command+" "+flags); err != nil {
				t.Errorf("%s %s: %v", c.command, flags, err)
			}
		}
	}
}

func TestRefusal_suggestsTheKey(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"breaker.enabled=true":                     "workers.breaker.enabled",
		"breaker=true":                             "workers.breaker.enabled",
		"brokr=kafka":                              "broker",
		"faults[0].for=4s":                         "faults.0.for",
		"topology.tiers[1]=4s":                     "topology.tiers.1",
		"thresholds=[oldest_age<5s]":               "age",
		"thresholds=[oldest_age_seconds<15m]":      "age",
		"thresholds=[confirm_latency<5ms]":         "confirm.p99",
		"thresholds=[latency_seconds.service<5ms]": "latency_seconds.service.p99",
	} {
		if _, _, err := profilesOf(t, nil, "run outage --set "+set); err == nil || !strings.HasSuffix(err.Error(), `did you mean "`+want+`"?`) {
			t.Errorf("%s: %v; want the suggestion %s", set, err, want)
		}
	}
}

func TestSLO_addsAThreshold(t *testing.T) {
	t.Parallel()
	environment := map[string]string{"SPILLWAY_SLO": "age<1s", "SPILLWAY_SWEEP_SLO": "parked=0"}
	for line, want := range map[string]string{
		"run steady --set thresholds=[lost=0]":                                   "messages.lost==0",
		"run steady --slo p99<1s --set thresholds=[lost=0]":                      "messages.lost==0 latency_seconds.sojourn.p99<1s",
		"sweep steady --vary workers.count=1,2 --set thresholds=[lost=0]":        "messages.lost==0 messages.parked==0",
		"sweep steady --vary workers.count=1,2 --set thresholds=[] --slo lost=0": "messages.lost==0",

		"run outage --breaker --slo lost=0": "retry_storm.debt_max>0 retry_storm.recovery_seconds>0 oldest_age_seconds.unsettled.max>=15s messages.lost==0",
	} {
		ps, _, err := profilesOf(t, environment, line)
		must.Do(t, err)
		if got := strings.Join(ps[0].Thresholds, " "); got != want {
			t.Errorf("%s has %s, want %s", line, got, want)
		}
	}
}
