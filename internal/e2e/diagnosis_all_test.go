//go:build linux && all

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

func TestDiagnoses(t *testing.T) {
	t.Parallel()
	const replay = "publish.replay={share: 1, after: 200ms}"
	for name, row := range map[string]diagnosisCase{
		"auto-ack": {
			defects: "auto-ack, swallows=10", sets: []string{awaitLoss}, exit: 4, want: []string{"error auto-ack 2 messages were lost from orders under auto-ack"},
		},
		"requeue loop": {
			defects: "requeues=118", sets: []string{"drain.timeout=3s"}, exit: 3,
			want: []string{`error requeue-loop 2 messages were requeued [\d,]+ times to orders and never acked`},
		},
		"full prefetch": {
			defects: "forgets=2", sets: []string{awaitStall}, exit: 3,
			want: []string{"error prefetch-stalled 2 messages were held from orders .* with 116 more waiting: the prefetch of 2 is full"},
		},
		"no reconnect": {
			defects: "acks-twice=2", sets: []string{awaitStall}, exit: 3,
			want: []string{`error no-reconnect \d+ messages? \w+ left in orders without a consumer .*PRECONDITION_FAILED`, "warning channel-closed .* unknown delivery tag"},
		},
		"crash loop": {
			defects: "crashes=2", sets: []string{"drain.timeout=4s"}, exit: 3,
			want: []string{`error crash-loop \d messages? \w+ delivered up to \d times from orders and never settled(, along with \d prefetched)?, with 11\d more waiting: the service crashes`},
		},
		"not idempotent, from outside": {
			defects: "doubles", sets: []string{replay, "service.observe=outside"}, exit: 4,
			want: []string{`error not-idempotent \d+ messages were applied more than once after a duplicate publish`},
		},
		"risks and an allowed loss are warnings": {
			defects: "unlimited-prefetch, requeues-a-while=118, retries-unconfirmed=2",
			sets:    []string{"load.bad=[{kind: bad-json, share: 0.03}]", "expect.lost=120", awaitLoss},
			want: []string{
				`warning rejected-without-dead-letter \d+ deliberately invalid messages were rejected and lost`,
				"warning requeue-loop 2 messages were requeued 24 times to orders without a backoff",
				"warning ack-before-confirm 2 messages were acked before",
				"warning unlimited-prefetch .* from orders without a prefetch limit",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row.check(t)
		})
	}
}

// TestDiagnoses_unackedDuplicates has a service that acks each message once, and forgets to ack its
// duplicate.
func TestDiagnoses_unackedDuplicates(t *testing.T) {
	t.Parallel()
	r := runDefective(t, "unlimited-prefetch, forgets-duplicates", 3, "publish.replay={share: 0.2, after: 100ms}", "drain.timeout=5s")
	if got := r.finding(t, result.CodeExpectation); !strings.Contains(got, "applied messages were never acked") {
		t.Errorf("got %q", got)
	}
}

func TestDiagnoses_noneForHealthyService(t *testing.T) {
	t.Parallel()
	args := slices.Concat(inventoryExample(t), []string{"-r", "50", "-z", "4s"}, set(
		"load.bad=[{kind: bad-json, share: 0.05}]", "publish.replay={share: 0.2, after: 500ms}",
		"faults=[{kind: network.reset, target: database, from: 500ms, for: 1s}, {kind: service.kill, from: 2s, for: 1s}]",
	))
	r := runProfile(t, call{args: args, env: sharedServers(t).env()}, 0)
	if found := resulttest.Diagnoses(r.Result); len(found) > 0 {
		t.Errorf("diagnoses of a sound service: %v", found)
	}
	s := r.Service
	if s.Observed != result.ObservedWire || len(s.Consumers) != 1 || s.Consumers[0].Prefetch != 16 || s.Consumers[0].Deliveries < 200 || len(s.Publishes) == 0 {
		t.Errorf("service %+v, want one consumer with prefetch 16, and retries", s)
	}
}

// The service repeats its effect for each duplicate, which a query of the unique ids cannot show.
func TestVerdict_namesWhatWasNotChecked(t *testing.T) {
	t.Parallel()
	profile := filepath.Join(suite.repository, defectiveService, "spillway.yaml")
	args := append([]string{"run", profile, "--strict"}, set("service.command=["+must.Get(defectiveBinary())(t)+", doubles]",
		"service.done.effects=", "publish.replay={share: 0.5, after: 100ms}")...)
	r := runProfile(t, call{args: args, env: sharedServers(t).env()}, result.ExitInvalid)
	const want = "PASS  defective: every one of 120 messages is accounted for; effects and duplicates not checked"
	if got := firstVerdictLine(r); got != want || r.Known("messages.duplicate_effects") || !strings.Contains(r.stderr, "--strict: effects and duplicates") {
		t.Errorf("got  %s\nwant %s\n%s", got, want, r.output())
	}
}

// The service exits at its first statement, which names a table that does not exist.
func TestVerdict_quotesDatabaseWhenNothingTakesEffect(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	args := slices.Concat([]string{"run", filepath.Join(suite.repository, defectiveService, "spillway.yaml")}, set("drain.timeout=1s",
		"service.command=["+must.Get(defectiveBinary())(t)+", auto-ack]", "setup.sql=[schema.sql, "+renameEffects(t)+"]", "service.done.effects="))
	r := runProfile(t, call{args: args, env: env}, result.ExitInvalid)
	stackServers(t, env).discard(t, r.Run.ID)
	if got := strings.Join(describe.ErrorsToShow(r.Result), "\n"); !regexp.MustCompile(`PostgreSQL logged .*: relation "effects" does not exist`).MatchString(got) ||
		!strings.Contains(r.finding(t, result.CodeSetupSuspect), "it committed nothing") || r.Known("messages.lost") {
		t.Errorf("got %s, and %d lost", got, r.Messages.Lost)
	}
}

// renameEffects returns a script that renames the table of the service's effects.
func renameEffects(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "rename.sql")
	must.Do(t, os.WriteFile(file, []byte("alter table effects rename to others"), 0o600))
	return file
}
