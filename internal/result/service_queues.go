package result

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// This file describes the queues from which a user's service consumes the load.

// ClassQueues returns the consumers of those queues if the service takes its classes from several, and otherwise nil.
func (s *UserService) ClassQueues() []ServiceConsumer {
	if s == nil {
		return nil
	}

	all := slices.DeleteFunc(slices.Clone(s.Consumers), func(c ServiceConsumer) bool { return len(c.Classes) == 0 })
	if len(all) < 2 {
		return nil
	}
	return all
}

// QueueBeyondCount returns the consumers of a queue of the load that service.count does not multiply, or nil.
// workQueue is service.queue.
func (s *UserService) QueueBeyondCount(workQueue string) *ServiceConsumer {
	if s == nil {
		return nil
	}

	isOneOfSeveral := s.ClassQueues() != nil
	for i, c := range s.Consumers {
		isOfLoad := c.Queue == workQueue || len(c.Classes) > 0
		if isOfLoad && !c.FollowsCount(isOneOfSeveral) {
			return &s.Consumers[i]
		}
	}
	return nil
}

// FollowsCount reports whether more instances add consumers to the queue. If its processes were not seen, that is
// assumed only of a service's only queue.
func (c *ServiceConsumer) FollowsCount(isOneOfSeveral bool) bool {
	if len(c.Processes) == 0 {
		return !isOneOfSeveral
	}
	return slices.Contains(c.Processes, profile.ProcessMain)
}

// ProcessesText names the keys of the processes that consume the queue.
func (c *ServiceConsumer) ProcessesText() string {
	if len(c.Processes) == 0 {
		return "a process that was not identified"
	}

	keys := make([]string, len(c.Processes))
	for i, name := range c.Processes {
		keys[i] = "service.also." + name
		if name == profile.ProcessMain {
			keys[i] = "service.command"
		}
	}
	return strings.Join(keys, " and ")
}

// PlanRefusal says why a plan cannot size a service that has this queue, and what to do.
func (c *ServiceConsumer) PlanRefusal() string {
	return fmt.Sprintf("the queue %q is consumed by %s, and a plan chooses service.count, which multiplies only service.command; "+
		"plan each queue with a profile of its own, or find the rate that they sustain together with `spillway search`", c.Queue, c.ProcessesText())
}
