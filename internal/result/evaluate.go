package result

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// Threshold returns the recorded outcome of a threshold, or evaluates it if the run's profile did
// not have it. It returns the zero value for an expression that does not parse.
func (r *Result) Threshold(expression string) ThresholdOutcome {
	for _, t := range r.Thresholds {
		if t.Expression == expression {
			return t
		}
	}
	t, err := profile.ParseThreshold(expression)
	if err != nil {
		return ThresholdOutcome{}
	}
	return r.Judge(t)
}

// CheckThresholds is a profile.Check that reports thresholds with invalid paths before the run
// starts.
func CheckThresholds(p *profile.Profile, report func(path, message string)) {
	for i, text := range p.Thresholds {
		t, err := profile.ParseThreshold(text)
		if err != nil {
			continue // reported by the profile's own rules
		}
		if err := CheckThresholdIn(t, p); err != nil {
			report(fmt.Sprintf("thresholds.%d", i), err.Error())
		}
	}
}

// CheckThresholdSections is a profile.Check that reports thresholds on a section that a run of the profile leaves null,
// so that they could only be missed. It is not for commands that vary the profile.
func CheckThresholdSections(p *profile.Profile, report func(path, message string)) {
	for i, text := range p.Thresholds {
		t, err := profile.ParseThreshold(text)
		if err != nil {
			continue // reported by the profile's own rules
		}
		if lacking := lackingFor(t.Path, p); lacking != "" {
			report(fmt.Sprintf("thresholds.%d", i), fmt.Sprintf("%s is not measured without %s; set that, or remove the threshold", t.Path, lacking))
		}
	}
}

// needsWorkers matches the paths that are null unless a message is finished.
var needsWorkers = regexp.MustCompile(`^(latency_seconds\.(sojourn|service|delay_error)|stages_seconds\.|drain\.|utilization\.(handlers|prefetch|pool))`)

// lackingFor returns what a profile lacks for its result to have the section of a path, or "".
func lackingFor(path string, p *profile.Profile) string {
	class, ofClass := SplitClass(path)
	if i := slices.Index(p.Load.ClassNames(), class); i >= 0 && strings.HasPrefix(ofClass, "backlog.") {
		sharesBacklog := p.Load.Backlog > 0 && p.Load.ClassFractions()[i] > 0
		if !sharesBacklog && p.Load.Classes[i].Backlog == 0 {
			return "a backlog of class " + class
		}
	}

	if p.PublishesOnly() && needsWorkers.MatchString(path) {
		return "workers.count above 0"
	}
	if path == BrokerMemory.Path && p.Broker != profile.BrokerRabbitMQ {
		return "broker rabbitmq"
	}

	section, _, _ := strings.Cut(path, ".")
	for _, s := range []struct {
		name, needs string
		isPresent   bool
	}{
		{"backlog", "load.backlog", p.Load.TotalBacklog() > 0},
		{"batches", "workers.batch.size", p.Workers.Batch.Size > 0},
		{"quota", "workers.service.quota", p.Workers.Service.Quota > 0},
		{"per_worker", "two or more built-in workers", p.HasSeveralWorkers()},
		{"redrive", "redrive.rate", p.Redrive.Rate > 0},
		{"subscriber", "topology.subscriber", p.Topology.Subscriber},
		{"subscribers", "topology.subscribers", p.Topology.Subscribers > 0},
		{"memory_limit", "topology.memory_limit", p.Topology.MemoryLimit > 0},
		{"effect", "effect.kind", p.Effect.Kind != profile.EffectNone},
		{"order", "load.aggregates.versions above 1", p.ChecksOrder()},
		{"requests", "request.url", p.SendsRequests()},
		{"service", "a service of your own", p.Service.Configured()},
		{"work", "service.command", len(p.Service.Command) > 0},
	} {
		if s.name == section && !s.isPresent {
			return s.needs
		}
	}
	return ""
}

// CheckThresholdIn is CheckThreshold, but also knows the classes and queues of a profile.
func CheckThresholdIn(t profile.Threshold, p *profile.Profile) error {
	if near := suggestInClass(t.Path, p); near != "" {
		return withSuggestion(t.Path, ErrNoPath, near)
	}
	return cmp.Or(CheckNamesIn(t.Path, p), CheckThreshold(t))
}

// CheckThreshold returns an error if a threshold names an unknown path or an unknown storm outcome.
func CheckThreshold(t profile.Threshold) error {
	if t.Word == "" {
		return CheckPath(t.Path)
	}
	if _, err := (&Result{}).Outcome(t.Path); err != nil {
		return err
	}
	if outcomes := []string{StormStable, StormRecovered, StormMetastable, StormUndecided}; !slices.Contains(outcomes, t.Word) {
		return fmt.Errorf("%q is not a retry storm outcome; want one of %s", t.Word, strings.Join(outcomes, ", "))
	}
	return nil
}
