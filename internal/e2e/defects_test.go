package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// defect is a name that a test gives to $DEFECT, and the change of the code that stands behind it. Where defect.Is(name) is false the
// changed code does what the code in the repository does.
type defect struct{ name, file, from, to string }

// The guarantees of the path under test, each broken in the way that a real defect would break it. One build has them all.
var defects = []defect{
	{ // lets every delivery of a message through to its effect
		"no-claim", "workers/inbox/transaction.go", "if !claimed {", `if !defect.Is("no-claim") && !claimed {`,
	},
	{ // a worker that acks first and is killed before it has published the copy, for one message in five
		"ack-before-retry",
		"workers/settle.go", "	at, ok := s.deliver(ctx, &m)\n	if !ok {\n		return release\n	}\n	s.cfg.Observer.Retried(",
		"	if defect.Is(\"ack-before-retry\") && d.Headers.Seq%5 == 0 {\n		return ack\n	}\n" +
			"	at, ok := s.deliver(ctx, &m)\n	if !ok {\n		return release\n	}\n	s.cfg.Observer.Retried(",
	},
	{ // claims the id and commits without the effect, for one message in five
		"no-effect", "workers/inbox/transaction.go", "	last.Queue(sqlLogEffect,",
		"	if defect.Is(\"no-effect\") && c.Seq%5 == 0 {\n		last.Queue(sqlCommit).Exec(committed)\n" +
			"		return result, conn.SendBatch(ctx, &last).Close()\n	}\n	last.Queue(sqlLogEffect,",
	},
	{ // believes the confirm that RabbitMQ sends for a message without a route
		"returned-is-confirmed", "internal/broker/rabbit/settle.go", "outcome, reason = broker.Returned, why\n",
		"outcome, reason = broker.Returned, why\n		if defect.Is(\"returned-is-confirmed\") {\n			outcome = broker.Confirmed\n		}\n",
	},
	{ // applies an event whose order has come further
		"overtaken-applied", "workers/inbox/order.go", "	case version <= reached:\n", "	case !defect.Is(\"overtaken-applied\") && version <= reached:\n",
	},
	{ // applies an event without those before it
		"early-applied", "workers/inbox/order.go",
		"	case o == Gapless && version > reached+1:\n", "	case !defect.Is(\"early-applied\") && o == Gapless && version > reached+1:\n",
	},
	{ // returns a failed message to its shard, in place of trying it again without letting go of it
		"shard-left", "workers/settle.go", "	if s.cfg.InPlace {\n", "	if !defect.Is(\"shard-left\") && s.cfg.InPlace {\n",
	},
	{ // leaves the parking lot out of the audit
		"parking-not-read", "internal/experiment/audit.go", "		if queue == a.run.plan.EventsQueue {\n",
		"		if defect.Is(\"parking-not-read\") && queue == a.run.plan.Parking || queue == a.run.plan.EventsQueue {\n",
	},
	{ // leaves the effects out of the audit
		"effects-not-read", "internal/experiment/audit.go", "			truth.Effects(e.Seq, int64(e.Applied), int64(e.Refused))\n",
		"			if !defect.Is(\"effects-not-read\") {\n				truth.Effects(e.Seq, int64(e.Applied), int64(e.Refused))\n			}\n",
	},
	{ // takes rows of the inventory's outbox for confirmed without publishing them, one in three
		"marked-unpublished", "loadgen/outbox/lane.go", "	if err := s.publish(uint64(token), &w.message); err != nil {",
		"	if defect.Is(\"marked-unpublished\") && !r.cfg.Source.orders && w.id[15]%3 == 0 {\n" +
			"		r.settled([]broker.Settlement{{Token: uint64(token), Outcome: broker.Confirmed, At: time.Now()}})\n		return\n	}\n" +
			"	if err := s.publish(uint64(token), &w.message); err != nil {",
	},
	{ // refuses without writing the event, for one message in three
		"refused-untold", "workers/inbox/statement.go", "conn.QueryRow(ctx, sqlApply, ",
		"conn.QueryRow(ctx, defect.Text(\"refused-untold\", sqlApply, \"where not exists (select from reserve)\", " +
			"\"where not exists (select from reserve) and $2::bigint % 3 > 0\"), ",
	},
	{ // leaves the queue of the events out of the audit
		"events-not-read", "internal/experiment/audit.go", "	for _, m := range lying[r.plan.EventsQueue] {\n",
		"	for _, m := range lying[r.plan.EventsQueue] {\n		if defect.Is(\"events-not-read\") {\n			break\n		}\n",
	},
}

// defectPackage exists in the build with the defects alone.
const defectPackage = `package defect

import (
	"os"
	"strings"
)

var chosen = os.Getenv("DEFECT")

func Is(name string) bool { return chosen == name }

func Text(name, text, from, to string) string {
	if strings.Count(text, from) != 1 {
		panic(name + ": adapt the defect to the text")
	}
	if !Is(name) {
		return text
	}
	return strings.Replace(text, from, to, 1)
}
`

