package gaterun

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sut/process"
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

func TestEnvironmentCaveat(t *testing.T) {
	t.Parallel()
	const probe, pika, metadata = ".git/HEAD", ".venv/site-packages/pika/__init__.py", ".venv/site-packages/pika-1.dist-info/RECORD"
	const prefix = "edits of requirements.txt are not tested: both sides share "
	shared := t.TempDir()
	gittest.Repository(shared).Write(t, map[string]string{"pyvenv.cfg": "", "bin/python3": ""})
	python, named := filepath.Join(shared, "bin/python3"), prefix+"the virtual environment "+shared
	for name, c := range map[string]struct {
		program, active string
		read, unread    []string // files of the checkout
		want            string
	}{
		"a shared environment":           {python, "", []string{probe, "app.py"}, nil, named},
		"a script that starts Python":    {"./start", "", []string{probe, "start", "app.py"}, nil, prefix + "one Python environment"},
		"an environment for each side":   {".venv/bin/python3", "", []string{probe, "app.py", pika}, []string{metadata}, ""},
		"one that is built, but unused":  {python, "", []string{probe, "app.py"}, []string{metadata, pika}, named},
		"pip install --target":           {python, "", []string{probe, "app.py", "deps/pika.py"}, []string{"deps/pika-1.dist-info/RECORD"}, ""},
		"a service in another language":  {"./start", "", []string{probe, "start"}, []string{"docs/conf.py"}, ""},
		"Poetry":                         {"poetry", "", []string{probe, "app.py"}, nil, ""},
		"Poetry in an active one":        {"./poetry", shared, []string{probe, "app.py"}, nil, prefix + "one Python environment"},
		"shared, without access times":   {python, "", nil, []string{probe, "app.py"}, named},
		"separate, without access times": {".venv/bin/python3", "", nil, []string{probe, "app.py", metadata, pika}, ""},
	} {
		root := t.TempDir()
		for _, file := range slices.Concat(c.read, c.unread) {
			gittest.Repository(root).Write(t, map[string]string{file: ""})
			if slices.Contains(c.unread, file) {
				must.Do(t, os.Chtimes(filepath.Join(root, file), time.Unix(0, 0), time.Time{}))
			}
		}
		side, service := &baseSide{checkout: process.NewCheckout(root, ".", t.TempDir())}, &profile.UserService{Command: []string{c.program}}
		getenv := func(string) string { return c.active }
		if got := side.environmentCaveat(service, []string{"requirements.txt"}, getenv); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if got := side.environmentCaveat(service, nil, getenv); got != "" {
			t.Errorf("%s, without an edit: %q", name, got)
		}
	}
}

func routedGate() *Change {
	return &Change{baseName: "the base 1234", Sides: Sides{Profiles: map[string]*profile.Profile{compare.A: {Message: profile.Message{Exchange: "shop", RoutingKey: "order.created"}}}}}
}

func TestExplainRoute(t *testing.T) {
	t.Parallel()
	noRoute, mismatch := fmt.Errorf("%w; set the key", topology.ErrNoRoute), admin.MismatchError("another subject")
	const message = `both sides get the message of the base 1234 (exchange "shop", routing key "order.created")`
	for name, c := range map[string]struct {
		err              error
		ofBase, rerouted bool
		want             string
	}{
		"the candidate has no route": {noRoute, false, false, gate.Unreached + ": " + message + ", and the candidate has no queue for it; " + gate.AcceptBothRoutes},
		"the base has none":          {noRoute, true, true, noRoute.Error()},
		"an edited subject":          {mismatch, false, true, "another subject; " + message + ", so " + gate.AcceptBothRoutes},
		"mismatch without an edit":   {mismatch, false, false, "another subject"},
		"another error":              {errors.New("it crashed"), false, true, "it crashed"},
	} {
		b := routedGate()
		b.rerouted = c.rerouted
		if c.ofBase {
			_, _ = b.base.watchRun(b.Profiles[compare.A], func() (*result.Result, error) { return nil, c.err })
		}
		if err := b.ExplainRoute(exit.Environment(c.err)); err.Error() != c.want || exit.Code(err) != result.ExitEnvironment {
			t.Errorf("%s: exit %d, %v, want %s", name, exit.Code(err), err, c.want)
		}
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
