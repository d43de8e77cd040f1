package cli

import (
	"strings"
	"testing"
)

func TestCompletion_ofFlags(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"run --set workers.pref":                           "workers.prefetch=\t",
		"run --set faults.0.kind=":                         "faults.0.kind=postgres.stop\n",
		"sweep --vary inbox.str":                           "inbox.strategy=\t",
		"drill --only steady-load,p":                       "steady-load,poison-message\t",
		"drill ../../examples/shop/spillway.yaml --only l": "lost-confirm\t",
		"gate --drills n":                                  "none\n",
		"search --slo oldest":                              "oldest_age_seconds.unsettled.max\t",
		"plan --slo latency_seconds.so":                    "latency_seconds.sojourn.p99\t",
		"run --broker j":                                   "jetstream\n",
		"init --framework c":                               "celery\n",
		"stack up --source c":                              "compose\n",
	} {
		if _, out, _ := runCommand(t, "", strings.Fields("__complete "+line)...); !strings.Contains("\n"+out, "\n"+want) {
			t.Errorf("%s: want %q in\n%s", line, want, out)
		}
	}
}
