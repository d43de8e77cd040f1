//go:build servers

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

// defect is a source patch that $DEFECT enables by name. Where defect.Is(name) is false, the
// patched code behaves like the original.
type defect struct{ name, file, from, to string }

// defects break each guarantee of the path under test as a real bug would. One build contains all
// of them.
var defects = []defect{
	{ // lets every delivery of a message through to its effect
		"no-claim", "workers/inbox/transaction.go", "if !claimed {", `if !defect.Is("no-claim") && !claimed {`,
	},
	{ // a worker that acks first and is killed before it has published the copy, for one message in five
		"ack-before-retry",
		"workers/settle.go", "	confirmedAt, ok := s.publishCopy(ctx, &m)\n	if !ok {\n		return release\n	}\n\n	s.cfg.Observer.Retried(",
		"	if defect.Is(\"ack-before-retry\") && d.Headers.Seq%5 == 0 {\n		return ack\n	}\n" +
			"	confirmedAt, ok := s.publishCopy(ctx, &m)\n	if !ok {\n		return release\n	}\n\n	s.cfg.Observer.Retried(",
	},
	{ // claims the id and commits without the effect, for one message in five
		"no-effect", "workers/inbox/transaction.go", "	pipeline.Queue(sqlLogEffect,",
		"	if defect.Is(\"no-effect\") && c.Seq%5 == 0 {\n		pipeline.Queue(sqlCommit).Exec(checkCommitted)\n" +
			"		return result, conn.SendBatch(ctx, &pipeline).Close()\n	}\n	pipeline.Queue(sqlLogEffect,",
	},
	{ // trusts the confirm that RabbitMQ sends for an unroutable message
		"returned-is-confirmed", "internal/broker/rabbit/settle.go", "outcome, reason = broker.Returned, replyText\n",
		"outcome, reason = broker.Returned, replyText\n		if defect.Is(\"returned-is-confirmed\") {\n			outcome = broker.Confirmed\n		}\n",
	},
	{ // applies a stale event
		"overtaken-applied", "workers/inbox/order.go", "	case version <= currentVersion:\n", "	case !defect.Is(\"overtaken-applied\") && version <= currentVersion:\n",
	},
	{ // applies an event before its predecessors
		"early-applied", "workers/inbox/order.go",
		"	case o == Gapless && version > currentVersion+1:\n", "	case !defect.Is(\"early-applied\") && o == Gapless && version > currentVersion+1:\n",
	},
	{ // requeues a failed message to its shard instead of retrying it in place
		"shard-left", "workers/settle.go", "	if s.cfg.InPlace {\n", "	if !defect.Is(\"shard-left\") && s.cfg.InPlace {\n",
	},
	{ // leaves the parking lot out of the audit
		"parking-not-read", "internal/sut/audit.go", "		if queue == a.Plan.EventsQueue {\n",
		"		if defect.Is(\"parking-not-read\") && queue == a.Plan.Parking || queue == a.Plan.EventsQueue {\n",
	},
	{ // leaves the effects out of the audit
		"effects-not-read", "internal/sut/builtin/audit.go", "			truth.Effects(e.Seq, int64(e.Applied), int64(e.Refused))\n",
		"			if !defect.Is(\"effects-not-read\") {\n				truth.Effects(e.Seq, int64(e.Applied), int64(e.Refused))\n			}\n",
	},
	{ // marks one in three of the inventory's outbox rows as confirmed without publishing
		"marked-unpublished", "loadgen/outbox/lane.go", "	if err := s.publish(uint64(token), &claimed.message); err != nil {",
		"	if defect.Is(\"marked-unpublished\") && !r.cfg.Source.isOrders && claimed.id[15]%3 == 0 {\n" +
			"		r.settled([]broker.Settlement{{Token: uint64(token), Outcome: broker.Confirmed, At: time.Now()}})\n		return\n	}\n" +
			"	if err := s.publish(uint64(token), &claimed.message); err != nil {",
	},
	{ // refuses without writing the event, for one message in three
		"refused-untold", "workers/inbox/statement.go", "conn.QueryRow(ctx, sqlApply, ",
		"conn.QueryRow(ctx, defect.Text(\"refused-untold\", sqlApply, \"where not exists (select from reserve)\", " +
			"\"where not exists (select from reserve) and $2::bigint % 3 > 0\"), ",
	},
	{ // leaves the queue of the events out of the audit
		"events-not-read", "internal/sut/builtin/audit.go", "	for _, m := range stored[s.Plan.EventsQueue] {\n",
		"	for _, m := range stored[s.Plan.EventsQueue] {\n		if defect.Is(\"events-not-read\") {\n			break\n		}\n",
	},
	{ // panics in the goroutine of the run
		"panic-in-audit", "internal/sut/builtin/audit.go", "	s.readInbox(ctx, facts, truth)\n",
		"	if defect.Is(\"panic-in-audit\") {\n		panic(\"defect\")\n	}\n	s.readInbox(ctx, facts, truth)\n",
	},
	{ // panics in the goroutine of a handler
		"panic-in-handler", "workers/inbox/transaction.go", "	pipeline.Queue(sqlLogEffect,",
		"	if defect.Is(\"panic-in-handler\") {\n		panic(\"defect\")\n	}\n	pipeline.Queue(sqlLogEffect,",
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

// buildChanged builds a program with some source files replaced by an overlay (go help build,
// -overlay), so the tree is not modified.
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

// apply patches the defect into its file and adds the imports. If the text to replace is missing,
// the source has changed and the defect must be updated.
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

// withDefect returns the same servers for a spillway that has a defect.
func (s shared) withDefect(t *testing.T, name string) shared {
	t.Helper()
	if !slices.ContainsFunc(defects, func(d defect) bool { return d.name == name }) {
		t.Fatalf("there is no defect %q", name)
	}
	binary := must.Get(defective())(t)
	s.binary, s.defect = binary, name
	return s
}

// brokenGuarantee is a scenario with a defect. The test named above each one runs the same scenario
// without the defect and passes, so the defect is the cause of the finding.
type brokenGuarantee struct {
	defect   string
	scenario func(t *testing.T, s shared, want int) run
	finding  string // its code
	names    string // substring of its message
}

func (row brokenGuarantee) check(t *testing.T) {
	t.Helper()
	s := sharedServers(t)
	r := row.scenario(t, s.withDefect(t, row.defect), 4)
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
}

func TestAudit_detectsAnEffectDroppedAfterTheClaim(t *testing.T) {
	t.Parallel()
	// TestSteady_accountsForEveryMessage
	brokenGuarantee{"no-effect", runSteady, "missing-effects", "missing effects"}.check(t)
}
