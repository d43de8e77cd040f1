package profile

import (
	"fmt"
	"slices"
	"strings"
)

func classPath(i int) string { return fmt.Sprintf("%s.%d", classesKey, i) }

// followClassTimes sets the defaults of each class's service time that depend on its other keys.
func (d *decoder) followClassTimes(p *Profile) {
	for i, c := range p.Load.Classes {
		if c.Service == nil {
			continue
		}
		c.Service.followPercentiles()
		if _, written := d.positions[classPath(i)+".service.max"]; !written {
			c.Service.Max = max(c.Service.Max, c.Service.Min)
		}
	}
}

// checkClasses checks load.classes.
func checkClasses(v *validator) {
	l := &v.Load
	if len(l.Classes) == 0 {
		return
	}
	if v.SendsRequests() {
		v.report(classesKey, "does not apply with request, since the service publishes the messages")
		return
	}
	hasShares := slices.ContainsFunc(l.Classes, func(c Class) bool { return c.Share > 0 })
	if needsShares := !l.BacklogOnly() || l.Backlog > 0; needsShares && !hasShares {
		v.report(classesKey, "every share is 0, so the rate and load.backlog have no class; give one class a share above 0")
	}
	for i := range l.Classes {
		v.checkClass(i)
	}
	if b, isOtherBroker := otherBrokers[v.Broker]; isOtherBroker && l.HasPriorities() {
		first := slices.IndexFunc(l.Classes, func(c Class) bool { return c.Priority != nil })
		v.report(classPath(first)+".priority", "%s has no message priorities; remove the key from each class, or run on RabbitMQ", b.title)
	}
}

func (v *validator) checkClass(i int) {
	const workersOnly = "applies only to spillway's own workers; your service gets {{class}} in its routing key, headers or body"
	l := &v.Load
	c := &l.Classes[i]
	path := classPath(i)
	first := slices.Index(l.ClassNames(), c.Name)
	v.reject("", []rejection{
		{path + ".name", first < i, fmt.Sprintf("%q duplicates item %d", c.Name, first)},
		{path + ".backlog", c.Backlog > 0 && (l.Aggregates.Versions > 1 || l.Schemas.V3Type == SchemaTypeOwn),
			"is not possible with several events per order, which must all have one class; use load.backlog"},
		{path + ".service", c.Service != nil && v.Service.Configured(), workersOnly},
		{path + ".fail", c.Fail != nil && v.Service.Configured(), workersOnly},
		{path + ".rate_limit", c.RateLimit > 0 && v.Service.Configured(), workersOnly},
		{path + ".rate_limit", c.RateLimit > 0 && v.Workers.Batch.Size > 0, "conflicts with workers.batch, whose calls take several messages; use the rate_limit of an item of topology.queues"},
		{path + ".rate_limit", c.RateLimit > 0 && v.Sharded(), "conflicts with order.policy sharded, in which no message overtakes one that waits; use workers.rate_limit"},
		{path + ".service.slots", c.Service != nil && c.Service.Slots > 0, "is shared by all classes; set workers.service.slots"},
		{path + ".service.quota", c.Service != nil && c.Service.Quota > 0, "is shared by all classes; set workers.service.quota"},
		{path + ".service.in_transaction", c.Service != nil && c.Service.InTransaction, "applies to all classes; set workers.service.in_transaction"},
	})
	if s := c.Service; s != nil && s.Max < s.Min {
		v.report(path+".service.max", "%s is below min, which is %s; raise it", durationText(s.Max), durationText(s.Min))
	} else if s != nil {
		v.checkServiceTime(s, path+".service")
	}
	if c.Fail != nil {
		v.checkShareSum(path+".fail", c.Fail.sum())
	}
}

// CheckClassName returns an error unless the load has a class of that name.
func (l *Load) CheckClassName(name string) error {
	return checkName(name, "class", classesKey, l.ClassNames())
}

// checkName returns an error unless name is among the names of the list at key.
func checkName(name, noun, key string, names []string) error {
	switch {
	case slices.Contains(names, name):
		return nil
	case len(names) == 0:
		return fmt.Errorf("%s is no %s, since %s is empty", quoteShort(name), noun, key)
	default:
		return fmt.Errorf("%s is no %s; %s has %s", quoteShort(name), noun, key, strings.Join(names, ", "))
	}
}
