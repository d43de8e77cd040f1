package instances

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/sut/workergroup"
	"spillway/internal/testutil/must"
)

// Only a modified lead would send these profiles.
func TestJoin_rejectsForbiddenTask(t *testing.T) {
	t.Parallel()
	local := filepath.Join(t.TempDir(), "times.csv")
	must.Do(t, os.WriteFile(local, []byte("time_s\n0.1\n0.2\n"), 0o600))
	const load = "load: {rate: 100, duration: 1s}\n"
	for keys, want := range map[string]string{
		load + "effect: {kind: command, command: [touch, x]}":                         errCommandEffect.Error(),
		load + "effect: {kind: http, url: 'http://other.test/'}":                      "--allow-host other.test",
		load + "effect: {kind: http, url: 'http://127.0.0.1:1/'}":                     "--allow-host 127.0.0.1",
		load + "effect: {kind: http, url: 'http://allowed.test/'}":                    "",
		fmt.Sprintf("load: {duration: 1s, shape: [{kind: replay, file: %q}]}", local): "only files that the lead has sent",
		"load: {duration: 1s, shape: [{kind: replay, file: verify_test.go}]}":         "not a directory",
	} {
		synctest.Test(t, func(t *testing.T) {
			x := newTestLead(t, 0, 1)
			x.task.Profile = []byte("name: a\n" + keys)
			ended := x.join(t.Context(), RoleWork, "a", func(o *Options) { o.AllowHosts = []string{"allowed.test"} })
			err := x.AwaitMembers(t.Context(), x.task)
			x.Close()
			<-ended
			if (want == "") != (err == nil) || (err != nil && !strings.Contains(err.Error(), want)) {
				t.Errorf("%s: %v, want %q", keys, err, want)
			}
		})
	}
}

// The start order differs from the profile that the member has accepted.
func TestJoin_checksStartOrder(t *testing.T) {
	t.Parallel()
	p := must.Get(profile.Parse(profile.Source{Data: []byte("name: a\nload: {rate: 100, duration: 1s}\n")}, nil))(t)
	i := &instance{profile: p, task: &Task{}, servers: must.Get(reachable(p))(t), clock: &clock{}}
	for want, effect := range map[error]profile.Effect{
		errCommandEffect:  {Kind: profile.EffectCommand, Command: []string{"true"}},
		errHostNotAllowed: {Kind: profile.EffectHTTP, URL: "http://other.test/"},
	} {
		if _, err := newWorkShare(t.Context(), i, &start{Workers: &workergroup.WorkerConfig{Effect: effect}}); !errors.Is(err, want) {
			t.Errorf("%+v: %v, want %v", effect, err, want)
		}
	}
	s := &start{Workers: &workergroup.WorkerConfig{}, Database: postgres.Config{URI: "not an address"}}
	if _, _ = newWorkShare(t.Context(), i, s); s.Database.URI != "" {
		t.Errorf("the member uses the database address %q of the lead", s.Database.URI)
	}
}

func TestPack_sendsOnlyMessageSecrets(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{}
	p.Service.Env, p.Message.Headers = map[string]string{"DB_PASSWORD": "of-the-service"}, map[string]string{"authorization": "of-the-message"}
	if text := string(marshal(p)); strings.Contains(text, "of-the-service") || !strings.Contains(text, "of-the-message") {
		t.Errorf("the members get\n%s", text)
	}
}
