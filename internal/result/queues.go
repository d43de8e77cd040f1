package result

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// Queue holds the measures of one item of topology.queues, over all of its queues.
type Queue struct {
	Messages    QueueMessages    `json:"messages"`
	OldestAge   ClassAges        `json:"oldest_age_seconds"` // of any of its messages, also in a retry tier
	Depth       *QueueDepth      `json:"depth"`              // null if no poll succeeded during the load
	Utilization QueueUtilization `json:"utilization"`
	Bottleneck  *Bottleneck      `json:"bottleneck"`          // why its messages waited for its workers
	Unhandled   *Unhandled       `json:"unhandled,omitempty"` // without latencies
}

// QueueMessages are the counts of an item, as ClassMessages are those of a class.
type QueueMessages struct {
	Applied *int64 `json:"applied"`
}

// QueueDepth is the sum of the ready messages in an item's queues, polled once a second.
type QueueDepth struct {
	Mean float64 `json:"mean"` // during the measured load
	Max  float64 `json:"max"`  // in the entire run
}

// QueueUtilization is the Utilization of an item's handlers.
type QueueUtilization struct {
	Handlers       *float64      `json:"handlers"`
	Admission      *float64      `json:"admission"`
	AttemptSeconds *float64      `json:"attempt_seconds"`
	WhileWaiting   *WhileWaiting `json:"while_waiting"`
}

// QueuePath returns the path of a measure for one item of topology.queues.
func QueuePath(queue, path string) string { return "queues." + queue + "." + path }

// SplitQueue is the inverse of QueuePath. For any other path, queue is "".
func SplitQueue(queuePath string) (queue, path string) { return splitNamed("queues.", queuePath) }

// QueueNames returns the names of the items in the order of the profile.
func (r *Result) QueueNames() []string {
	if len(r.Queues) == 0 {
		return nil
	}
	return inOrder(r.Queues, profile.Recorded(r.Profile).Topology.QueueNames())
}

// CountByQueue sets the counts of each item, from those of its classes or of all messages.
func CountByQueue(r *Result, p *profile.Profile) {
	for name, q := range r.Queues {
		q.Messages.Applied = appliedIn(r, p, slices.Index(p.Topology.QueueNames(), name))
	}
}

func appliedIn(r *Result, p *profile.Profile, item int) *int64 {
	total, isKnown, _ := r.Lookup("messages.applied")
	if !isKnown || r.Messages.NotAudited > 0 {
		return nil
	}
	if len(p.Load.Classes) == 0 {
		return new(int64(total))
	}
	var sum int64
	for _, i := range p.ClassesOfQueue(item) {
		switch c := r.Classes[p.Load.Classes[i].Name]; {
		case c == nil: // it got no message
		case c.Messages.Applied == nil:
			return nil
		default:
			sum += *c.Messages.Applied
		}
	}
	return &sum
}

// splitNamed splits a path below a section whose keys are names.
func splitNamed(section, whole string) (name, path string) {
	below, isInSection := strings.CutPrefix(whole, section)
	if name, path, found := strings.Cut(below, "."); isInSection && found {
		return name, path
	}
	return "", whole
}

func inOrder[T any](byName map[string]T, order []string) []string {
	return slices.SortedFunc(maps.Keys(byName), func(a, b string) int {
		return cmp.Or(slices.Index(order, a)-slices.Index(order, b), strings.Compare(a, b))
	})
}

// CheckNamesIn returns an error if a path names a class or a queue that the profile does not have.
func CheckNamesIn(path string, p *profile.Profile) error {
	if class, _ := SplitClass(path); class != "" {
		err := p.Load.CheckClassName(class)
		if near := suggestWithoutClass(path, p); err != nil && near != "" {
			return fmt.Errorf("%w; did you mean %q?", err, profile.ShortPath(near))
		}
		return err
	}
	if queue, _ := SplitQueue(path); queue != "" {
		return p.Topology.CheckQueueName(queue)
	}
	return nil
}
