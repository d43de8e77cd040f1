//go:build servers

package rabbit_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

// shared is a virtual host that the run does not own.
var shared = rabbit.Options{Isolation: topology.IsolationPrefix, Declare: topology.DeclarePolicy, Management: topology.ManagementFull}

func policies(s *topology.Settings) { s.Declare = topology.DeclarePolicy }

// provision provisions a plan as a run with these options does, in the test's virtual host or a
// separate one.
func provision(t *testing.T, b *rabbittest.Broker, runID string, plan *topology.Plan, o rabbit.Options) (admin.Namespace, error) {
	t.Helper()
	m := rabbittest.ManagementConfig(t)
	if o.Management == topology.ManagementNone {
		m = rabbit.ManagementConfig{}
	}
	config := rabbittest.Config(t)
	config.Vhost = b.Driver.Vhost()
	opened := must.Get(rabbit.Open(config, m, o))(t)
	t.Cleanup(opened.Close)
	return opened.Provision(rabbittest.Context(t), runID, plan)
}

func TestRemove_keepsExistingResources(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	plan := b.Build(t, policies)
	before := &topology.Plan{Exchanges: plan.Exchanges[:1], Queues: plan.Queues[:1]}
	must.Do(t, b.Admin.Declare(rabbittest.Context(t), before))
	site := must.Get(provision(t, b, "", plan, shared))(t)
	must.Do(t, site.Remove(rabbittest.Context(t)))
	if err := b.Admin.VerifyPassive(rabbittest.Context(t), before); err != nil {
		t.Errorf("what was there before is gone: %v", err)
	}
	missing, err := b.Admin.Undeclared(rabbittest.Context(t), plan)
	if err != nil || len(missing.Queues) != len(plan.Queues)-1 || len(missing.Exchanges) != len(plan.Exchanges)-1 {
		t.Errorf("left of ours are %d queues (%v)", len(plan.Queues)-1-len(missing.Queues), err)
	}
	if left, err := b.Management.ListNames(rabbittest.Context(t), rabbit.KindPolicies, b.Driver.Vhost(), ""); err != nil || len(left) != 0 {
		t.Errorf("left are the policies %v (%v)", left, err)
	}
}

// Two runs with the same prefix: the second is refused, and must not delete the first one's
// settings.
func TestProvision_refusalKeepsOtherRunsPolicies(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	plan := b.Build(t, policies)
	first := must.Get(provision(t, b, "", plan, shared))(t)
	t.Cleanup(func() { _ = first.Remove(rabbittest.Context(t)) })
	openConsumer(t, b, plan.Work, 1)
	if _, err := provision(t, b, "", plan, shared); !errors.Is(err, admin.ErrInUse) {
		t.Errorf("a second run: %v, want ErrOccupied", err)
	}
	if err := b.Management.CheckEffective(rabbittest.Context(t), b.Driver.Vhost(), plan); err != nil {
		t.Errorf("the first one's settings: %v", err)
	}
}

func TestProvision_namesOverridingPolicy(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	plan := b.Build(t, policies)
	foreign := topology.Policy{
		Name: "foreign", Pattern: "parking", ApplyTo: "queues", Priority: 5000,
		Definition: map[string]any{"message-ttl": 1000},
	}
	must.Do(t, b.Management.PutPolicy(rabbittest.Context(t), b.Driver.Vhost(), foreign))
	_, err := provision(t, b, "", plan, shared)
	if !errors.Is(err, rabbit.ErrPolicyDiffers) {
		t.Fatalf("got %v", err)
	}
	for _, part := range []string{
		`queue "inventory.orders.parking": message-ttl is "1000", intended to be unset`,
		`queue "inventory.orders.parking": overflow is not set, intended "reject-publish"`,
	} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%q is not in: %v", part, err)
		}
	}
	missing, err := b.Admin.Undeclared(rabbittest.Context(t), plan)
	if err != nil || len(missing.Queues) != len(plan.Queues) {
		t.Errorf("the failed provision left something (%v)", err)
	}
}

