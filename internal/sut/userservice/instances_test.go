package userservice

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/testutil/must"
)

// oneConsumer is a broker on which only one instance has subscribed.
type oneConsumer struct{ admin.Namespace }

func (oneConsumer) Depth(context.Context, string) (admin.Depth, error) {
	return admin.Depth{Consumers: 1}, nil
}

func TestAwaitInstances_stopsAtSecondExit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// The second instance fails only once the service has become ready.
	const script = `[ {{instance}} = 1 ] && exec sleep 1000; until [ -e ready ]; do sleep 0.05; done; echo "error: name taken"; exit 1`
	processes := must.Get(process.Start(t.Context(), process.Config{
		Command: []string{"sh", "-c", script}, Count: 2, Env: os.Environ(), Dir: dir, Checkout: process.InDir(dir), Logf: t.Logf,
		Ready: func(context.Context) error { return nil },
	}))(t)
	t.Cleanup(processes.Close)
	must.Do(t, os.WriteFile(filepath.Join(dir, "ready"), nil, 0o600))

	env := &sut.Env{Profile: &profile.Profile{Service: profile.UserService{Count: 2}}, Namespace: oneConsumer{}}
	env.Log = func(lifecycle.LineKind, string) {}
	err := (&service{Env: env, proxies: &proxies{}, processes: processes}).awaitInstances(t.Context())
	if !errors.Is(err, sut.ErrInstanceExits) || exit.Code(err) != result.ExitInvalid {
		t.Fatalf("%v, with exit code %d", err, exit.Code(err))
	}
	if text := err.Error(); !strings.Contains(text, "name taken (service-2.log)") || !strings.Contains(text, "{{instance}}") {
		t.Errorf("the error lacks the cause or the fix: %s", text)
	}
}

func TestSecondExit(t *testing.T) {
	t.Parallel()
	for processes, want := range map[string]string{"": "", "2": "", "2 3": "", "relay relay": "", "2 3 relay 3 2": "3"} {
		var exits []process.Exit
		for name := range strings.FieldsSeq(processes) {
			exits = append(exits, process.Exit{ServiceExit: result.ServiceExit{Process: name}})
		}
		got := ""
		if second := secondExit(exits); second != nil {
			got = second.Process
		}
		if got != want {
			t.Errorf("after exits of %q: %q, want %q", processes, got, want)
		}
	}
}

func TestClashFix_needsSeveralInstancesAndNoOtherCause(t *testing.T) {
	t.Parallel()
	two := profile.UserService{Count: 2}
	for name, row := range map[string]struct {
		profile profile.Profile
		want    bool
	}{
		"two instances":    {profile.Profile{Service: two}, true},
		"one instance":     {profile.Profile{Service: profile.UserService{Count: 1}}, false},
		"a fault":          {profile.Profile{Service: two, Faults: []profile.Fault{{}}}, false},
		"invalid messages": {profile.Profile{Service: two, Load: profile.Load{Bad: []profile.Bad{{}}}}, false},
	} {
		if fix := clashFix(&row.profile); strings.Contains(fix, "{{instance}}") != row.want {
			t.Errorf("%s: %q", name, fix)
		}
	}
}

func TestExplainStart_suspectsClashOfSeveralInstances(t *testing.T) {
	t.Parallel()
	for count, want := range map[int]bool{1: false, 2: true} {
		lg := &logs{Env: &sut.Env{Profile: &profile.Profile{Service: profile.UserService{Count: count}}}, dir: t.TempDir()}
		if err := lg.explainStart(process.ErrExitedEarly); strings.Contains(err.Error(), "{{instance}}") != want {
			t.Errorf("%d instances: %v", count, err)
		}
	}
}
