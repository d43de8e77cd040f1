package gaterun

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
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
	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
)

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
