package profile

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Class is a message class: one kind of message in the load.
type Class struct {
	Name     string       `yaml:"name"`
	Share    float64      `yaml:"share"`    // of the rate and of load.backlog, relative to the other classes
	Backlog  int64        `yaml:"backlog"`  // messages of this class that follow load.backlog
	Priority *int         `yaml:"priority"` // nil if not stated; see Load.PriorityOf
	Service  *ServiceTime `yaml:"service"`  // replaces workers.service, except for what all share; may be nil
	Fail     *Fail        `yaml:"fail"`     // replaces workers.fail; may be nil

	// RateLimit is the calls per second that each worker starts for this class, evenly spaced; 0 is no limit. A message
	// waits for it before it gets a handler, in the order of its delivery, and every attempt counts.
	RateLimit float64 `yaml:"rate_limit"`
}

// Limits of load.classes. A quorum queue has no priority above maxPriority.
const (
	maxClasses  = 32
	maxPriority = 31
)

const classesKey = "load.classes"

// withClassKeys adds the keys of a class's service and fail, which are those of the workers, to the key table.
func withClassKeys(table []Field) (all []Field) {
	for _, f := range table {
		all = append(all, f)
		section, isInClass := strings.CutPrefix(f.Path, classesKey+"[].")
		for _, original := range table {
			if key, isBelow := strings.CutPrefix(original.Path, "workers."+section+"."); isInClass && isBelow {
				all = append(all, classKey(original, f.Path+"."+key))
			}
		}
	}
	return all
}

func classKey(f Field, path string) Field {
	f.Doc = "As " + f.Path + ", for this class."
	if slices.Contains([]string{"workers.service.slots", "workers.service.quota", "workers.service.in_transaction"}, f.Path) {
		f.Doc = "Must be " + f.Default + ", because all classes share " + f.Path + "."
	}
	f.Path = path
	f.AtLeast = ""
	return f
}

// IsClassSetting reports whether a key, such as load.classes.0.priority, says how a class is handled. The other keys of
// a class describe the workload.
func IsClassSetting(path string) bool {
	key, isInClass := strings.CutPrefix(tablePath(path), classesKey+"[].")
	section, _, _ := strings.Cut(key, ".")
	return isInClass && slices.Contains([]string{"service", "fail", "priority", "rate_limit"}, section)
}

// ClassNames returns the names of the classes, in their order.
func (l *Load) ClassNames() (names []string) {
	for _, c := range l.Classes {
		names = append(names, c.Name)
	}
	return names
}

// TotalBacklog returns the number of messages that are published before any consumer starts.
func (l *Load) TotalBacklog() int64 {
	total := l.Backlog
	for _, c := range l.Classes {
		total += c.Backlog
	}
	return total
}

// DropBacklogs removes every backlog. A copy of the load keeps its own.
func (l *Load) DropBacklogs() {
	fractions := l.ClassFractions()
	l.Backlog = 0
	l.Classes = slices.Clone(l.Classes)
	for i := range l.Classes {
		l.Classes[i].Backlog = 0
		l.Classes[i].Share = fractions[i]
	}
}

// MixingSets returns the settings that mix every class into another load, in place of its own backlog. A class without a
// share gets the smallest of the others.
func (l *Load) MixingSets() (sets []Set) {
	smallest := 0.0
	for _, c := range l.Classes {
		if c.Share > 0 && (smallest == 0 || c.Share < smallest) {
			smallest = c.Share
		}
	}
	for i, c := range l.Classes {
		sets = append(sets, setTo(classPath(i)+".backlog", 0), setTo(classPath(i)+".share", cmp.Or(c.Share, smallest, 1)))
	}
	return sets
}

// WithClassSettingsOf returns the load, in which each class has the settings of its namesake in other. See IsClassSetting.
func (l Load) WithClassSettingsOf(other *Load) Load {
	l.Classes = slices.Clone(l.Classes)
	for i, c := range l.Classes {
		if k := slices.Index(other.ClassNames(), c.Name); k >= 0 {
			l.Classes[i] = other.Classes[k]
			l.Classes[i].Share = c.Share
			l.Classes[i].Backlog = c.Backlog
		}
	}
	return l
}