// Amazon MQ has an operator policy with queue-version in every virtual host.
func TestProvision_operatorPolicies(t *testing.T) {
	t.Parallel()
	b, ctx := rabbittest.Empty(t), rabbittest.Context(t)
	plan := b.Build(t, func(s *topology.Settings) {
		s.Declare, s.QueueType = topology.DeclarePolicy, topology.Classic
		s.DeadLetterStrategy, s.DeliveryLimit = "at-most-once", topology.Unlimited
	})
	must.Do(t, b.Management.PutOperatorPolicy(ctx, b.Driver.Vhost(), "managed", map[string]any{"queue-version": 2}))
	site := must.Get(provision(t, b, "", plan, shared))(t)
	must.Do(t, site.Remove(ctx))

	must.Do(t, b.Management.PutOperatorPolicy(ctx, b.Driver.Vhost(), "managed", map[string]any{"max-length": 10}))
	_, err := provision(t, b, "", plan, shared)
	for _, part := range []string{`(operator policy "managed"): max-length is "10"`, "--set topology.management=none"} {
		if !errors.Is(err, rabbit.ErrPolicyDiffers) || !strings.Contains(err.Error(), part) {
			t.Errorf("%q is not in: %v", part, err)
		}
	}
}

func TestProvision_checksArguments(t *testing.T) {
	t.Parallel()
	b, o := rabbittest.Empty(t), shared
	o.Declare, o.Management = topology.DeclareArguments, topology.ManagementRead
	site := must.Get(provision(t, b, "", b.Build(t, nil), o))(t)
	must.Do(t, site.Remove(rabbittest.Context(t)))
}

// TestProvision_ownsExtraQueues uses a user's policy that would expire the messages in them.
func TestProvision_ownsExtraQueues(t *testing.T) {
	t.Parallel()
	b, ctx := rabbittest.New(t, nil), rabbittest.Context(t)
	general := topology.Policy{Name: "general", Pattern: "^told", ApplyTo: "queues", Priority: 1, Definition: map[string]any{"message-ttl": 1}}
	must.Do(t, b.Management.PutPolicy(ctx, b.Driver.Vhost(), general))
	events := topology.Binding{Exchange: b.Plan.Orders, Queue: "told.1", Key: "#"}
	theirs := must.Get(topology.FromDefinitions([]byte(`{"exchanges": [{"name": "`+b.Plan.Orders+`"}], "queues": [{"name": "q"}]}`), topology.Path{Work: "q", Events: events}))(t)
	plan := b.Build(t, func(s *topology.Settings) { s.Declare = topology.DeclareNone })
	plan.Extra = theirs.Extra
	site := must.Get(provision(t, b, "", plan, rabbit.Options{Isolation: topology.IsolationPredeclared, Declare: topology.DeclareNone, Management: topology.ManagementFull}))(t)
	if bound, err := b.Management.Bound(ctx, b.Driver.Vhost(), events); err != nil || !bound {
		t.Errorf("events do not get there: %v", err)
	}
	must.Do(t, b.Management.CheckEffective(ctx, b.Driver.Vhost(), plan.Extra))
	must.Do(t, site.Remove(ctx))
	if _, err := b.Admin.Depth(ctx, "told.1"); !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("its queue is left: %v", err)
	}
	if left, err := b.Management.ListNames(ctx, rabbit.KindPolicies, b.Driver.Vhost(), ""); err != nil || !slices.Equal(left, []string{"general"}) {
		t.Errorf("left are the policies %v (%v)", left, err)
	}
	if err := b.Admin.VerifyPassive(ctx, b.Plan); err != nil {
		t.Errorf("what was there before is gone: %v", err)
	}
}

func TestProvision_usesPredeclaredQueues(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	plan := b.Build(t, func(s *topology.Settings) { s.Declare = topology.DeclareNone })
	o := rabbit.Options{Isolation: topology.IsolationPredeclared, Declare: topology.DeclareNone, Management: topology.ManagementNone}
	site := must.Get(provision(t, b, "", plan, o))(t)
	if len(site.NotAudited()) == 0 {
		t.Error("without management nothing is reported as not audited")
	}
	must.Do(t, site.Remove(rabbittest.Context(t)))
	fill(t, b, plan.Orders, "order.created", 1) // still there
	if _, err := provision(t, b, "", plan, o); !errors.Is(err, admin.ErrInUse) {
		t.Errorf("a queue that is not empty: %v", err)
	}
}

