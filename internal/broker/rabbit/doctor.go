package rabbit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// Names of the checks that a run also makes.
const (
	nameManagement = "management API"
	nameTags       = "user tags"
)

// neededFlags maps the feature flags that the topology needs to what they are needed for. Newer
// brokers always enable them and may not list them.
var neededFlags = map[string]string{
	"quorum_queue": "quorum queues",
	"stream_queue": "at-least-once dead-lettering (RabbitMQ 3.10 to 3.11)",
}

// Check implements admin.Broker.
func (b *Broker) Check(ctx context.Context) []admin.Check {
	return Doctor(ctx, b.driver, b.management, &b.options)
}

// Doctor tests everything that a run with these options needs from the broker and returns all
// results, passed and failed. management may be nil.
func Doctor(ctx context.Context, d *Driver, management *Management, o *Options) []admin.Check {
	checks := []admin.Check{checkServer(ctx, d)}
	if size, applies := checkMessageSize(ctx, d, o); applies {
		checks = append(checks, size)
	}

	managementCheck := checkManagement(ctx, management)
	managementCheck.Optional = !o.needsManagement()
	checks = append(checks, managementCheck)
	if !managementCheck.OK {
		return checks
	}
	return append(checks,
		checkTags(ctx, management, o),
		checkPermissions(ctx, d, management),
		checkPlugins(ctx, management),
		checkFlags(ctx, management),
		checkAlarms(ctx, management),
	)
}

// unread returns a check that could not be made. A run does not need the tag that it takes.
func unread(c admin.Check, err error, tag string) admin.Check {
	c.Optional = c.Optional || errors.Is(err, broker.ErrLoginRefused) || errors.Is(err, broker.ErrPermissionDenied)
	return c.Failed(err, "to check this, give the user the "+tag+" tag")
}

func checkServer(ctx context.Context, d *Driver) admin.Check {
	c := admin.Check{Name: "broker"}
	product, version, err := d.Server(ctx)
	if err != nil {
		return c.Failed(err, "a run needs a reachable RabbitMQ 3.10 or later")
	}
	return c.Passed("%s %s at %s", product, version, d)
}

func checkManagement(ctx context.Context, m *Management) admin.Check {
	if m == nil {
		return managementFailed(errors.New("no address was given with --management"))
	}
	o, err := m.Overview(ctx)
	if err != nil {
		return managementFailed(err)
	}
	return admin.Check{Name: nameManagement}.Passed("%s %s at %s", o.Product, o.Version, m)
}

func checkTags(ctx context.Context, m *Management, o *Options) admin.Check {
	tags, err := m.Tags(ctx)
	if err != nil {
		return admin.Check{Name: nameTags, Optional: !o.needsManagement()}.Failed(err, "give the user at least the management tag")
	}
	return judgeTags(m.Username(), tags, o)
}

func checkPermissions(ctx context.Context, d *Driver, m *Management) admin.Check {
	c := admin.Check{Name: "rights"}
	r, err := m.Permissions(ctx, d.Vhost(), d.Username())
	fix := fmt.Sprintf("rabbitmqctl set_permissions -p %q %q '.*' '.*' '.*'", d.Vhost(), d.Username())
	detail := fmt.Sprintf("user %q may configure %q, write %q, read %q in virtual host %q", d.Username(), r.Configure, r.Write, r.Read, d.Vhost())
	switch {
	case errors.Is(err, admin.ErrNotFound):
		return c.Unmet(fix, "user %q has no permissions in virtual host %q", d.Username(), d.Vhost())
	case err != nil:
		return unread(c, err, "administrator")
	case r.Configure == "" || r.Write == "" || r.Read == "":
		return c.Unmet(fix, "%s", detail)
	default:
		return c.Passed("%s", detail)
	}
}

// Node statistics are several seconds old. So a node that has just started may not list all its
// plugins yet, and one may still show an alarm that has ended.
const (
	nodeStatisticsAge  = 6 * time.Second
	nodeStatisticsPoll = 250 * time.Millisecond
)

// findNode returns the nodes, and the index of the first that matches even in fresh statistics, or -1.
func findNode(ctx context.Context, m *Management, matches func(Node) bool) (nodes []Node, index int, err error) {
	for start := time.Now(); ; {
		if nodes, err = m.Nodes(ctx); err != nil {
			return nil, -1, err
		}
		index = slices.IndexFunc(nodes, matches)
		if index < 0 || time.Since(start) > nodeStatisticsAge || !broker.Wait(ctx, nodeStatisticsPoll) {
			return nodes, index, nil
		}
	}
}

func checkPlugins(ctx context.Context, m *Management) admin.Check {
	c := admin.Check{Name: "plugins", Optional: true} // the plugin only provides the broker's own metrics
	nodes, i, err := findNode(ctx, m, func(n Node) bool { return n.Running && !slices.Contains(n.Plugins, "rabbitmq_prometheus") })
	switch {
	case err != nil:
		return unread(c, err, "monitoring")
	case i >= 0:
		return c.Unmet("rabbitmq-plugins enable rabbitmq_prometheus",
			"node %s lacks the rabbitmq_prometheus plugin, which provides the broker's metrics", nodes[i].Name)
	default:
		return c.Passed("rabbitmq_management and rabbitmq_prometheus are enabled on every node (%d)", len(nodes))
	}
}

func checkFlags(ctx context.Context, m *Management) admin.Check {
	c := admin.Check{Name: "feature flags"}
	flags, err := m.FeatureFlags(ctx)
	if err != nil {
		return unread(c, err, "administrator")
	}
	var missing []string
	for _, f := range flags {
		if purpose, needed := neededFlags[f.Name]; needed && f.State != "enabled" {
			missing = append(missing, fmt.Sprintf("%s is %s, needed for %s", f.Name, f.State, purpose))
		}
	}
	if len(missing) > 0 {
		return c.Unmet("rabbitmqctl enable_feature_flag all", "%s", strings.Join(missing, "; "))
	}
	return c.Passed("all required flags are enabled")
}

func checkAlarms(ctx context.Context, m *Management) admin.Check {
	c := admin.Check{Name: "alarms"}
	nodes, i, err := findNode(ctx, m, func(n Node) bool { return n.MemoryAlarm || n.DiskAlarm })
	switch {
	case err != nil:
		return unread(c, err, "monitoring")
	case i >= 0:
		return c.Unmet("free memory or disk, or raise vm_memory_high_watermark or lower disk_free_limit",
			"node %s has an alarm (memory %v, disk %v): publishers are blocked", nodes[i].Name, nodes[i].MemoryAlarm, nodes[i].DiskAlarm)
	default:
		return c.Passed("none")
	}
}
