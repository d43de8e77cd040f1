//go:build linux && servers

package e2e

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"spillway/internal/result/describe"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

const defectiveService = "internal/e2e/testdata/defective"

var defectiveBinary = sync.OnceValues(func() (string, error) {
	binary := filepath.Join(suite.scratch, "defective")
	return binary, build(suite.repository, "./"+defectiveService, binary)
})

// runDefective runs the test service with some defects, separated by commas.
func runDefective(t *testing.T, defects string, exit int, sets ...string) run {
	t.Helper()
	s := sharedServers(t)
	command := "service.command=[" + must.Get(defectiveBinary())(t) + ", " + defects + "]"
	args := slices.Concat([]string{"run", filepath.Join(suite.repository, defectiveService, "spillway.yaml")}, set(command), set(sets...))
	r := runProfile(t, call{args: args, env: s.env()}, exit)
	s.discard(t, r.Run.ID)
	return r
}

// diagnosisCase is a run of the defective service, and its diagnoses.
type diagnosisCase struct {
	defects string
	sets    []string
	exit    int
	want    []string // patterns of "severity code message", in order
}

func (row diagnosisCase) check(t *testing.T) {
	t.Helper()
	r := runDefective(t, row.defects, row.exit, row.sets...)
	found := resulttest.Diagnoses(r.Result)
	if len(found) != len(row.want) {
		t.Fatalf("%d diagnoses, want %d:\n%s", len(found), len(row.want), r.stdout)
	}
	for i, f := range found {
		if got := string(f.Severity) + " " + f.Code + " " + f.Message(); !regexp.MustCompile("^" + row.want[i]).MatchString(got) {
			t.Errorf("got  %s\nwant %s", got, row.want[i])
		}
	}
	if want := "FAIL  defective: " + found[0].What; row.exit != 0 && !strings.Contains(r.stdout, want) {
		t.Errorf("the first line lacks %q:\n%s", want, r.stdout)
	}
	t.Log(describe.Sentence(r.Result))
}

func TestDiagnoses_eachAffectedMessageHasItsOwnCause(t *testing.T) {
	t.Parallel()
	diagnosisCase{
		defects: "swallows=10, rejects=20, ignores-returns=30, retries-nowhere=40, doubles=50, claims-first=60",
		sets:    []string{"expect.without_effect=0", awaitLoss}, exit: 4,
		want: []string{
			"error acked-without-effect 2 messages were acked and lost from orders",
			"error rejected-without-dead-letter 2 messages were rejected and lost from orders",
			`error retry-unroutable 2 messages were lost as a copy to routing key "returned" .* returned it as unroutable`,
			`error retry-unroutable 2 messages were lost as a copy to routing key "nowhere" .* no queue is bound`,
			"error not-idempotent 2 messages were applied more than once after a redelivery",
			"error claimed-without-effect 2 messages were recorded as handled without an effect, 2 after a second delivery",
		},
	}.check(t)
}
