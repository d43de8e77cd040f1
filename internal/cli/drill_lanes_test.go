package cli

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestParallel_refusals(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		"--parallel 0: want 1 or more": {"drill", "poison", "--parallel", "0"},
		"--uri names a broker":         {"drill", "poison", "--parallel", "2", "--uri", "amqp://127.0.0.1:1"},
		"--postgres names a database":  {"drill", exampleProfile, "--parallel", "2", "--postgres", "postgres://127.0.0.1:1"},
		"--metrics-addr names one":     {"drill", exampleProfile, "--parallel", "2", "--metrics-addr", "127.0.0.1:0"},
		"service.standard_ports takes": {"drill", exampleProfile, "--parallel", "2", "--set", "service.standard_ports=true"},
		"--parallel requires --base":   {"gate", "--baseline", "b", "--parallel", "2"},
	} {
		if code, _, errs := runCommand(t, "", args...); code != result.ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%v: exit %d, want %d and %q in\n%s", args, code, result.ExitUsage, want, errs)
		}
	}
}
