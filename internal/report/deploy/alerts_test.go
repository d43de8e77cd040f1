//go:build linux && servers

package deploy_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/deploy"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// The series of a test, with one sample every 15 s.
const (
	depth       = `rabbitmq_detailed_queue_messages{queue="orders"}`
	ready       = `rabbitmq_detailed_queue_messages_ready{queue="orders"}`
	unacked     = `rabbitmq_detailed_queue_messages_unacked{queue="orders"}`
	acked       = `rabbitmq_detailed_queue_messages_acked_total{queue="orders"}`
	delivered   = `rabbitmq_detailed_queue_messages_delivered_ack_total{queue="orders"}`
	redelivered = `rabbitmq_detailed_queue_messages_redelivered_total{queue="orders"}`
	published   = `rabbitmq_detailed_queue_exchange_messages_published_total{queue="orders",exchange=""}`
	retrying    = `rabbitmq_detailed_queue_messages{queue="orders.retry"}`
	republished = `rabbitmq_detailed_queue_exchange_messages_published_total{queue="orders.retry",exchange=""}`
)

type series map[string]string

// with returns the series of a healthy service at 30 msg/s, with changes. An empty value removes a series.
func with(changes series) series {
	all := series{depth: "0x60", ready: "0x60", unacked: "0x60", retrying: "0x60", acked: "0+450x60", delivered: "0+450x60", published: "0+450x60"}
	for name, values := range changes {
		all[name] = values
		if values == "" {
			delete(all, name)
		}
	}
	return all
}

func labelled(name, label, value string) string {
	return fmt.Sprintf("%s,%s=%q}", strings.TrimSuffix(name, "}"), label, value)
}

func onNode(name, node string) string { return labelled(name, "instance", node) }

// alertCase lists all alerts that fire within the objective of 15 minutes. A family of metrics stands for
// its QueueMetricsMissing.
type alertCase struct {
	series series
	want   string
}

func retryCases() map[string]alertCase {
	const outage = "QueueMakesNoProgress QueueRetriesAccumulate QueueRetryStorm"
	return map[string]alertCase{
		"all are rejected":     {with(series{acked: "7x60", retrying: "0+450x60"}), outage},
		"all are republished":  {with(series{republished: "0+449x60", retrying: "0+450x60"}), outage},
		"in a short delay":     {with(series{acked: "0+45000x60", delivered: "0+45000x60", republished: "0+45000x60", retrying: "15000x60"}), "QueueMakesNoProgress QueueRetryStorm"},
		"most are republished": {with(series{republished: "0+400x60", retrying: "0+400x60"}), "QueueBacklogWillMissObjective QueueRetriesAccumulate QueueRetryStorm"},
		"a third is rejected":  {with(series{acked: "0+300x60", retrying: "0+150x60"}), "QueueRetriesAccumulate QueueRetryStorm"},
		"copies are not scraped": {
			with(series{published: "", acked: "0+1350x60", retrying: "0+450x60"}), "QueueRetriesAccumulate QueueRetryStorm queue_exchange_metrics",
		},

		"a few wait, without traffic":   {with(series{acked: "7x60", delivered: "9x60", retrying: "5x60"}), ""},
		"a few fail again, at night":    {with(series{acked: "0+1x60", delivered: "0+1x60", republished: "0+1x60", retrying: "0+1x8 8x52"}), ""},
		"one of 90 fails again":         {with(series{acked: "7x20 8x39", delivered: "7x20 8x39", republished: "7x20 8x39", retrying: "90x60"}), "QueueRetryStorm"},
		"many wait, and the rest works": {with(series{acked: "0+1x60", delivered: "0+1x60", retrying: "300x60"}), "QueueRetryStorm"},
		"1 % fail into a long delay":    {with(series{republished: "0+4x60", retrying: "0+4x60"}), "QueueRetryStorm"},
		"a short outage":                {with(series{acked: "7x4 457+450x56", retrying: "0+450x4 1800x56"}), "QueueRetryStorm"},
	}
}

