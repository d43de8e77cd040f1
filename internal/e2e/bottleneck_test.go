//go:build all

package e2e

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

// injectedCall runs a profile with extra settings. The injected delays are long enough to dominate on
// a busy machine.
func injectedCall(yaml string, settings ...string) call {
	return call{args: append([]string{"run", "-", "--quiet"}, set(settings...)...), stdin: "name: injected\n" + yaml}
}

func TestBottleneck_identifiesPlantedCause(t *testing.T) {
	t.Parallel()
	for name, yaml := range map[string]string{
		result.BottleneckPrefetch: `load: {rate: 50, duration: 4s}
workers: {count: 1, prefetch: 4}
faults: [{kind: network.delay, target: broker, delay: 300ms, from: 0s, for: 4s}]`,
		result.BottleneckRowLock: `load: {rate: 40, duration: 4s, sku_draw: {hot_share: 1}}
faults: [{kind: network.delay, target: database, delay: 100ms, from: 0s, for: 4s}]`,
		result.BottleneckRateLimit: `load: {rate: 50, duration: 3s}
workers: {rate_limit: 25}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runOverloaded(t, injectedCall(yaml), result.ExitPass, ofWholeRun)
			if r.Bottleneck.Name != name || len(r.Bottleneck.Set) == 0 || !strings.Contains(r.stdout, "  "+name+". ") {
				t.Errorf("want %s with a setting, got %+v\n%s", name, r.Bottleneck, r.output())
			}
		})
	}
}

func TestBottleneck_adviceRemovesIt(t *testing.T) {
	t.Parallel()
	const yaml = "load: {rate: 40, duration: 4s}\nworkers: {concurrency: 4, service: {mean: 800ms}}"
	before := runOverloaded(t, injectedCall(yaml), result.ExitPass, ofWholeRun)
	behind, _ := before.FindingMessage(result.CodeFellBehind)
	if before.Bottleneck.Name != result.BottleneckConcurrency || !strings.Contains(behind, "in a prefetch buffer") {
		t.Fatalf("want concurrency and a warning that says where messages waited:\n%s", before.output())
	}
	if a := before.Advice; a == nil || (a.Change == nil) == (a.NotSimulated == "") { // a busy machine may leave the simulation untrusted
		t.Errorf("want a simulated change, or the reason for none, got %+v", a)
	}

	after := runProfile(t, injectedCall(yaml, before.Bottleneck.Set...), result.ExitPass)
	if was, is := before.Latency.Sojourn.P95, after.Latency.Sojourn.P95; is > was/2 {
		t.Errorf("with %v the sojourn p95 went from %.2f s to %.2f s, want half at most", before.Bottleneck.Set, was, is)
	}
}

func TestBottleneck_ignoresSlowHandlers(t *testing.T) {
	t.Parallel()
	const yaml = "load: {rate: 40, duration: 4s}\nworkers: {concurrency: 100, prefetch: 100, pool_size: 10, service: {mean: 3s}}"
	r := runProfile(t, injectedCall(yaml), result.ExitPass)
	if _, behind := r.FindingMessage(result.CodeFellBehind); behind || r.Bottleneck.Identified() {
		t.Errorf("want no bottleneck and no backlog:\n%s", r.output())
	}
}

// The load is twice what the lock admits.
func TestBottleneck_namesAServicesLock(t *testing.T) {
	t.Parallel()
	const inbox = "CREATE INDEX ON processed_messages (processed_at);"
	locking := change{"schema.sql", inbox, inbox + `
CREATE FUNCTION serialize() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_advisory_xact_lock(1), pg_sleep(0.05); RETURN NEW; END $$;
CREATE TRIGGER serialize BEFORE INSERT ON processed_messages FOR EACH ROW EXECUTE FUNCTION serialize();`}
	args := inventoryExample(t, locking)
	args = slices.Concat(args[:2], args[slices.Index(args, "--set"):], set("load.rate=40", "faults=[]"))
	r := runUntil(t, call{args: args, env: sharedServers(t).env()}, func(p *process) {
		p.awaitValidSample()
		p.awaitMetric("spillway_handled_total", `result="applied"`, 100)
	})
	b := r.Bottleneck
	if !slices.Contains(append(b.Candidates, b.Name), result.BottleneckLock) || len(b.Set) > 0 || !strings.Contains(b.Evidence, "an advisory lock") || !strings.Contains(b.Evidence, "Its prefetch is 16") {
		t.Errorf("want the lock, the prefetch and no setting, got %+v\n%s", b, r.output())
	}
}
