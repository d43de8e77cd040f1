package compare

import (
	"regexp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Metric is a number in result.json by which runs are compared.
type Metric struct {
	Path string
	// Counted marks a per-message cost that is counted rather than timed, so other load on the
	// machine barely affects it.
	Counted bool
}

// Direction is the direction in which a metric improves.
type Direction int8

// Directions. Neither is for descriptive metrics, such as the number of messages.
const (
	Neither Direction = iota
	MoreIsBetter
	LessIsBetter
)

// directions maps path prefixes to directions. The longest prefix wins.
var directions = map[string]Direction{
	"rates.":                          MoreIsBetter,
	"rates.parked_per_second":         LessIsBetter,
	"latency_seconds.":                LessIsBetter,
	"oldest_age_seconds.":             LessIsBetter,
	"stages_seconds.":                 LessIsBetter,
	"stages_seconds.messages":         Neither,
	"utilization.":                    LessIsBetter,
	"backlog.drain_seconds":           LessIsBetter,
	"backlog.drain_per_second":        MoreIsBetter,
	"backlog.level_per_second":        MoreIsBetter,
	"backlog.processed_per_second":    MoreIsBetter,
	"retry_storm.":                    LessIsBetter,
	"retry_storm.baseline_per_second": Neither,

	"messages.":                     LessIsBetter,
	"messages.offered":              Neither,
	"messages.publishes":            Neither,
	"messages.delivered":            Neither,
	"messages.confirmed":            MoreIsBetter,
	"messages.applied":              MoreIsBetter,
	"messages.refused":              Neither,
	"messages.ignored":              Neither,
	"messages.retries_per_message.": Neither,
	"messages.deliveries_by_":       Neither,

	"inbox.applied_per_second":  MoreIsBetter,
	"inbox.claims_per_second":   MoreIsBetter,
	"inbox.rows_per_commit":     MoreIsBetter,
	"inbox.duplicates_absorbed": LessIsBetter,
	"inbox.commits_per_message": LessIsBetter,
	"inbox.wal_bytes":           LessIsBetter,
	"inbox.dead_tuples":         LessIsBetter,

	"publish.orders_without_event":    LessIsBetter,
	"publish.events_without_order":    LessIsBetter,
	"publish.relay.duplicates":        LessIsBetter,
	"publish.relay.lost_claims":       LessIsBetter,
	"publish.relay.skipped":           LessIsBetter,
	"publish.relay.pending_max":       LessIsBetter,
	"inbox.events.unsent":             LessIsBetter,
	"inbox.events.duplicates":         LessIsBetter,
	"inbox.events.relay.duplicates":   LessIsBetter,
	"inbox.retention.postponed":       LessIsBetter,
	"inbox.retention.failed":          LessIsBetter,
	"inbox.retention.busy_seconds":    LessIsBetter,
	"inbox.retention.longest_seconds": LessIsBetter,
	"effect.service.calls":            LessIsBetter,
	"effect.service.duplicates":       LessIsBetter,
	"effect.service.missing":          LessIsBetter,
	"effect.service.unapplied":        LessIsBetter,
	"effect.command.":                 LessIsBetter,
	"effect.relay_deaths":             LessIsBetter,

	"signals.":                    LessIsBetter,
	"signals.concurrency_limit.":  Neither,
	"signals.workers_max":         Neither,
	"work.":                       LessIsBetter,
	"work.messages":               Neither,
	"work.seconds":                Neither,
	"order.":                      LessIsBetter,
	"service.cpu_":                LessIsBetter,
	"service.memory_":             LessIsBetter,
	"process.":                    LessIsBetter,
	"process.gomaxprocs":          Neither,
	"process.clock_drift_seconds": Neither,
}

// faultStormPrefix matches the path of a single fault's storm metrics, such as faults.0.storm.
var faultStormPrefix = regexp.MustCompile(`^faults\.\d+\.storm\.`)

// Direction returns the direction in which the metric improves.
func (m Metric) Direction() Direction {
	if strings.HasSuffix(m.Path, ".count") { // a sample count
		return Neither
	}
	_, path := result.SplitClass(faultStormPrefix.ReplaceAllString(m.Path, "retry_storm."))
	longest := ""
	for prefix := range directions {
		if len(prefix) > len(longest) && strings.HasPrefix(path, prefix) {
			longest = prefix
		}
	}
	return directions[longest]
}

// HigherIsBetter reports whether higher values are better.
func (m Metric) HigherIsBetter() bool { return m.Direction() == MoreIsBetter }

// Default returns the default metrics of a comparison: goodput, latencies and per-message costs.
// The list is short because each additional metric reduces the power of the tests.
func Default() []Metric {
	return []Metric{
		{Path: "rates.applied_per_second"},
		{Path: "latency_seconds.service.p50"},
		{Path: "latency_seconds.acceptance.p50"},
		{Path: "latency_seconds.sojourn.p50"},
		{Path: "latency_seconds.sojourn.p99"},
		{Path: "process.cpu_microseconds_per_message", Counted: true},
		{Path: "process.allocations_per_message", Counted: true},
		{Path: "inbox.wal_bytes_per_message", Counted: true},
		{Path: "inbox.commits_per_message", Counted: true},
		{Path: "retry_storm.amplification", Counted: true},
	}
}

// serviceMetrics returns the metrics that only the runs of a user's service have.
func serviceMetrics() []Metric {
	return []Metric{
		{Path: "latency_seconds.sojourn.p1"},
		{Path: "work.statements_per_message", Counted: true},
		{Path: "work.commits_per_message", Counted: true},
		{Path: "work.rows_per_message", Counted: true},
		{Path: "work.blocks_per_message", Counted: true},
		{Path: "service.cpu_seconds_per_message"},
		{Path: "service.memory_peak_bytes"},
		{Path: "service.memory_growth_bytes_per_message"},
	}
}

// DefaultFor returns Default, unless all runs are of a user's service. Then the service's own costs
// replace spillway's, as far as every run has them. The metrics of message classes follow.
func DefaultFor(runs []*result.Result) []Metric {
	if slices.ContainsFunc(runs, func(r *result.Result) bool { return r.Service == nil }) {
		return append(Default(), classMetrics(runs, "latency_seconds.service.p50")...)
	}
	metrics := slices.DeleteFunc(Default(), func(m Metric) bool {
		return strings.HasPrefix(m.Path, OwnCostPrefix) || m.Path == "inbox.commits_per_message" || m.Path == "latency_seconds.service.p50"
	})
	for _, m := range serviceMetrics() {
		if _, missing := m.Values(runs); missing == 0 {
			metrics = append(metrics, m)
		}
	}
	return append(metrics, classMetrics(runs, "latency_seconds.sojourn.p50")...)
}

// classMetrics returns a median and the end-to-end p99 of each message class that the first run has.
func classMetrics(runs []*result.Result, median string) (metrics []Metric) {
	if len(runs) == 0 {
		return nil
	}
	for _, class := range runs[0].ClassNames() {
		metrics = append(metrics, Metric{Path: result.ClassPath(class, median)}, Metric{Path: result.ClassPath(class, "latency_seconds.sojourn.p99")})
	}
	return metrics
}

// The families of metrics, each of which is corrected for multiple comparisons separately. Noisy neighbours
// affect them differently, and adding a count should not weaken the test of a time.
const (
	familyTimes = iota
	familyCounts
	familyServiceResources
	familyClasses
	testFamilyCount
)

func (m Metric) testFamily() int {
	switch class, _ := result.SplitClass(m.Path); {
	case class != "":
		return familyClasses
	case m.Counted:
		return familyCounts
	case strings.HasPrefix(m.Path, "service."):
		return familyServiceResources
	default:
		return familyTimes
	}
}

func largestFamily(metrics []Metric) int {
	var sizes [testFamilyCount]int
	for _, m := range metrics {
		sizes[m.testFamily()]++
	}
	return slices.Max(sizes[:])
}

// Parse returns the metrics for the given paths or short names. Errors come from result.CheckPath.
func Parse(paths []string) ([]Metric, error) {
	out := make([]Metric, len(paths))
	for i, path := range paths {
		path = profile.ExpandPath(path)
		if err := result.CheckPath(path); err != nil {
			return nil, err
		}
		out[i] = Metric{Path: path}
		for _, m := range slices.Concat(Default(), serviceMetrics()) {
			if m.Path == path {
				out[i] = m
			}
		}
	}
	return out, nil
}

// Values returns the metric's value in each run that has one, and the number of runs that do not.
func (m Metric) Values(runs []*result.Result) (values []float64, missing int) {
	for _, r := range runs {
		value, ok, err := r.Lookup(m.Path)
		if err != nil || !ok {
			missing++
			continue
		}
		values = append(values, value)
	}
	return values, missing
}
