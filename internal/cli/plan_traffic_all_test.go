//go:build all

package cli

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestPlan_traffic(t *testing.T) {
	t.Parallel()
	from := t.TempDir()
	for _, count := range []string{"1", "2"} {
		writeRun(t, filepath.Join(from, count), exampleService, func(r *result.Result) { r.Run.ID = count }, "service.count="+count)
	}
	const hourly = "hour,orders\n0,144000\n1,720000\n2,216000\n"
	hours := func(days int) string {
		var text strings.Builder
		text.WriteString("hour,count\n0,180000\n")
		for hour := 1; hour < days*24; hour++ {
			text.WriteString(strconv.Itoa(hour) + ",18000\n")
		}
		return text.String()
	}
	statements := map[string]string{"a stated column": ":1=time_h:2=msg/s"}
	for name, row := range map[string]struct {
		text  string
		flags []string
		code  int
		says  []string
	}{
		"counts": {hourly, nil, result.ExitPass, []string{
			`3 intervals of 1 h, read from column 2, "orders" as messages per h`, "it lasts 3 h, with a mean of 100 msg/s and a peak of 200 msg/s over 1 h",
			"cannot see bursts within 1 h", "recorded traffic of 3 h with up to 200 msg/s",
		}},
		"scaled counts":      {hourly, []string{"--rate", "50"}, result.ExitPass, []string{"--rate scales these to 50 msg/s and 100 msg/s", "with up to 100 msg/s"}},
		"unordered arrivals": {"time_s\n0\n" + strings.Repeat("100\n130.5\n", 60), nil, result.ExitPass, []string{"121 arrivals", "a peak of 2 msg/s", "they were sorted by time"}},
		"a burst of arrivals": {"time_s\n0\n" + strings.Repeat("100\n", 60) + strings.Repeat("159.5\n", 60) + "160\n", nil, result.ExitPass, []string{
			"122 arrivals, one in each row", "it lasts 2 min 41 s, with a mean of 0.76 msg/s and a peak of 2 msg/s over 1 min",
		}},
		"intervals shorter than the outage": {hourly, []string{"--outage", "4h"}, result.ExitUsage, []string{"lasts 3 h, which is shorter than the --outage of 4 h"}},
		"arrivals shorter than the outage":  {"0.5\n23.6\n", []string{"--outage", "10m"}, result.ExitUsage, []string{"lasts 24 s, which is shorter than the --outage of 10 min"}},
		"a year": {hours(365), nil, result.ExitPass, []string{
			"it lasts 365 d, with a mean of 5.01 msg/s", "counted from its start: 1, 2, 3", "d of recorded traffic with up to 50 msg/s",
		}},
		"a stated column":       {"0;40\n1;200\n2;60\n", nil, result.ExitPass, []string{"read from column 2 as messages per s", "a mean of 100 msg/s"}},
		"two years":             {hours(730), nil, result.ExitUsage, []string{"it lasts more than 400 days"}},
		"months without a unit": {"0.5\n3000000.5\n", nil, result.ExitUsage, []string{"what is the unit of the times in column 1?", ":1=time_ms mean"}},
	} {
		file := filepath.Join(t.TempDir(), "traffic.csv")
		writeTestFile(t, file, row.text)
		file += statements[name]
		args := []string{"plan", "--from", from, "--traffic", file, "--slo", "oldest_age_seconds.unsettled.max<1m", "-o", t.TempDir()}
		code, stdout, stderr := runCommand(t, "", append(args, row.flags...)...)
		output := strings.Join(strings.Fields(stderr+stdout), " ")
		for _, want := range row.says {
			if code != row.code || !strings.Contains(output, want) {
				t.Errorf("%s: exit %d, want %d and %q in\n%s%s", name, code, row.code, want, stderr, stdout)
			}
		}
	}
}
