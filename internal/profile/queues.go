package profile

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Queue is an item of topology.queues: one work queue, or several that are alike, with workers of their own.
type Queue struct {
	Name    string       `yaml:"name"`
	Classes []string     `yaml:"classes"` // empty for those that no other item names
	Workers QueueWorkers `yaml:"workers"`
	Count   int          `yaml:"count"` // of queues
}

// QueueWorkers are the settings in which an item's workers differ from the top level. A nil pointer is no difference.
type QueueWorkers struct {
	Count       *int         `yaml:"count"` // for each of the item's queues
	Prefetch    *int         `yaml:"prefetch"`
	Concurrency *int         `yaml:"concurrency"`
	RateLimit   float64      `yaml:"rate_limit"` // in addition to that of the top level
	Breaker     QueueBreaker `yaml:"breaker"`
}

// QueueBreaker is a Breaker whose keys may be left to the top level.
type QueueBreaker struct {
	Enabled        *bool          `yaml:"enabled"`
	FailureRatio   *float64       `yaml:"failure_ratio"`
	Window         *time.Duration `yaml:"window"`
	MinSamples     *int           `yaml:"min_samples"`
	OpenFor        *time.Duration `yaml:"open_for"`
	HalfOpenProbes *int           `yaml:"half_open_probes"`
}

// Limits of topology.queues.
const (
	maxQueues       = 1000
	MaxTotalWorkers = 2000
)

const queuesKey = "topology.queues"

// QueuePath returns the key of the i-th item of topology.queues.
func QueuePath(i int) string { return fmt.Sprintf("%s.%d", queuesKey, i) }

// IsQueueCount reports whether a key, such as topology.queues.0.count, sets a number of queues.
func IsQueueCount(path string) bool { return tablePath(path) == queuesKey+"[].count" }

// withQueueBreakerKeys adds the keys of an item's breaker, which are those of the workers, to the key table.
func withQueueBreakerKeys(table []Field) (all []Field) {
	const section = queuesKey + "[].workers.breaker"
	for _, f := range table {
		all = append(all, f)
		for _, original := range table {
			if key, isBelow := strings.CutPrefix(original.Path, "workers.breaker."); isBelow && f.Path == section {
				all = append(all, Field{Path: section + "." + key, Doc: "Replaces " + original.Path + " for this group.", Range: original.Range})
			}
		}
	}
	return all
}

// QueueNames returns the names of the items of topology.queues.
func (t *Topology) QueueNames() (names []string) {
	for _, q := range t.Queues {
		names = append(names, q.Name)
	}
	return names
}

// TotalQueues returns the number of queues in topology.queues.
func (t *Topology) TotalQueues() (n int) {
	for _, q := range t.Queues {
		n += q.Count
	}
	return n
}

