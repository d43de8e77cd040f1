//go:build all

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/broker/brokertest"
	"spillway/internal/drill"
	"spillway/internal/testutil/must"
)

// drillHosted runs one drill on an example for another broker, whose address is in a variable of
// the tests.
func drillHosted(t *testing.T, example, variable, name string, want int, settings ...string) drill.Result {
	t.Helper()
	uri, dir := brokertest.SharedServerURI(t, variable), t.TempDir()
	file := filepath.Join(dir, "drills.json")
	args := []string{"drill", "examples/" + example + "/spillway.yaml", "--only", name, "--uri", uri, "--quiet", "-o", dir, "--json", file}
	c := call{args: slices.Concat(args, set(byQueries...), set(prebuilt), set(settings...)), dir: buildFramework(t, example), env: []string{"SPILLWAY_POSTGRES=" + sharedServers(t).postgres}}
	c.env = append(c.env, "PATH="+filepath.Join(c.dir, "venv", "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	if end := spillway(t, c); end.code != want {
		t.Fatalf("exit %d, want %d\n%s", end.code, want, end.output())
	}
	var document struct{ Drills []drill.Result }
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile(file))(t), &document))
	return document.Drills[len(document.Drills)-1]
}

// The parked copies are found by the id in a header of the user's.
func TestHostedService_jetStreamParksPoison(t *testing.T) {
	t.Parallel()
	if o := drillHosted(t, "jetstream", "SPILLWAY_TEST_JETSTREAM", "poison-message", 0); !strings.Contains(o.Summary, "parked in orders-parking, nothing lost") {
		t.Errorf("summary %q, want the parked messages", o.Summary)
	}
}

func TestHostedService_jetStreamTerminatesPoisonOnPurpose(t *testing.T) {
	t.Parallel()
	const withoutParking = "service.env.PARKING_SUBJECT="
	o := drillHosted(t, "jetstream", "SPILLWAY_TEST_JETSTREAM", "poison-message", 0, withoutParking)
	if !strings.Contains(o.Summary, "discarded, nothing lost") || len(o.Warnings) != 1 || !strings.Contains(o.Warnings[0].What, "were terminated") {
		t.Errorf("summary %q with the warnings %+v, want the terminated messages in both", o.Summary, o.Warnings)
	}
	drillHosted(t, "jetstream", "SPILLWAY_TEST_JETSTREAM", "poison-message", 4, withoutParking, "service.discards_invalid=false")
}

// The service tries again for ever, so only the refusal can end its start before the timeout.
func TestHostedService_jetStreamRefusesTheLogin(t *testing.T) {
	t.Parallel()
	o := drillHosted(t, "jetstream", "SPILLWAY_TEST_JETSTREAM", "steady-load", 6,
		"service.env.NATS_URL=nats://{{broker_host}}:{{broker_port}}", `service.command=[sh, -c, "while :; do ./inventory; sleep 0.5; done"]`)
	if line := o.Line(); !strings.HasPrefix(line, "the broker refused the service's login") || !strings.Contains(line, "add {{broker_user}} and {{broker_password}}") {
		t.Errorf("got %q, want the refusal and the placeholders", line)
	}
}

func TestHostedService_jetStreamTerminatesOnError(t *testing.T) {
	t.Parallel()
	if o := drillHosted(t, "jetstream", "SPILLWAY_TEST_JETSTREAM", "database-outage", 4, "service.env.DEFECT=term-on-error"); !strings.Contains(o.Summary, "lost") {
		t.Errorf("summary %q, want lost messages", o.Summary)
	}
}

func TestHostedService_sqsParksPoison(t *testing.T) {
	t.Parallel()
	if o := drillHosted(t, "sqs", "SPILLWAY_TEST_SQS", "poison-message", 0); !strings.Contains(o.Summary, "parked in orders-parking, nothing lost") {
		t.Errorf("summary %q, want the parked messages", o.Summary)
	}
}

// Spring's dead-letter handler commits what it reads. Those records are parked all the same.
func TestHostedService_springKafkaParksPoison(t *testing.T) {
	t.Parallel()
	if o := drillHosted(t, "spring-kafka", "SPILLWAY_TEST_KAFKA", "poison-message", 0, quickJVM); !strings.Contains(o.Summary, "parked in orders-dlt, nothing lost") {
		t.Errorf("summary %q, want the parked messages", o.Summary)
	}
}
