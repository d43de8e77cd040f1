package resulttest

import (
	"encoding/json"
	"fmt"
	"strings"

	"spillway/internal/result"
)

// ManyParts returns a failed run with the classes c00 to c31, and the queues q00 to q19. The age of each is its number
// in seconds, but c07 is the worst, since it has missed a threshold.
func ManyParts() *result.Result {
	r := Runs(1, 40, 1)[0]
	r.Classes = map[string]*result.Class{}
	r.Queues = map[string]*result.Queue{}

	var classes, queues []string
	for i := range 32 {
		name := fmt.Sprintf("c%02d", i)
		classes = append(classes, fmt.Sprintf(`{"name":%q}`, name))
		r.Classes[name] = &result.Class{
			Messages:  result.ClassMessages{Offered: new(int64(100))},
			Latency:   result.ClassLatencies{Sojourn: &result.Latency{P50: 0.001, P99: float64(i)}},
			OldestAge: result.ClassAges{Unsettled: &result.Age{Max: float64(i)}},
		}
	}
	for i := range 20 {
		name := fmt.Sprintf("q%02d", i)
		queues = append(queues, fmt.Sprintf(`{"name":%q}`, name))
		r.Queues[name] = &result.Queue{OldestAge: result.ClassAges{Unsettled: &result.Age{Max: float64(i)}}}
	}
	r.Profile = json.RawMessage(fmt.Sprintf(`{"name":"busy","load":{"classes":[%s]},"topology":{"queues":[%s]}}`,
		strings.Join(classes, ","), strings.Join(queues, ",")))

	r.Verdict = result.Fail
	r.Findings = []result.Finding{{Severity: result.Error, Code: result.CodeThreshold, What: "a threshold was missed"}}
	r.Thresholds = append(r.Thresholds, result.ThresholdOutcome{Expression: "classes.c07.latency_seconds.sojourn.p99<1s", Observed: new(7.0)})
	r.Faults = []result.Fault{{Kind: "workers.slow", Class: "c07", StartSeconds: 1, EndSeconds: 3}}
	return r
}
