package profile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// followQueues fits the items of topology.queues to the overrides, as fitBounds does for the top level.
func (d *decoder) followQueues(p *Profile) {
	for i, q := range p.Topology.Queues {
		key := QueuePath(i) + ".workers."
		bound := key + "prefetch"
		if q.Workers.Prefetch == nil {
			bound = "workers.prefetch"
		}
		prefetch := stated(q.Workers.Prefetch, p.Workers.Prefetch)
		own := q.Workers.Concurrency
		exceedsPrefetch := own != nil && *own > prefetch && prefetch >= 1
		if !exceedsPrefetch || !d.overridden(bound) || d.overridden(key+"concurrency") {
			continue
		}
		to := strconv.Itoa(prefetch)
		p.Adjusted = append(p.Adjusted, Adjustment{Path: key + "concurrency", From: strconv.Itoa(*own), To: to, Cause: bound, CauseValue: to, IsLowering: true})
		*own = prefetch
	}
	d.noteOwnSettings(p)
}

// noteOwnSettings notes each override of the top level that does not reach some items.
func (d *decoder) noteOwnSettings(p *Profile) {
	for _, f := range keyTable {
		key, isOfItem := strings.CutPrefix(f.Path, queuesKey+"[].")
		isWorkersKey := isOfItem && strings.HasPrefix(key, "workers.")
		replacesTopLevel := isWorkersKey && key != "workers.rate_limit" && key != "workers.breaker"
		if !replacesTopLevel || !d.overridden(key) {
			continue
		}
		var names []string
		for _, q := range p.Topology.Queues {
			if hasOwn := !fieldBelow(&q, key).IsNil(); hasOwn {
				names = append(names, q.Name)
			}
		}
		if len(names) > 0 {
			p.Adjusted = append(p.Adjusted, Adjustment{Cause: key, CauseValue: settingText(structFieldAt(p, key)), Except: strings.Join(names, ", ")})
		}
	}
}

// warnOfSplitRateLimit warns of the first item that cannot use the whole of workers.rate_limit. Each worker process has a
// share of that limit, and the workers are dealt to the processes in turn.
func (d *decoder) warnOfSplitRateLimit(p *Profile) {
	const key = "workers.rate_limit"
	if p.Workers.RateLimit == 0 {
		return
	}
	for _, q := range p.Topology.Queues {
		if workers := p.Workers.ForQueue(q).Count; workers < p.Workers.Processes {
			message := fmt.Sprintf("is split between %d processes, and queue %s has a worker in only %d of them, so it cannot use the whole limit; "+
				"give it a worker for each process, or set workers.processes to 0", p.Workers.Processes, q.Name, workers)
			d.warnings = append(d.warnings, d.positions[key].problem(key, message).String())
			return
		}
	}
}

// checkQueues checks topology.queues.
func checkQueues(v *validator) {
	t := &v.Topology
	if len(t.Queues) == 0 || v.Service.Configured() { // checkBuiltinOnlyKeys refuses the key for a service
		return
	}
	if b, isOtherBroker := otherBrokers[v.Broker]; isOtherBroker {
		v.report(queuesKey, "is not supported on %s; remove the key, or run on RabbitMQ", b.title)
		return
	}
	workers := v.TotalWorkers()
	v.reject("", []rejection{
		{queuesKey, t.TotalQueues() > maxQueues, fmt.Sprintf("has %d queues in all; at most %d are allowed", t.TotalQueues(), maxQueues)},
		{queuesKey, workers > MaxTotalWorkers, fmt.Sprintf("has %d workers in all; at most %d are allowed, so lower a count", workers, MaxTotalWorkers)},
		{"workers.processes", v.Workers.Processes > workers, fmt.Sprintf("%d is above the %d workers of %s; lower it", v.Workers.Processes, workers, queuesKey)},
	})
	v.reject("conflicts with "+queuesKey+": ", []rejection{
		{"order.policy", v.Sharded(), "sharded makes its own work queues, one for each of order.shards; remove one of the two"},
		{"topology.isolation", t.Isolation == "predeclared", "predeclared has one work queue; want vhost or prefix"},
		{"topology.delivery_limit_to", t.DeliveryLimitTo == "retry", "the broker would send a message to a shared tier without the name of its queue; want parking"},
		{"workers.scale.most", v.Workers.Scale.Max > 0, "the autoscaler follows the depth of one work queue; want 0"},
	})
	for i := range t.Queues {
		v.checkQueue(i)
	}
	for i, c := range v.Load.Classes {
		if t.QueueOfClass(c.Name) < 0 {
			v.report(classPath(i)+".name", "%q is in no queue; add it to the classes of an item of %s", c.Name, queuesKey)
		}
	}
}

func (v *validator) checkQueue(i int) {
	t := &v.Topology
	q := &t.Queues[i]
	path := QueuePath(i)
	if first := slices.Index(t.QueueNames(), q.Name); first < i {
		v.report(path+".name", "%q duplicates item %d", q.Name, first)
	}
	if own, prefetch := q.Workers.Concurrency, stated(q.Workers.Prefetch, v.Workers.Prefetch); own != nil && *own > prefetch {
		v.report(path+".workers.concurrency", "%d is above the item's prefetch, which is %d; lower it or raise %s.workers.prefetch", *own, prefetch, path)
	}
	if v.checkQueueClasses(i) && !v.queueGetsMessages(i) {
		v.report(path, "queue %s gets no message; give it a class that has a share or a backlog, and that no other item takes", q.Name)
	}
}

// checkQueueClasses reports whether the classes that an item names exist, and are in no earlier item.
func (v *validator) checkQueueClasses(i int) (areValid bool) {
	t := &v.Topology
	before := len(v.d.problems)
	for k, class := range t.Queues[i].Classes {
		path := fmt.Sprintf("%s.classes.%d", QueuePath(i), k)
		if err := v.Load.CheckClassName(class); err != nil {
			v.report(path, "%v", err)
		} else if first := t.QueueOfClass(class); first < i {
			v.report(path, "%q is also in queue %s; a class has one queue", class, t.Queues[first].Name)
		}
	}
	return len(v.d.problems) == before
}

func (v *validator) queueGetsMessages(i int) bool {
	l := &v.Load
	sharesCount := !l.BacklogOnly() || l.Backlog > 0
	return slices.ContainsFunc(v.ClassesOfQueue(i), func(k int) bool {
		if len(l.Classes) == 0 {
			return true
		}
		return l.Classes[k].Backlog > 0 || (sharesCount && l.Classes[k].Share > 0)
	})
}

// CheckQueueName returns an error unless topology.queues has an item of that name.
func (t *Topology) CheckQueueName(name string) error {
	return checkName(name, "queue", queuesKey, t.QueueNames())
}
