package cli

import (
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/exit"
)

func TestInstanceFlags_usageErrors(t *testing.T) {
	t.Parallel()
	good := strings.Repeat("secret", 6)
	lead := []string{"run", "steady", "--load-instances", "2"}
	servers := []string{"--uri", "amqp://127.0.0.1:1/", "--postgres", "postgres://127.0.0.1:1/"}
	for name, row := range map[string]struct {
		token string
		args  []string
		code  int
		want  string
	}{
		"a lead without a token":                           {"", lead, result.ExitUsage, "$SPILLWAY_TOKEN, the shared secret of all instances: want at least 32 characters"},
		"an instance without one":                          {"", []string{"join", "a", "--role", "load"}, result.ExitUsage, "$SPILLWAY_TOKEN, the shared secret of all instances"},
		"a token that is easily guessed":                   {"secret", []string{"join", "a", "--role", "load"}, result.ExitUsage, "want at least 32 characters"},
		"fewer instances than none":                        {good, []string{"run", "steady", "--work-instances", "-1"}, result.ExitUsage, "--work-instances -1: want 0 or more"},
		"no time to wait":                                  {good, append(lead, "--join-timeout", "0"), result.ExitUsage, "--join-timeout 0s: want more than 0"},
		"no port to wait at":                               {good, append(lead, "--listen", "lead.test"), result.ExitUsage, `--listen "lead.test": want host:port`},
		"metrics for machines that join, and nothing else": {good, append(lead, "--metrics-addr", ":9464", "--listen", ":7070"), result.ExitUsage, "a run on several instances needs"},
		"servers for one instance":                         {good, lead, result.ExitUsage, "a run on several instances needs --uri and --postgres"},
		"a profile for one instance": {good, append(append(lead, servers...), "--set", "publish.mode=outbox"), result.ExitUsage,
			"publish.mode: outbox writes to the database from one process"},
		"a search without a token": {"", []string{"search", "steady", "--work-instances", "1"}, result.ExitUsage, "$SPILLWAY_TOKEN, the shared secret of all instances"},
		"a sweep with a cell for one instance": {good, append([]string{"sweep", "steady", "--load-instances", "1", "--vary", "publish.mode=direct,outbox"}, servers...), result.ExitUsage,
			"publish.mode: outbox writes to the database from one process"},
		"a sweep of the work instances": {good, []string{"sweep", "steady", "--work-instances", "2", "--vary", "workers.processes=1,2"}, result.ExitUsage, "workers.processes cannot vary"},
		"no role":                       {good, []string{"join", "a"}, result.ExitUsage, `--role "": want load or work`},
		"a name that is none":           {good, []string{"join", "a", "--role", "work", "--name", "a b"}, result.ExitUsage, "want a name of letters"},
		"a lead that is not there":      {good, []string{"join", closedAddress(t), "--role", "load", "--join-timeout", "10ms"}, result.ExitEnvironment, "no lead found at 127.0.0.1:"},
	} {
		err := callIn(t, map[string]string{tokenVariable: row.token}, row.args...)
		if exit.Code(err) != row.code || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: exit %d with %v, want %d with %q", name, exit.Code(err), err, row.code, row.want)
		}
	}
}