func TestProvision_reportsMissingPermissions(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	vhost := b.Driver.Vhost()
	user, config := strings.ReplaceAll(vhost, "spillway", "user"), rabbittest.ManagementConfig(t)
	t.Cleanup(func() {
		must.Do(t, b.Management.DeleteUser(context.WithoutCancel(t.Context()), user))
	})
	must.Do(t, b.Management.AddUser(rabbittest.Context(t), user, "pw", "management", vhost, rabbit.Permissions{Configure: "^$", Write: ".*", Read: ".*"}))
	login := rabbittest.Config(t)
	login.Username, login.Password, login.Vhost = user, "pw", vhost
	d := must.Get(rabbit.New(login))(t)
	own := rabbit.NewAdmin(d)
	t.Cleanup(own.Close)
	if err := own.Declare(rabbittest.Context(t), b.Build(t, nil)); !errors.Is(err, broker.ErrPermissionDenied) {
		t.Errorf("declare without the right: %v", err)
	}
	config.Username, config.Password = user, "pw"
	m, err := rabbit.NewManagement(config)
	must.Do(t, err)
	t.Cleanup(m.Close)
	err = m.CreateVhost(rabbittest.Context(t), vhost+"-other", user)
	if !errors.Is(err, broker.ErrPermissionDenied) && !errors.Is(err, broker.ErrLoginRefused) {
		t.Errorf("a virtual host without the tag: %v", err)
	}
	for _, c := range rabbit.Doctor(rabbittest.Context(t), d, m, &shared) {
		if c.Name == "user tags" && (c.OK || c.Fix == "") {
			t.Errorf("the doctor says %+v", c)
		}
	}
}

func TestDoctor_passesHealthyBroker(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	awaitPlugins(t, b)
	checks := rabbit.Doctor(rabbittest.Context(t), b.Driver, b.Management, &shared)
	if len(checks) != 7 {
		t.Errorf("%d checks", len(checks))
	}
	for _, c := range checks {
		if !c.OK || c.Detail == "" || c.Fix != "" {
			t.Errorf("%+v", c)
		}
	}
	if c := rabbit.Doctor(rabbittest.Context(t), b.Driver, nil, &shared); len(c) != 2 || c[1].OK || c[1].Fix == "" {
		t.Errorf("without management: %+v", c)
	}
}

func TestManagement_reportsUnusableAPI(t *testing.T) {
	t.Parallel()
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = io.WriteString(w, "not json")
	}))
	t.Cleanup(broken.Close)
	for name, row := range map[string]struct {
		config rabbit.ManagementConfig
		want   error
	}{
		"nobody listens":    {rabbit.ManagementConfig{URL: "http://guest:secret@" + porttest.Closed(t)}, broker.ErrUnreachable},
		"an internal error": {rabbit.ManagementConfig{URL: broken.URL}, rabbit.ErrManagement},
		"a wrong password": {rabbit.ManagementConfig{
			URL: rabbittest.Variable(t, rabbittest.ManagementVariable), Username: "guest", Password: "secret"}, broker.ErrLoginRefused},
	} {
		m, err := rabbit.NewManagement(row.config)
		must.Do(t, err)
		if _, err = m.Overview(rabbittest.Context(t)); !errors.Is(err, row.want) || strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("%s: %v", name, err)
		}
		m.Close()
	}
	for _, bad := range []string{"", "ftp://x", "http://", "http://user:secret#@x"} {
		if _, err := rabbit.NewManagement(rabbit.ManagementConfig{URL: bad}); !errors.Is(err, rabbit.ErrBadManagementURL) || strings.Contains(err.Error(), "secret") {
			t.Errorf("address %q: %v", bad, err)
		}
	}
}

// awaitPlugins waits until the node reports its plugins, which takes a few seconds after it starts.
func awaitPlugins(t *testing.T, b *rabbittest.Broker) {
	t.Helper()
	rabbittest.Eventually(t, "the node tells of its plugins", func() bool {
		nodes, err := b.Management.Nodes(rabbittest.Context(t))
		return err == nil && len(nodes) > 0 && slices.Contains(nodes[0].Plugins, "rabbitmq_management") && slices.Contains(nodes[0].Plugins, "rabbitmq_prometheus")
	})
}

func TestManagement_readsQueuesAndNodes(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	fill(t, b, b.Plan.Orders, "order.created", 3)
	rabbittest.Eventually(t, "the statistics show the messages", func() bool {
		q, err := b.Management.Queue(rabbittest.Context(t), b.Driver.Vhost(), b.Plan.Work)
		return err == nil && q.Ready == 3 && q.Total == 3 && q.DeadLetterPending == 0
	})
	awaitPlugins(t, b)
	if _, err := b.Management.Queue(rabbittest.Context(t), b.Driver.Vhost(), "absent"); !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("an absent queue: %v", err)
	}
}
