package userservice

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/settings"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
)

// queueConsumers is the part that learns which processes of a service consume each queue, and which message classes
// they first get from it. It is safe for concurrent use.
type queueConsumers struct {
	lifecycle.None

	service *service
	classOf func(seq int64) int // nil unless the classes may reach different queues

	mu          sync.Mutex          // guards all below
	connections map[int]*consuming  // the open ones, by number
	processes   map[string][]string // by queue
	classes     map[string][]string // by queue
	delivered   sparse.Table[bool]
}

// consuming is a connection of the service.
type consuming struct {
	port   int
	queues []string // at most maxProbed
}

// addQueueConsumers adds that part if the service may have several queues, or several kinds of process.
func (ev *evidence) addQueueConsumers() {
	svc := ev.service
	if !svc.proxies.tapNamesDeliveries() || (!ev.Profile.RoutesByClass() && !svc.hasFurtherProcesses()) {
		return
	}

	c := &queueConsumers{service: svc, connections: map[int]*consuming{}, processes: map[string][]string{}, classes: map[string][]string{}}
	if ev.Profile.RoutesByClass() {
		c.classOf = settings.ClassOf(&ev.Profile.Load, ev.wiring.Seed)
	}
	ev.wiring.Add(c)
}

// Observe implements wiretap.Observer.
func (c *queueConsumers) Observe(e *wiretap.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch e.Kind {
	case wiretap.Connected:
		c.connections[e.Connection] = &consuming{port: e.ClientPort}
	case wiretap.Disconnected:
		delete(c.connections, e.Connection)
	case wiretap.Consuming, wiretap.Delivered:
		if connection := c.connections[e.Connection]; connection != nil && len(connection.queues) < maxProbed {
			connection.queues = withName(connection.queues, e.Queue)
		}
		if e.Kind == wiretap.Delivered {
			c.recordClass(e)
		}
	default:
	}
}

// recordClass records the queue of a message's first delivery. The caller holds mu.
func (c *queueConsumers) recordClass(e *wiretap.Event) {
	isOfLoad := e.Seq >= 0 && slices.Contains(c.service.Plan.LoadQueues(), e.Queue)
	if c.classOf == nil || !isOfLoad || c.delivered.At(e.Seq) {
		return
	}

	c.delivered.Set(e.Seq, true)
	c.classes[e.Queue] = withName(c.classes[e.Queue], c.service.Profile.Load.Classes[c.classOf(e.Seq)].Name)
}

func withName(names []string, name string) []string {
	if i, found := slices.BinarySearch(names, name); !found {
		return slices.Insert(names, i, name)
	}
	return names
}

// Start implements lifecycle.Part. With sut.Env.AwaitInstances, it refuses a load that more instances would not help.
func (c *queueConsumers) Start(ctx context.Context) error {
	if !c.service.AwaitInstances {
		return nil
	}

	deadline := time.Now().Add(instancesTimeout)
	for {
		instancesConsume := c.findProcesses()
		refusal := c.refusal()
		if refusal == "" {
			return nil
		}
		if soon := time.Now().Add(routeTimeout); instancesConsume && soon.Before(deadline) { // they have started, and may subscribe to more
			deadline = soon
		}
		if time.Now().After(deadline) || !broker.Wait(ctx, instancesPoll) {
			return exit.Usage(errors.New(refusal))
		}
	}
}

// refusal returns why the service cannot be planned, or "".
func (c *queueConsumers) refusal() string {
	queues := c.service.Plan.LoadQueues()
	for _, queue := range queues {
		consumer := result.ServiceConsumer{Queue: queue}
		c.describe(&consumer)
		if !consumer.FollowsCount(len(queues) > 1) {
			return "cannot be planned: " + consumer.PlanRefusal()
		}
	}
	return ""
}

// Measure implements lifecycle.Part.
func (c *queueConsumers) Measure(context.Context, time.Duration) { c.findProcesses() }

// findProcesses finds the process of each open connection, and reports whether an instance consumes any queue.
func (c *queueConsumers) findProcesses() (instancesConsume bool) {
	port, _ := strconv.Atoi(c.service.proxies.tap.Port()) // it is a number
	names := c.service.processes.ClientsOf(port)

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, connection := range c.connections {
		name, isKnown := names[connection.port]
		if !isKnown {
			continue
		}
		for _, queue := range connection.queues {
			c.processes[queue] = withName(c.processes[queue], name)
			instancesConsume = instancesConsume || name == profile.ProcessMain
		}
	}
	return instancesConsume
}

// Report implements lifecycle.Part. res.Service must be set.
func (c *queueConsumers) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	for i := range res.Service.Consumers {
		c.describe(&res.Service.Consumers[i])
	}
}

func (c *queueConsumers) describe(consumer *result.ServiceConsumer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	consumer.Classes = slices.Clone(c.classes[consumer.Queue])
	consumer.Processes = slices.Clone(c.processes[consumer.Queue])
	if !c.service.hasFurtherProcesses() {
		consumer.Processes = []string{profile.ProcessMain}
	}
}