// defective builds this repository with the defects in it, once for all tests.
var defective = sync.OnceValues(func() (binary string, err error) {
	files := map[string]string{"internal/defect/defect.go": defectPackage}
	for _, d := range defects {
		if err := d.apply(files, "	\"spillway/internal/defect\"\n"); err != nil {
			return "", err
		}
	}
	return buildChanged("spillway-defects", ".", "./cmd/spillway", files)
})

// buildChanged builds a program with other texts of some files of this repository. The compiler reads them in place of the files
// (go help build, -overlay), so the tree stays as it is.
func buildChanged(name, tree, program string, files map[string]string) (binary string, err error) {
	binary = filepath.Join(suite.scratch, name)
	dir := binary + "-files"
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	replaced := map[string]string{}
	for file, text := range files {
		changed := filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(changed, []byte(text), 0o600); err != nil {
			return "", err
		}
		replaced[filepath.Join(suite.repository, file)] = changed
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		return "", err
	}
	list := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(list, overlay, 0o600); err != nil {
		return "", err
	}
	return binary, build(filepath.Join(suite.repository, tree), program, binary, "-overlay="+list)
}

// apply puts the defect into its file, with what that has to import. A text that is not there means that the code has moved on: the defect
// must follow.
func (d defect) apply(files map[string]string, imports string) error {
	text, changed := files[d.file]
	if !changed {
		data, err := os.ReadFile(filepath.Join(suite.repository, d.file))
		if err != nil {
			return err
		}
		text = strings.Replace(string(data), "import (\n", "import (\n"+imports, 1)
	}
	if n := strings.Count(text, d.from); n != 1 {
		return fmt.Errorf("%s holds %q %d times, want once: adapt the defect %s to the code", d.file, d.from, n, d.name)
	}
	files[d.file] = strings.Replace(text, d.from, d.to, 1)
	return nil
}

// with returns the same servers for a spillway that has a defect.
func (s shared) with(t *testing.T, name string) shared {
	t.Helper()
	if !slices.ContainsFunc(defects, func(d defect) bool { return d.name == name }) {
		t.Fatalf("there is no defect %q", name)
	}
	binary := must.Get(defective())(t)
	s.binary, s.defect = binary, name
	return s
}

// Every scenario here is also run with the code as it is, by the test that is named beside it, and breaks nothing there:
// what is found here is the defect's fault.
func TestABrokenGuaranteeIsFound(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for name, row := range map[string]struct {
		defect   string
		scenario func(t *testing.T, s shared, want int) run
		finding  string // its code
		names    string // and what its message names
	}{
		// TestRedeliveriesChangeNothing
		"the claim removed from the inbox": {"no-claim", withRedeliveries, "duplicate-effects", "duplicate effects"},
		// TestTransientFailuresAreRetriedUntilApplied
		"an ack before the retry is published, and the worker killed": {"ack-before-retry", withFailures, "lost", "lost"},
		// TestSteadyAccountsForEveryMessageAndLeavesNothing
		"an effect dropped after the claim":   {"no-effect", steadily, "missing-effects", "missing effects"},
		"effects that the audit did not read": {"effects-not-read", steadily, "missing-effects", "missing effects"},
		// TestMessagesWithoutARouteAreReturnedAndNeverTakenForSent
		"a returned publish counted as confirmed": {"returned-is-confirmed", withoutARoute, "lost", "lost"},
		// TestPoisonIsParkedOnTheFirstAttempt
		"a parking lot that the audit did not read": {"parking-not-read", poisonous, "lost", "lost"},
		// TestEventsOutOfTurnComeToWhatTheirPolicyPromises
		"an overtaken event that is applied": {"overtaken-applied", outOfTurn("ignore-stale"), "order-violations", "went back"},
		"an early event that does not wait":  {"early-applied", outOfTurn("wait-for-gap"), "order-violations", "skipped versions"},
		"a retry that leaves its shard":      {"shard-left", outOfTurn("sharded"), "order-violations", "overtaken in their shard"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if row.defect != "no-effect" {
				long(t)
			}
			r := row.scenario(t, s.with(t, row.defect), 4)
			if message := r.finding(t, row.finding); !strings.Contains(message, row.names) {
				t.Errorf("finding %q does not name %q", message, row.names)
			}
			n := r.Messages.Lost + r.Messages.DuplicateEffects + r.Messages.MissingEffects
			if violations := r.Messages.OrderViolations; violations != nil {
				n += *violations
			}
			if n == 0 || r.Verdict != result.Fail {
				t.Errorf("verdict %q with the account %+v", r.Verdict, r.Messages)
			}
			s.discard(t, r.Run.ID)
		})
	}
}
