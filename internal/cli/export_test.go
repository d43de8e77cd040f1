package cli

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestExportFlags_validatedBeforeAnyRun(t *testing.T) {
	t.Parallel()
	for _, command := range [][]string{{"run", "steady"}, {"search", "steady"}, {"sweep", "steady", "--vary", "workers.prefetch=64,128"}, {"drill", "--all"}} {
		for flag, value := range map[string]string{"--grafana": "http://user:hunter2@h.test", "--metrics-addr": "9464", "--remote-write": "h.test"} {
			var out, errs strings.Builder
			code := Run(t.Context(), append(command[:len(command):len(command)], flag, value), &out, &errs)
			if code != result.ExitUsage || !strings.Contains(errs.String(), flag) || strings.Contains(errs.String(), "hunter2") {
				t.Errorf("%s %s: exit %d with %s", command[0], flag, code, errs.String())
			}
		}
	}
}