// QueueOfClass returns the index of the item that takes a class, or -1. A load without classes has the class "".
func (t *Topology) QueueOfClass(name string) int {
	if i := slices.IndexFunc(t.Queues, func(q Queue) bool { return slices.Contains(q.Classes, name) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(t.Queues, func(q Queue) bool { return len(q.Classes) == 0 })
}

// QueueByClass returns the index of the item that takes each class. A load without classes counts as one.
func (p *Profile) QueueByClass() (items []int) {
	if len(p.Load.Classes) == 0 {
		return []int{p.Topology.QueueOfClass("")}
	}
	for _, c := range p.Load.Classes {
		items = append(items, p.Topology.QueueOfClass(c.Name))
	}
	return items
}

// ClassesOfQueue returns the indexes in QueueByClass of the classes that the i-th item takes.
func (p *Profile) ClassesOfQueue(i int) (classes []int) {
	for class, item := range p.QueueByClass() {
		if item == i {
			classes = append(classes, class)
		}
	}
	return classes
}

// ForQueue returns the settings of an item's workers. Count is that of all its queues, and RateLimit its own.
func (w Workers) ForQueue(q Queue) Workers {
	own := &q.Workers
	w.Count = q.Count * stated(own.Count, w.Count)
	w.Prefetch = stated(own.Prefetch, w.Prefetch)
	w.Concurrency = min(w.Prefetch, stated(own.Concurrency, w.Concurrency))
	w.AckBatch = min(w.Prefetch, w.AckBatch)
	w.RateLimit = own.RateLimit
	w.Breaker = Breaker{
		Enabled:        stated(own.Breaker.Enabled, w.Breaker.Enabled),
		FailureRatio:   stated(own.Breaker.FailureRatio, w.Breaker.FailureRatio),
		Window:         stated(own.Breaker.Window, w.Breaker.Window),
		MinSamples:     stated(own.Breaker.MinSamples, w.Breaker.MinSamples),
		OpenFor:        stated(own.Breaker.OpenFor, w.Breaker.OpenFor),
		HalfOpenProbes: stated(own.Breaker.HalfOpenProbes, w.Breaker.HalfOpenProbes),
	}
	return w
}

func stated[T any](own *T, otherwise T) T {
	if own == nil {
		return otherwise
	}
	return *own
}

// WorkersByQueue returns the workers' settings for each item of topology.queues, or once if there is none.
func (p *Profile) WorkersByQueue() (all []Workers) {
	if len(p.Topology.Queues) == 0 {
		return []Workers{p.Workers}
	}
	for _, q := range p.Topology.Queues {
		all = append(all, p.Workers.ForQueue(q))
	}
	return all
}

// TotalWorkers returns the number of workers at the start, over all queues.
func (p *Profile) TotalWorkers() int { return p.sumOverWorkers(func(*Workers) int { return 1 }) }

// HasSeveralWorkers reports whether a run can have more than one built-in worker.
func (p *Profile) HasSeveralWorkers() bool {
	return !p.Service.Configured() && max(p.TotalWorkers(), p.Workers.Scale.Max) > 1
}

// TotalHandlers returns the number of their handlers.
func (p *Profile) TotalHandlers() int {
	return p.sumOverWorkers(func(w *Workers) int { return w.Concurrency })
}

// TotalPrefetch returns the sum of their prefetch limits.
func (p *Profile) TotalPrefetch() int {
	return p.sumOverWorkers(func(w *Workers) int { return w.Prefetch })
}

func (p *Profile) sumOverWorkers(each func(*Workers) int) (sum int) {
	for _, w := range p.WorkersByQueue() {
		sum += w.Count * each(&w)
	}
	return sum
}

// FirstBreaker returns the first circuit breaker that is enabled, and its key. Without one, it returns a disabled one.
func (p *Profile) FirstBreaker() (b Breaker, key string) {
	if len(p.Topology.Queues) == 0 {
		return p.Workers.Breaker, "workers.breaker"
	}
	all := p.WorkersByQueue()
	i := max(0, slices.IndexFunc(all, func(w Workers) bool { return w.Breaker.Enabled }))
	return all[i].Breaker, QueuePath(i) + ".workers.breaker"
}

// HasBreaker reports whether any of the built-in workers has a circuit breaker.
func (p *Profile) HasBreaker() bool {
	b, _ := p.FirstBreaker()
	return b.Enabled
}

// OfQueue returns the i-th item as a profile with one work queue, in which other classes get no message. Its load keeps
// the rate of the whole.
func (p *Profile) OfQueue(i int) *Profile {
	part := *p
	part.Workers = p.Workers.ForQueue(p.Topology.Queues[i])
	part.Topology.Queues = nil
	part.Load.Classes = slices.Clone(p.Load.Classes)
	for k := range part.Load.Classes {
		if c := &part.Load.Classes[k]; p.Topology.QueueOfClass(c.Name) != i {
			c.Share = 0
			c.Backlog = 0
		}
	}
	return &part
}

// WithPoolSize returns the profile with another workers.pool_size, and notes the reason in Adapted.
func (p *Profile) WithPoolSize(size int, reason string) *Profile {
	adapted := *p
	adapted.Workers.PoolSize = size
	adapted.Adapted = append(slices.Clone(p.Adapted), fmt.Sprintf("workers.pool_size=%d: %s", size, reason))
	return &adapted
}
