//go:build servers

package e2e

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

// doctorCheck is one line of `doctor --json`.
type doctorCheck struct{ Area, Name, Condition, Detail, Fix string }

// doctor runs spillway doctor and returns its checks by "area: name".
func doctor(t *testing.T, env []string, want int, args ...string) map[string]doctorCheck {
	t.Helper()
	end := spillway(t, call{args: append([]string{"doctor", "--json"}, args...), env: env})
	if end.code != want {
		t.Errorf("exit %d, want %d\n%s", end.code, want, end.output())
	}
	var report struct{ Checks []doctorCheck }
	if err := json.Unmarshal([]byte(end.stdout), &report); err != nil {
		t.Fatalf("%v in %s", err, end.output())
	}
	all := map[string]doctorCheck{}
	for _, c := range report.Checks {
		all[c.Area+": "+c.Name] = c
	}
	return all
}

// stackServers returns the servers of the stack that env selects.
func stackServers(t *testing.T, env []string) shared {
	t.Helper()
	value := stackValues(t, env)
	return shared{uri: value("SPILLWAY_URI"), management: withoutUser(t, value("SPILLWAY_MANAGEMENT")), postgres: value("SPILLWAY_POSTGRES")}
}

// stackValues returns a lookup function for the output of `spillway stack env`.
func stackValues(t *testing.T, env []string) func(name string) string {
	t.Helper()
	end := spillway(t, call{args: []string{"stack", "env"}, env: env})
	return func(name string) string {
		found := regexp.MustCompile(name + `='?([^'\s]+)`).FindStringSubmatch(end.stdout)
		if found == nil {
			t.Fatalf("no %s in %s", name, end.output())
		}
		return found[1]
	}
}

func TestDoctor_passesOnHealthyServers(t *testing.T) {
	t.Parallel()
	all := doctor(t, sharedServers(t).env(), 0)
	for _, name := range []string{
		"broker: broker", "broker: management API", "broker: user tags", "broker: rights", "broker: feature flags", "broker: alarms",
		"database: version", "database: create schemas", "database: connections", "faults: workers.fail", "machine: open files",
	} {
		if c := all[name]; c.Condition != "ok" || c.Detail == "" || c.Fix != "" {
			t.Errorf("%s is %+v, want ok", name, c)
		}
	}
	if c := all["faults: postgres.freeze"]; c.Condition != "note" || !strings.Contains(c.Detail, "omit --postgres") {
		t.Errorf("postgres.freeze is %+v, want a note: no database of ours", c)
	}
}

func TestDoctor_reportsUnmetProfileRequirements(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	role, _ := s.role(t)
	user, _ := s.brokerUser(t, "monitoring", permissions{"", ".*", ".*"})
	user.postgres = role.postgres
	all := doctor(t, user.env(), 6, "--profile", "outage")
	for name, fix := range map[string]string{
		"broker: user tags":        "--set topology.management=read",
		"database: create schemas": "GRANT CREATE ON DATABASE",
	} {
		if c := all[name]; c.Condition != "missing" || !strings.Contains(c.Fix, fix) {
			t.Errorf("%s is %+v, want it missing, with a fix", name, c)
		}
	}

	all = doctor(t, user.env(), 6, "--profile", "outage", "--set", "topology.management=read")
	if c := all["broker: user tags"]; c.Condition != "ok" {
		t.Errorf("with the fix, the tags are %+v", c)
	}
	if c := all["broker: rights"]; !strings.HasSuffix(c.Detail, "this needs the administrator tag") {
		t.Errorf("the rights are %+v, want the tag that reads them", c)
	}
}
