package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
)

func TestRemoteHost(t *testing.T) {
	t.Parallel()
	const local, remote = "amqp://127.0.0.1/", "amqp://u:p@far.test:5672/"
	for name, tt := range map[string]struct {
		uri, postgres, request, effect string
		isRemote                       bool
	}{
		"local servers":          {},
		"a broker on loopback":   {uri: local},
		"the broker":             {uri: remote, isRemote: true},
		"the database":           {uri: local, postgres: "host=far.test dbname=d", isRemote: true},
		"the target of requests": {request: "http://far.test:{{port}}/{{seq}}", isRemote: true},
		"the target of effects":  {effect: "https://far.test/pay", isRemote: true},
		"a node of Kafka":        {uri: "kafka://localhost", isRemote: true},
	} {
		f := serverFlags{uris: strings.Fields(tt.uri), postgres: tt.postgres, allowHosts: []string{"127.0.0.1", "far.test"}}
		p := &profile.Profile{Broker: f.brokerOrDefault()}
		p.Request.URL = tt.request
		p.Effect.URL = tt.effect

		a := &app{stderr: io.Discard, getenv: func(string) string { return "" }}
		if got := a.ceiling(&seriesFlags{servers: f}, &profile.Profile{Broker: p.Broker}, p).RemoteHost; (got == "far.test") != tt.isRemote || (got == "") == tt.isRemote {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestCeiling_refusesBeforeAnyRun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	replay := filepath.Join(dir, "replay.yaml")
	writeTestFile(t, filepath.Join(dir, "times.csv"), "time\n0\n1.5\n")
	writeTestFile(t, replay, "load: {duration: 3s, shape: [{kind: replay, file: times.csv}]}\n")
	baseline := filepath.Join(dir, "baseline")
	runCommand(t, "", "gate", "--baseline", baseline, "--accept", "first", "steady", "--set", "load.rate=100")

	const vary, needsFlag = " --vary workers.prefetch=64,128", "; give --max-rate with the most messages per second that the remote host 0.0.0.0 may get"
	for command, want := range map[string]string{
		"search steady": "until one fails" + needsFlag,
		"plan ../../examples/inventory/spillway.yaml":              "publishes a backlog" + needsFlag,
		"plan steady --backlog 1000 --verify":                      "publishes a backlog" + needsFlag,
		"plan steady --max-rate 99":                                "msg/s, above --max-rate 99",
		"plan steady --max-rate 5k --rate 6k --verify":             "up to 6000 msg/s, above --max-rate 5000",
		"sweep steady --max-rate 99 --vary load.rate=50,100":       "up to 100 msg/s, above --max-rate 99",
		"sweep steady --max-rate 1M --set load.mode=closed" + vary: "cannot limit a closed loop",
		"sweep " + replay + " --max-rate 3" + vary:                 "or a replay",
		"sweep steady --max-rate -1" + vary:                        "want a number above 0",
		"gate --baseline " + baseline + " --max-rate 99":           "up to 100 msg/s, above --max-rate 99",
	} {
		out := filepath.Join(dir, "out")
		args := append(strings.Fields(command), "--uri", "amqp://0.0.0.0:1/", "--allow-host", "0.0.0.0", "-o", out)
		code, _, errs := runCommand(t, "", args...)
		if files, _ := os.ReadDir(out); code != result.ExitUsage || !strings.Contains(errs, want) || len(files) > 0 {
			t.Errorf("%s: exit %d and %d files, want %q in\n%s", command, code, len(files), want, errs)
		}
	}
}
