package deploy_test

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/deploy"
	"spillway/internal/testutil/must"
)

type scaledObject struct {
	Metadata struct{ Name string }
	Spec     struct {
		Min      int `yaml:"minReplicaCount"`
		Max      int `yaml:"maxReplicaCount"`
		Fallback struct {
			FailureThreshold int `yaml:"failureThreshold"`
			Replicas         int
		}
		Triggers []struct {
			Metadata          map[string]string
			MetricType        string                `yaml:"metricType"`
			AuthenticationRef struct{ Name string } `yaml:"authenticationRef"`
		}
	}
}

type triggerAuthentication struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		Secrets []struct{ Parameter, Name, Key string } `yaml:"secretTargetRef"`
	}
}

type ruleFile struct {
	Groups []struct {
		Rules []struct {
			Alert, Expr, For string
			Annotations      map[string]string
		}
	}
}

func files(t *testing.T, name string, queues plan.Queues) (scaler scaledObject, alerts ruleFile) {
	t.Helper()
	fleet := &plan.Fleet{Name: name, ObjectiveSeconds: 900, PeakPerSecond: 500, Queues: queues, Scaler: &model.Scaler{Min: 7, Max: 29, Target: 1400, TargetSeconds: 45}}
	written := must.Get(deploy.Files(&plan.Plan{Fleet: fleet}))(t)
	must.Do(t, yaml.Unmarshal(written[deploy.FileScaler], &scaler))
	must.Do(t, yaml.Unmarshal(written[deploy.FileAlerts], &alerts))
	return scaler, alerts
}

func TestFiles_keepNamesAsText(t *testing.T) {
	t.Parallel()
	for _, queue := range []string{"orders", "123", "it's: #1", `a"} or vector(1) or x{q="\`, "two\nlines: true", "{{ $value }}", "заказы\u2028"} {
		scaler, alerts := files(t, queue, plan.Queues{Work: queue, Retry: []string{queue, "a.b"}, Parking: queue})
		trigger := scaler.Spec.Triggers[0].Metadata
		if trigger["queueName"] != queue || trigger["value"] != "1400" || trigger["protocol"] != "http" || scaler.Spec.Min != 7 || scaler.Spec.Max != 29 {
			t.Errorf("%q: %+v", queue, scaler)
		}
		if name := scaler.Metadata.Name; !regexp.MustCompile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?$`).MatchString(name) {
			t.Errorf("%q is no name for Kubernetes", name)
		}
		rules := alerts.Groups[0].Rules
		if len(rules) != 9 || !strings.Contains(rules[3].Expr, strconv.Quote(regexp.QuoteMeta(queue)+`|a\.b`)) {
			t.Fatalf("%q: %+v", queue, rules)
		}
		for _, r := range rules {
			if !strings.Contains(r.Expr, "{queue="+strconv.Quote(queue)+"}") || !regexp.MustCompile(`^(\d+s)?$`).MatchString(r.For) {
				t.Errorf("%q: %+v", queue, r)
			}
		}
	}
}

func TestFiles_leaveOutQueuesThatAreUnknown(t *testing.T) {
	t.Parallel()
	_, alerts := files(t, "orders", plan.Queues{Work: "orders"})
	if rules := alerts.Groups[0].Rules; len(rules) != 6 || strings.Contains(rules[3].Expr, "\nor ") || !strings.HasSuffix(rules[0].Expr, "[120s])) > 0) > 720") {
		t.Errorf("%+v", rules)
	}
	if none := must.Get(deploy.Files(&plan.Plan{Fleet: &plan.Fleet{}}))(t); len(none) > 0 {
		t.Errorf("a plan without a scaler has %d files", len(none))
	}
}

// KEDA 2.15 ignores the fallback of a trigger with another metric type (its ScaledObject specification).
func TestFiles_scalerHasAuthenticationAndFallback(t *testing.T) {
	t.Parallel()
	fleet := &plan.Fleet{Name: "Orders", Queues: plan.Queues{Work: "orders"}, Scaler: &model.Scaler{Min: 7, Max: 29, Target: 1400}}
	documents := yaml.NewDecoder(bytes.NewReader(must.Get(deploy.Files(&plan.Plan{Fleet: fleet}))(t)[deploy.FileScaler]))
	var scaler scaledObject
	var authentication triggerAuthentication
	must.Do(t, documents.Decode(&scaler))
	must.Do(t, documents.Decode(&authentication))
	trigger := scaler.Spec.Triggers[0]
	if fallback := scaler.Spec.Fallback; fallback.Replicas != 29 || fallback.FailureThreshold != 3 || trigger.MetricType != "AverageValue" {
		t.Errorf("fallback %+v for the type %q", fallback, trigger.MetricType)
	}
	if trigger.AuthenticationRef.Name != "orders" || trigger.Metadata["hostFromEnv"] != "" {
		t.Errorf("trigger %+v", trigger)
	}
	const want = "{TriggerAuthentication {orders} {[{host orders-rabbitmq RABBITMQ_MANAGEMENT_URL}]}}"
	if got := fmt.Sprint(authentication); got != want {
		t.Errorf("got %s", got)
	}
}
