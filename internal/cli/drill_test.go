package cli

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/open"
	"spillway/internal/drill"
	"spillway/internal/experiment"
	"spillway/internal/must"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/profiles"
)

func TestADrillOfAClusterIsSkippedWhereThereAreOnlyContainers(t *testing.T) {
	path := t.TempDir()
	t.Setenv("PATH", path)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	must.Do(t, os.WriteFile(filepath.Join(path, "docker"), []byte("#!/bin/sh\n"), 0o755)) // an engine that answers
	code, out, said := runVerb(t, "", "drill", "leader-loss", "partition", "--source", "compose", "-o", t.TempDir())
	if code != result.ExitInvalid || strings.Count(out, "skipped") != 2 || !strings.Contains(out, "containers are of a single node") {
		t.Errorf("exit %d, want %d and both skipped\n%s\n%s", code, result.ExitInvalid, out, said)
	}
}

func TestADrillThatItsBrokerCannotHaveIsSkippedWithTheReason(t *testing.T) {
	t.Parallel()
	code, out, said := runVerb(t, "", "drill", "consumer-timeout", "--broker", "jetstream", "-o", t.TempDir())
	if code != result.ExitInvalid || !strings.Contains(out, "skipped") || !strings.Contains(out, "topology.consumer_timeout") {
		t.Errorf("exit %d, want %d and the reason\n%s\n%s", code, result.ExitInvalid, out, said)
	}
	for _, flags := range []string{"consumer-timeout --broker pigeon", "--random 1 --broker pigeon", "--random 1 --set broker=pigeon"} {
		if code, _, said := runVerb(t, "", append([]string{"drill"}, strings.Fields(flags)...)...); code != result.ExitUsage || !strings.Contains(said, "jetstream") {
			t.Errorf("drill %s: exit %d, want %d and the brokers that there are in\n%s", flags, code, result.ExitUsage, said)
		}
	}
}

func TestWhatIsOverIsToldWhateverBecomesOfTheNextDrill(t *testing.T) {
	t.Setenv("PATH", t.TempDir()) // no engine either
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }}
	f := &drillFlags{servers: serverFlags{source: string(stack.SourceCompose)}}
	panel := a.newPanel(true)
	t.Cleanup(panel.close)
	at := closed(t)
	servers := experiment.Servers{Broker: open.Address{URIs: []string{"amqp://" + at + "/"}}, Postgres: "postgres://" + at + "/d"}
	run := &drillRun{app: a, export: &exporter{}, flags: f, panel: panel, folder: t.TempDir(), grounds: &drillServers{app: a, flags: f.servers, panel: panel, nodes: 1, servers: servers}}
	must.Do(t, run.all(t.Context(), []one{drillNamed(t, "poison"), drillNamed(t, "leader-loss"), drillNamed(t, "partition")}))
	if len(run.outcomes) != 2 || run.outcomes[0].Name != "poison" || run.outcomes[0].Attempts != 1 {
		t.Fatalf("outcomes %+v", run.outcomes)
	}
	o := run.outcomes[1]
	if o.Status != drill.Inconclusive || o.ExitCode != result.ExitEnvironment || o.Attempts != 0 || !strings.Contains(strings.Join(o.Reasons, "\n"), "1 drill after it") {
		t.Errorf("the one without servers: %+v", o)
	}
	if code := exitCode(exitOf(t.Context(), run.outcomes)); code != result.ExitEnvironment {
		t.Errorf("exit %d, want %d", code, result.ExitEnvironment)
	}
	var covered strings.Builder
	if err := run.coverage.Table(&covered); err != nil || strings.ContainsAny(covered.String(), "123456789") {
		t.Errorf("%v: what proved nothing is covered\n%s", err, covered.String())
	}
}

func drillNamed(t *testing.T, name string) one {
	t.Helper()
	source := must.Get(profiles.Drill(name))(t)
	p := must.Get(profile.Parse(source, nil))(t)
	return one{name: name, profile: p}
}