func workQueueCases() map[string]alertCase {
	return map[string]alertCase{
		"healthy":  {with(series{depth: "5x60", unacked: "5x60"}), ""},
		"too slow": {with(series{depth: "30000x60", ready: "30000x60"}), "QueueBacklogWillMissObjective"},
		"all are requeued": {
			with(series{depth: "9+450x60", ready: "0+450x60", unacked: "9x60", acked: "0x60", redelivered: "0+450x60"}), "QueueMakesNoProgress QueueRetryStorm",
		},
		"a few wait in a delayed retry": {with(series{depth: "8x60", acked: "7x20 8x39", delivered: "9x20 10x39"}), ""},
		"many wait in a delayed retry":  {with(series{depth: "100+450x60", acked: "7x60"}), "QueueMakesNoProgress"},
		"no consumer since a restart":   {with(series{depth: "1+450x60", ready: "1+450x60", acked: "", delivered: ""}), "QueueMakesNoProgress"},
		"idle since a restart":          {with(series{acked: "", delivered: "", published: ""}), ""},
		"acks are not scraped":          {with(series{depth: "5x60", unacked: "5x60", acked: "", delivered: "", published: ""}), "queue_delivery_metrics"},
		"the leader moves": {with(series{
			depth: "", ready: "", acked: "", onNode(depth, "1"): "500x30 stale", onNode(depth, "2"): "_x28 500x32",
			onNode(acked, "2"): "0+200x60", onNode(acked, "3"): "0+250x60",
		}), ""},
	}
}

func TestAlerts_withRetryQueue(t *testing.T) {
	t.Parallel()
	cases := retryCases()
	maps.Copy(cases, workQueueCases())
	testRules(t, plan.Queues{Work: "orders", Retry: []string{"orders.retry"}, Parking: "orders.parked"}, cases)
}

func TestAlerts_withoutRetryQueue(t *testing.T) {
	t.Parallel()
	testRules(t, plan.Queues{Work: "orders"}, workQueueCases())
}

func TestAlerts_withoutMetrics(t *testing.T) {
	t.Parallel()
	testRules(t, plan.Queues{Work: "orders"}, map[string]alertCase{"": {series{`up{job="rabbitmq"}`: "0x60"}, "queue_coarse_metrics"}})
}

// testRules has promtool evaluate the cases, each in the virtual host of its name.
func testRules(t *testing.T, queues plan.Queues, cases map[string]alertCase) {
	t.Helper()
	fleet := &plan.Fleet{ObjectiveSeconds: 900, PeakPerSecond: 30, Queues: queues, Scaler: &model.Scaler{}}
	runPromtool(t, fleet, promtoolTest(cases))
}

// runPromtool runs one test in promtool's format on the rules of a fleet.
func runPromtool(t *testing.T, fleet *plan.Fleet, test map[string]any) {
	t.Helper()
	rules := must.Get(deploy.Files(&plan.Plan{Fleet: fleet}))(t)[deploy.FileAlerts]
	document := map[string]any{"rule_files": []string{deploy.FileAlerts}, "evaluation_interval": "15s", "tests": []any{test}}
	cmd := exec.Command(promtool(t), "test", "rules", "test.json")
	cmd.Dir = t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(cmd.Dir, deploy.FileAlerts), rules, 0o644))
	must.Do(t, os.WriteFile(filepath.Join(cmd.Dir, "test.json"), must.Get(json.Marshal(document))(t), 0o644))
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

// promtoolTest returns the cases in promtool's format.
func promtoolTest(cases map[string]alertCase) map[string]any {
	var input, checks []any
	for vhost, c := range cases {
		for name, values := range c.series {
			input = append(input, map[string]any{"series": labelled(name, "vhost", vhost), "values": values})
		}
		fired := fmt.Sprintf(`group by (alertname, family) (count_over_time(ALERTS{alertstate="firing",vhost=%q}[15m]))`, vhost)
		checks = append(checks, map[string]any{"expr": fired, "eval_time": "14m", "exp_samples": c.samples()})
	}
	return map[string]any{"interval": "15s", "input_series": input, "promql_expr_test": checks}
}

func (c alertCase) samples() (samples []any) {
	for alert := range strings.FieldsSeq(c.want) {
		labels := fmt.Sprintf("{alertname=%q}", alert)
		if strings.HasSuffix(alert, "_metrics") {
			labels = fmt.Sprintf(`{alertname="QueueMetricsMissing",family=%q}`, alert)
		}
		samples = append(samples, map[string]any{"labels": labels, "value": 1})
	}
	return samples
}

// promtool returns the program that ships with the stack's Prometheus.
func promtool(t *testing.T) string {
	t.Helper()
	picked, err := stack.Pick(t.Context(), stack.Options{Services: []string{stack.Prometheus}, Root: os.Getenv("SPILLWAY_STACK_ROOT")})
	if err != nil || picked.NeedsInstall {
		t.Fatalf("Prometheus is not installed (%v): run make test or make test-all", err)
	}
	path := filepath.Join(filepath.Dir(must.Get(stack.Program(picked.Source, picked.Root, stack.Prometheus))(t)), "promtool")
	if _, err := os.Stat(path); err != nil && picked.Source == stack.SourceHost {
		t.Skip("this Prometheus on PATH came without promtool")
	}
	return path
}
