package cli

import (
	"fmt"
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

func TestCheckLanesFit(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		lanes, cpus int
		memory      int64
		want        string
	}{
		{4, 2, 4 << 30, "<nil>"},
		{3, 2, 0, "<nil>"},
		{3, 1, 8 << 30, "on 1 CPU would starve each other; use --parallel 2"},
		{8, 2, 6 << 30, "on 2 CPUs would starve each other; use --parallel 4"},
		{8, 2, 5 << 29, "2.5 GiB are available; use --parallel 2"},
		{2, 2, 1 << 29, "0.5 GiB are available; use --parallel 1"},
	} {
		if got := fmt.Sprint(checkLanesFit(row.lanes, row.cpus, row.memory)); !strings.HasSuffix(got, row.want) {
			t.Errorf("%+v: got %s", row, got)
		}
	}
}