func TestARandomDrillIsReplayedWithItsSettings(t *testing.T) {
	t.Parallel()
	const want = `spillway drill --random 1 --seed 12 --broker jetstream --set load.rate=100 --set 'labels={a: '\''b'\''}'`
	if got := replayOf("random-12", &drillFlags{broker: "jetstream", sets: []string{"load.rate=100", "labels={a: 'b'}"}}); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestTwoAccountsOfARandomDrillAreADefect(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	source := drill.Random(5, profile.BrokerRabbitMQ)
	p := must.Get(profile.Parse(source, nil))(t)
	effective := must.Get(json.Marshal(p))(t)
	run := &drillRun{flags: &drillFlags{out: folder}, folder: folder}
	for _, c := range []struct {
		name string
		note func(*result.Result)
		code int
	}{
		{"the same account", func(r *result.Result) { noteAccount(r, "2 offered", "") }, result.ExitPass},
		{"another account", func(r *result.Result) { noteAccount(r, "2 offered", "lost: 2 and not 0") }, result.ExitInternal},
		{"none", func(r *result.Result) { noteNoAccount(r, errors.New("the broker is away")) }, result.ExitInvalid},
	} {
		res := &result.Result{Verdict: result.Pass, Profile: effective, Run: result.Run{ID: "r", Version: version, Revision: revision()}}
		c.note(res)
		o := drill.Of("random-5", res, nil, 1)
		if o.ExitCode != c.code || len(o.Notes)+len(o.Reasons) != 1 {
			t.Errorf("%s: %+v, want exit %d", c.name, o, c.code)
		}
		broken := drill.Outcome{Status: drill.Fail, ExitCode: result.ExitBroken}
		if code := exitCode(exitOf(t.Context(), []drill.Outcome{broken, o})); (code == result.ExitInternal) != (c.code == result.ExitInternal) {
			t.Errorf("%s: exit %d, beside a broken guarantee", c.name, code)
		}
		dir := filepath.Join(folder, "random-5")
		must.Do(t, errors.Join(os.MkdirAll(dir, 0o755), result.Write(dir, res)))
		if _, finished := run.finished(one{name: "random-5", profile: p}); finished != (c.code == result.ExitPass) {
			t.Errorf("%s: finished is %v", c.name, finished)
		}
	}
}

func TestADrillThatIsKeptLeavesItsParkingLotFull(t *testing.T) {
	t.Parallel()
	whole := drillNamed(t, "db-outage-long").profile
	kept, left := keepForInspection(whole)
	if kept.Redrive.Rate != 0 || whole.Redrive.Rate == 0 || len(left) != 2 || len(kept.Thresholds)+len(left) != len(whole.Thresholds) {
		t.Errorf("redriven at %v/s, held to %q, and not to %q", kept.Redrive.Rate, kept.Thresholds, left)
	}
	if other := drillNamed(t, "poison").profile; len(other.Thresholds) > 0 {
		if same, left := keepForInspection(other); same != other || left != nil {
			t.Errorf("a drill without a redrive is not held to %q", left)
		}
	}
}

func TestTheNewestKeptRunWithSomethingInParkingIsTheOneToRedrive(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := newestKept(dir); exitCode(err) != result.ExitUsage || !strings.Contains(err.Error(), "name the parking queue") {
		t.Errorf("without any: %v", err)
	}
	began := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for i, r := range []struct {
		folder string
		kept   bool
		parked int64
	}{{"old", true, 5}, {"drill-1/db-outage-long", true, 5}, {"removed", false, 5}, {"empty", true, 0}} {
		folder := filepath.Join(dir, r.folder)
		if err := errors.Join(os.MkdirAll(folder, 0o755), result.Write(folder, &result.Result{
			Schema: result.Schema, Run: result.Run{StartedAt: began.Add(time.Duration(i) * time.Hour), Kept: r.kept}, Messages: result.Messages{Parked: r.parked},
		})); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := newestKept(dir); err != nil || got != filepath.Join(dir, "drill-1", "db-outage-long") {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestTheAuditorReachesTheBrokerAsTheRunDoes(t *testing.T) {
	t.Parallel()
	left := experiment.Left{Vhost: "a/b"}
	rabbits, err := auditedRun(experiment.Servers{Broker: open.Address{
		URIs: []string{"amqp://u:p@127.0.0.1:1/x"}, Management: []string{"http://127.0.0.1:2"}, Password: "other",
	}}, left)
	if err != nil || rabbits.AMQP != "amqp://u:other@127.0.0.1:1/a%2Fb" || rabbits.Management != "http://u:other@127.0.0.1:2" || rabbits.NATS != "" || rabbits.TLS != nil {
		t.Errorf("%v, %+v", err, rabbits)
	}
	for uri, secure := range map[string]bool{"nats://127.0.0.1:1": false, "tls://127.0.0.1:1": true, "kafka://u:p@127.0.0.1:1": false, "kafka+tls://127.0.0.1:1": true, "sqs+http://127.0.0.1:1?region=r": false,
		"sqs+https://id:secret@127.0.0.1:1": true} {
		name := open.Named([]string{uri})
		other, err := auditedRun(experiment.Servers{Broker: open.Address{
			Broker: name, URIs: []string{uri}, Credentials: "user.creds", AllowHosts: []string{"h"}, TLS: admin.TLS{ServerName: "n"},
		}}, left)
		at := map[string]string{profile.BrokerJetStream: other.NATS, profile.BrokerKafka: other.Kafka, profile.BrokerSQS: other.SQS}
		if err != nil || at[name] != uri || other.NATS+other.Kafka+other.SQS+other.AMQP != uri || (other.TLS != nil) != secure {
			t.Errorf("%v, %+v", err, other)
		}
		if other.Credentials != "user.creds" || !slices.Equal(other.AllowHosts, []string{"h"}) {
			t.Errorf("%s: logs in with %q, and may be led to %q", uri, other.Credentials, other.AllowHosts)
		}
	}
}
