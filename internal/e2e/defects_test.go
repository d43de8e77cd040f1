//go:build servers

package e2e

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"spillway/internal/result"
	"spillway/internal/sys/defect"
	"spillway/internal/testutil/must"
)

// defective links a spillway whose defects $DEFECT switches on, once for all tests.
var defective = sync.OnceValues(func() (binary string, err error) {
	binary = filepath.Join(suite.scratch, "spillway-defects")
	return binary, build(suite.repository, "./cmd/spillway", binary, "-ldflags=-w -X spillway/internal/sys/defect.variable=DEFECT")
})

// withDefect returns the same servers for a spillway that has a defect.
func (s shared) withDefect(t *testing.T, d defect.Defect) shared {
	t.Helper()
	s.binary = must.Get(defective())(t)
	s.defect = string(d)
	return s
}

// brokenGuarantee is a scenario with a defect. The test named above each one runs the same scenario
// without the defect and passes, so the defect is the cause of the finding.
type brokenGuarantee struct {
	defect   defect.Defect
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
	brokenGuarantee{defect.NoEffect, runSteady, "missing-effects", "missing effects"}.check(t)
}

func TestDefect_isOffInANormalBuild(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	s.defect = string(defect.PanicInAudit)
	runSteady(t, s, result.ExitPass)
}