// HasPriorities reports whether the messages are published with a priority.
func (l *Load) HasPriorities() bool {
	return slices.ContainsFunc(l.Classes, func(c Class) bool { return c.Priority != nil })
}

// PriorityOf returns the priority of the i-th class, which is 0 unless it is stated.
func (l *Load) PriorityOf(i int) int {
	if p := l.Classes[i].Priority; p != nil {
		return *p
	}
	return 0
}

// HighestPriority returns the highest priority of any class.
func (l *Load) HighestPriority() (highest int) {
	for i := range l.Classes {
		highest = max(highest, l.PriorityOf(i))
	}
	return highest
}

// ClassFractions returns each class's fraction of the scheduled load. If no class has a share, the backlogs count instead.
func (l *Load) ClassFractions() []float64 {
	hasShares := slices.ContainsFunc(l.Classes, func(c Class) bool { return c.Share > 0 })
	fractions := make([]float64, len(l.Classes))
	sum := 0.0
	for i, c := range l.Classes {
		fractions[i] = c.Share
		if !hasShares {
			fractions[i] = float64(c.Backlog)
		}
		sum += fractions[i]
	}
	for i := range fractions {
		fractions[i] /= sum
	}
	return fractions
}

// ForClass returns the workers' settings as they apply to the messages of a class.
func (w Workers) ForClass(c Class) Workers {
	if c.Service != nil {
		shared := w.Service
		w.Service = *c.Service
		w.Service.Slots = shared.Slots
		w.Service.Quota = shared.Quota
		w.Service.InTransaction = shared.InTransaction
	}
	if c.Fail != nil {
		w.Fail = *c.Fail
	}
	return w
}

// WorkersByClass returns the workers' settings for each class, or once if there are no classes.
func (p *Profile) WorkersByClass() (all []Workers) {
	if len(p.Load.Classes) == 0 {
		return []Workers{p.Workers}
	}
	for _, c := range p.Load.Classes {
		all = append(all, p.Workers.ForClass(c))
	}
	return all
}

// HopelessClasses returns the names of the classes of which every call fails, and is retried.
func (p *Profile) HopelessClasses() (names []string) {
	for _, c := range p.Load.Classes {
		if fail := p.Workers.ForClass(c).Fail; fail.Transient+fail.Unknown >= 1 {
			names = append(names, c.Name)
		}
	}
	return names
}

// WorstFail returns the highest fraction of each simulated failure that any class has outside faults.
func (p *Profile) WorstFail() (worst Fail) {
	for _, w := range p.WorkersByClass() {
		worst.Transient = max(worst.Transient, w.Fail.Transient)
		worst.Permanent = max(worst.Permanent, w.Fail.Permanent)
		worst.Refused = max(worst.Refused, w.Fail.Refused)
		worst.Dies = max(worst.Dies, w.Fail.Dies)
		worst.Unknown = max(worst.Unknown, w.Fail.Unknown)
		worst.Time = max(worst.Time, w.Fail.Time)
	}
	return worst
}

// MeanDatabaseTime returns the part of MeanServiceTime that holds a database connection.
func (p *Profile) MeanDatabaseTime() time.Duration {
	if p.Workers.Service.InTransaction {
		return p.MeanServiceTime()
	}
	return p.meanOverClasses(func(s *ServiceTime) time.Duration { return s.Database })
}

// MeanServiceTime returns the mean service time of the scheduled load, over all classes.
func (p *Profile) MeanServiceTime() time.Duration { return p.meanOverClasses((*ServiceTime).MeanTime) }

func (p *Profile) meanOverClasses(timeOf func(*ServiceTime) time.Duration) time.Duration {
	if len(p.Load.Classes) == 0 {
		return timeOf(&p.Workers.Service)
	}
	var mean time.Duration
	workers := p.WorkersByClass()
	for i, fraction := range p.Load.ClassFractions() {
		mean += time.Duration(fraction * float64(timeOf(&workers[i].Service)))
	}
	return mean
}
