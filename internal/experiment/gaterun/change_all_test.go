//go:build all

package gaterun

import (
	"os"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/git"
	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
)

// It is not parallel, because it changes the working directory.
func TestOpenChange_givesBothSidesTheLoadOfTheBase(t *testing.T) {
	repo := gittest.New(t, t.TempDir(), map[string]string{"p.yaml": "name: mine\nload: {rate: 100, duration: 5s}\nworkers: {count: 2}\n"})
	repo.Git(t, "checkout", "-b", "change")
	repo.Commit(t, "change\n\nSpillway-Accept: on purpose", map[string]string{"p.yaml": "name: mine\nload: {rate: 1, duration: 5s}\nworkers: {count: 3}\n"})
	t.Chdir(string(repo))
	change := must.Get(OpenChange(t.Context(), ChangeOptions{Input: Input{Loader: newLoader(), Profile: "p.yaml"}, Ref: "main", Getenv: os.Getenv, Warnf: t.Errorf}))(t)
	base := change.Profiles[compare.A]
	candidate := change.Profiles[compare.B]
	if base.Workers.Count != 2 || candidate.Workers.Count != 3 || candidate.Load.Rate != 100 {
		t.Errorf("%d and %d workers, and the candidate's rate is %v; want 2, 3 and 100", base.Workers.Count, candidate.Workers.Count, candidate.Load.Rate)
	}
	if len(change.AcceptFor) != 1 || !strings.Contains(change.AcceptFor[0], "on purpose") {
		t.Errorf("accepted for %q", change.AcceptFor)
	}
	var report gate.Report
	change.Annotate(t.Context(), &report)
	if want := "edits of load apply only once merged"; report.Caveat != want || !strings.HasSuffix(report.Base, "the merge base with main") {
		t.Errorf("the base is %q, and the caveat %q; want %q", report.Base, report.Caveat, want)
	}
	change.Close()
	if root := change.Base().Checkout.Root; fspath.Exists(root) {
		t.Errorf("%s is still there", root)
	}
}

func TestEditedRequirements(t *testing.T) {
	t.Parallel()
	want := []string{"Pipfile.lock", "dev-requirements.in", "poetry.lock", "pyproject.toml", "requirements/base.txt", "svc/requirements-dev.txt", "uv.lock", "requirements.txt"}
	edits := map[string]string{"app.py": "new", "requirements.rst": "new", "Cargo.lock": "new"}
	for _, name := range want[:len(want)-1] {
		edits[name] = "new"
	}
	origin := gittest.New(t, t.TempDir(), map[string]string{"pyproject.toml": "old", "pdm.lock": "old"})
	repo, base := &git.Repository{Root: string(origin)}, origin.Git(t, "rev-parse", "HEAD")
	origin.Commit(t, "change", edits)
	origin.Write(t, map[string]string{"requirements.txt": "untracked", "venv/lib/site-packages/pandas/pyproject.toml": "installed"})
	state := must.Get(repo.State(t.Context(), base, func(string) bool { return false }))(t)
	if got := must.Get(editedRequirements(t.Context(), repo, state))(t); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// It is not parallel, because it changes the working directory.
func TestOpenChange_lendsItsProfileToABaseWithoutOne(t *testing.T) {
	const text = `name: mine
load: {rate: 100, duration: 5s}
message: {exchange: x, routing_key: k, body: m.json}
service: {command: [sh, app], queue: q, env: {DB: "{{postgres}}", URL: "{{amqp}}"}}
setup: {sql: [../migrations]}
`
	repo := gittest.New(t, t.TempDir(), map[string]string{"app": "", "migrations/1.sql": "select 1;"})
	repo.Git(t, "checkout", "-b", "change")
	head := repo.Commit(t, "adopt the gate", map[string]string{"load/p.yaml": text, "load/m.json": "{}", "migrations/2.sql": "select 2;"})
	t.Chdir(string(repo))
	change := must.Get(OpenChange(t.Context(), ChangeOptions{Input: Input{Loader: newLoader(), Profile: "load/p.yaml"}, Ref: "main", Getenv: os.Getenv, Warnf: t.Errorf}))(t)
	defer change.Close()
	var report gate.Report
	change.Annotate(t.Context(), &report)
	if report.Caveat != "the base has no profile, so both sides use that of the change" || report.Revision != head {
		t.Errorf("the caveat is %q, and the revision %q", report.Caveat, report.Revision)
	}
	if fspath.Exists(change.Base().Checkout.Path("migrations/2.sql")) {
		t.Error("the base has got a migration of the change")
	}
}
