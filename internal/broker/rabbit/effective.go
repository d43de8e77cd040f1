package rabbit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

const (
	// policyStatsTimeout is how long a policy may take to appear on a broker that reports it only
	// in statistics (RabbitMQ 3.10). Statistics are updated every 5 s, and a new queue took up to
	// 13 s to appear in them.
	policyStatsTimeout = 25 * time.Second
	// policyMetadataTimeout is how long a policy may take to appear on a newer broker, which
	// reports it from its metadata store. A policy reaches that store within milliseconds.
	policyMetadataTimeout = 2 * time.Second
	effectivePoll         = 100 * time.Millisecond
	// maxDifferences limits how many differences an ErrPolicyDiffers lists.
	maxDifferences = 6
)

// ErrPolicyDiffers is returned when the settings in effect on a queue are not the intended ones.
var ErrPolicyDiffers = errors.New("the effective settings differ from the intended ones")

// settings maps a queue's setting keys to their values as strings, since the API mixes numbers and
// strings.
type settings map[string]string

// UnmarshalJSON implements json.Unmarshaler. The API writes an empty object as an empty list.
func (s *settings) UnmarshalJSON(b []byte) error {
	*s = settings{}
	if bytes.HasPrefix(bytes.TrimSpace(b), []byte("[")) {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.UseNumber()
	var values map[string]any
	if err := decoder.Decode(&values); err != nil {
		return err
	}
	for key, value := range values {
		(*s)[key] = fmt.Sprint(value)
	}
	return nil
}

// declared is a queue as the management API describes it.
type declared struct {
	Type       string   `json:"type"`
	AutoDelete bool     `json:"auto_delete"`
	Policy     settings `json:"effective_policy_definition"` // with the operator policy merged in
	Operator   string   `json:"operator_policy"`             // the name of that policy, or ""
	Arguments  settings `json:"arguments"`
	stale      bool     // the policy came from statistics, which lag, or is absent
}

// effective returns the settings in effect. brokerVersion decides the defaults, and may be "".
func (e *declared) effective(brokerVersion string) topology.Effective {
	d := topology.Declaration{Type: e.Type, Arguments: e.Arguments, Policy: e.Policy}
	d.Major, d.Minor, _ = MajorMinor(brokerVersion)
	return d.Effective()
}

// declaredSettings returns the arguments and the policy of a queue. It queries without statistics first, since a
// new queue has none for some seconds. Newer brokers (4.3.6) include the policy in that response;
// older ones (3.10.8) report it only in statistics. With queueTotalsQuery, 4.3.6 omits it for a classic queue.
func (m *Management) declaredSettings(ctx context.Context, vhost, queue string) (declared, error) {
	queuePath := apiPath(KindQueues, vhost, queue)
	var e declared
	err := m.do(ctx, http.MethodGet, queuePath+"?disable_stats=true", nil, &e)
	if err == nil && e.Policy == nil {
		e = declared{stale: true}
		err = m.do(ctx, http.MethodGet, queuePath, nil, &e)
	}
	if err != nil {
		return declared{}, fmt.Errorf("read the effective settings of queue %q: %w", queue, err)
	}
	return e, nil
}

// sources returns two sets of settings: the policy's, then the arguments'. Both use policy keys
// (without "x-") and omit the keys of storage, and the queue type, which is compared separately.
func (e *declared) sources() []settings {
	arguments := settings{}
	for key, value := range e.Arguments {
		if name, ok := strings.CutPrefix(key, "x-"); ok {
			arguments[name] = value
		}
	}
	both := []settings{e.Policy, arguments}
	for _, s := range both {
		maps.DeleteFunc(s, func(key, _ string) bool { return key == "queue-type" || topology.IsStorageKey(key) })
	}
	return both
}

// CheckEffective compares the effective settings of every queue in the plan with the intended ones.
// It waits a limited time for policies to apply, then returns ErrPolicyDiffers with each queue, key
// and both values.
func (m *Management) CheckEffective(ctx context.Context, vhost string, p *topology.Plan) error {
	started := time.Now()
	for {
		waited := time.Since(started) // measured before the request, so that a slow response from before the policy applied does not end the wait
		found, stale, err := m.differences(ctx, vhost, p)
		if err != nil || len(found) == 0 {
			return err
		}
		if waited > policyStatsTimeout || (!stale && waited > policyMetadataTimeout) {
			return differencesError(found)
		}
		if !broker.Wait(ctx, effectivePoll) {
			return fmt.Errorf("compare the effective policies: %w", context.Cause(ctx))
		}
	}
}

func differencesError(found []string) error {
	more := ""
	if n := len(found) - maxDifferences; n > 0 {
		found, more = found[:maxDifferences], fmt.Sprintf("; and %d more", n)
	}
	return fmt.Errorf("%w: %s%s: remove the conflicting policy or argument, or give the queues another prefix; to run without this check, add %s",
		ErrPolicyDiffers, strings.Join(found, "; "), more, withoutManagement)
}

// differences returns the differences on all queues. stale reports that some response may be out of
// date.
func (m *Management) differences(ctx context.Context, vhost string, p *topology.Plan) (found []string, stale bool, err error) {
	actual := make([]declared, len(p.Queues))
	err = concurrently(ctx, p.Queues, func(i int, q topology.Queue) (err error) {
		actual[i], err = m.declaredSettings(ctx, vhost, q.Name)
		return err
	})
	if err != nil {
		return nil, false, err
	}
	for i, q := range p.Queues {
		stale = stale || actual[i].stale

		queue := fmt.Sprintf("queue %q", q.Name)
		if name := actual[i].Operator; name != "" {
			queue += fmt.Sprintf(" (operator policy %q)", name)
		}
		for _, d := range compareQueue(q, actual[i]) {
			found = append(found, queue+": "+d)
		}
	}
	return found, stale, nil
}

// compareQueue returns the differences between the intended and effective settings of one queue, sorted
// by key. A key set by both policy and argument must be correct in both, because precedence depends
// on the key.
func compareQueue(q topology.Queue, e declared) []string {
	var found []string
	if e.Type != "" && e.Type != q.Type() {
		found = append(found, fmt.Sprintf("type is %q, intended %q", e.Type, q.Type()))
	}
	sources := e.sources()
	keys := slices.Collect(maps.Keys(q.Intended))
	for _, s := range sources {
		keys = slices.AppendSeq(keys, maps.Keys(s))
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		found = append(found, compareKey(key, q.Intended, sources)...)
	}
	return found
}

func compareKey(key string, intended map[string]any, sources []settings) []string {
	want, isIntended := intended[key]
	seen := false
	var found []string
	for _, s := range sources {
		have, ok := s[key]
		if !ok {
			continue
		}
		seen = true
		switch {
		case !isIntended:
			found = append(found, fmt.Sprintf("%s is %q, intended to be unset", key, have))
		case have != fmt.Sprint(want):
			found = append(found, fmt.Sprintf("%s is %q, intended %q", key, have, fmt.Sprint(want)))
		}
	}
	if isIntended && !seen {
		found = append(found, fmt.Sprintf("%s is not set, intended %q", key, fmt.Sprint(want)))
	}
	return found
}
