package rabbit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// Unbind returns a disruption that removes the bindings of the target's queues. It implements
// admin.Breakable.
func (ns *namespace) Unbind(target admin.Target) admin.Disruption {
	queues := target.Queues(ns.plan)
	bindings := slices.DeleteFunc(slices.Clone(ns.plan.Bindings), func(b topology.Binding) bool { return !slices.Contains(queues, b.Queue) })
	restore := func(ctx context.Context) (err error) {
		for _, b := range bindings {
			err = errors.Join(err, ns.admin.Bind(ctx, b))
		}
		return err
	}
	return admin.Disruption{
		Inject: admin.Reversible(forEachItem(bindings, ns.admin.Unbind), restore),
		Ping:   func(ctx context.Context) error { return ns.checkBindings(ctx, bindings) },
	}
}

var errNotBound = errors.New("the binding does not exist")

// checkBindings checks that the bindings exist. Without the management API it checks only that the
// broker responds.
func (ns *namespace) checkBindings(ctx context.Context, bindings []topology.Binding) error {
	if ns.Management == nil {
		_, _, err := ns.broker.driver.Server(ctx)
		return err
	}
	return forEachItem(bindings, func(ctx context.Context, b topology.Binding) error {
		bound, err := ns.Bound(ctx, ns.Scope(), b)
		if err == nil && !bound {
			err = errNotBound
		}
		return err
	})(ctx)
}

// FillParking implements admin.Breakable by setting max-length to 0 in the queue's policy.
func (ns *namespace) FillParking() admin.Disruption {
	policies := policiesOf(ns.plan, admin.Parking)
	return ns.changePolicies(policies, func(ctx context.Context, p topology.Policy) error {
		p.Definition = maps.Clone(p.Definition)
		p.Definition["max-length"] = int64(0)
		return ns.PutPolicy(ctx, ns.Scope(), p)
	})
}

// RemoveDelays implements admin.Breakable by deleting the policies of the retry tiers.
func (ns *namespace) RemoveDelays() admin.Disruption {
	return ns.changePolicies(policiesOf(ns.plan, admin.RetryTiers), func(ctx context.Context, p topology.Policy) error {
		return ns.DeletePolicy(ctx, ns.Scope(), p.Name)
	})
}

// policiesOf returns the policies of the target's queues.
func policiesOf(p *topology.Plan, target admin.Target) (all []topology.Policy) {
	queues := target.Queues(p)
	for _, policy := range p.Policies {
		if slices.ContainsFunc(queues, regexp.MustCompile(policy.Pattern).MatchString) { // the plan has quoted the pattern
			all = append(all, policy)
		}
	}
	return all
}

// changePolicies returns a disruption that applies change to each policy and restores them on
// release.
func (ns *namespace) changePolicies(policies []topology.Policy, change func(context.Context, topology.Policy) error) admin.Disruption {
	restore := forEachItem(policies, func(ctx context.Context, p topology.Policy) error { return ns.PutPolicy(ctx, ns.Scope(), p) })
	return admin.Disruption{
		Inject: admin.Reversible(forEachItem(policies, change), restore),
		Ping:   func(ctx context.Context) error { return ns.CheckEffective(ctx, ns.Scope(), ns.plan) },
	}
}

// forEachItem returns a function that calls do for each item in order, and stops at the first error.
func forEachItem[T any](items []T, do func(context.Context, T) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, item := range items {
			if err := do(ctx, item); err != nil {
				return err
			}
		}
		return nil
	}
}

// Stuck returns how many dead letters the work queues hold because their target has not confirmed
// them, or 0 if that is unknown. It implements admin.Breakable.
func (ns *namespace) Stuck(ctx context.Context) int64 {
	if ns.Management == nil {
		return 0
	}
	var stuck int64
	for _, q := range ns.detailsOf(ctx, ns.plan.WorkQueues()) {
		stuck += int64(q.DeadLetterPending)
	}
	return stuck
}

// detailsOf returns the statistics of each queue. They are zero for one that could not be read.
func (ns *namespace) detailsOf(ctx context.Context, queues []string) []QueueDetails {
	all := make([]QueueDetails, len(queues))
	_ = concurrently(ctx, queues, func(i int, name string) error { // fails only with ctx
		all[i], _ = ns.Queue(ctx, ns.Scope(), name)
		return nil
	})
	return all
}

var errDegraded = errors.New("the cluster is degraded")

// CheckHealth returns an error unless every node sees all others, and each work queue has a leader
// and all its replicas online. It implements admin.Breakable.
func (ns *namespace) CheckHealth(ctx context.Context) error {
	if _, _, err := ns.broker.driver.Server(ctx); err != nil {
		return err
	}
	if _, down := ns.Management.NodesDownRange(ctx); down > 0 {
		return fmt.Errorf("%w: a node sees %d nodes as down", errDegraded, down)
	}
	return concurrently(ctx, ns.plan.WorkQueues(), func(_ int, name string) error {
		q, err := ns.Queue(ctx, ns.Scope(), name)
		if err == nil && (len(q.Online) < len(q.Members) || q.Leader == "") {
			err = fmt.Errorf("%w: queue %q has %d of %d members online, and leader %q", errDegraded, name, len(q.Online), len(q.Members), q.Leader)
		}
		return err
	})
}

// Leader returns the node that leads the first work queue. It implements admin.Breakable.
func (ns *namespace) Leader(ctx context.Context) (string, error) {
	q, err := ns.Queue(ctx, ns.Scope(), ns.plan.Work)
	return q.Leader, err
}

// NodesDown returns how many nodes are down, according to the node that sees the most running. It
// implements admin.Breakable.
func (ns *namespace) NodesDown(ctx context.Context) int {
	down, _ := ns.Management.NodesDownRange(ctx)
	return down
}

// connectionPrefix starts the name of every connection that spillway opens.
const connectionPrefix = "spillway"

var errSharedVhost = errors.New("external clients cannot be identified in a virtual host that the run did not create")

// sharesVhost reports whether the virtual host may have clients that are not part of the run.
func (ns *namespace) sharesVhost() bool { return !ns.ownVhost && !ns.broker.options.Dedicated }

// CloseExternalClients closes the connections of clients other than spillway, such as the user's
// service. They are recognised by using the run's login, or any on a dedicated broker, but not one of
// spillway's connection names. It implements admin.Breakable.
func (ns *namespace) CloseExternalClients(ctx context.Context) (int, error) {
	if ns.sharesVhost() {
		return 0, errSharedVhost
	}
	return ns.closeWhere(ctx, ns.Scope(), ns.isExternal)
}

func (ns *namespace) isExternal(c listedConnection) bool {
	return (ns.broker.options.Dedicated || c.User == ns.driver.Username()) && !strings.HasPrefix(c.ProvidedName, connectionPrefix)
}

// nameFilter selects the connections whose name has one of the prefixes and the suffix.
type nameFilter struct {
	prefixes []string // empty matches every name, whatever its suffix
	suffix   string   // the run id, as connectionName appends it
}

func (n *nameFilter) matches(name string) bool {
	return len(n.prefixes) == 0 || (strings.HasSuffix(name, n.suffix) && slices.ContainsFunc(n.prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }))
}

// ConnectionCloser returns a function that closes the run's connections whose names have one of the
// prefixes. It uses eval, which runs Erlang code in the broker, or else the management API; with
// neither, it returns nil. In a shared virtual host, the run id in the connection names identifies
// the run's connections. It implements admin.Breakable.
func (ns *namespace) ConnectionCloser(prefixes []string, eval func(ctx context.Context, code string) error) func(context.Context) (bool, error) {
	if len(prefixes) == 0 && ns.sharesVhost() {
		prefixes = []string{connectionPrefix}
	}
	wanted := nameFilter{prefixes, ns.driver.connectionName("")}
	switch {
	case eval != nil:
		return func(ctx context.Context) (bool, error) { return true, eval(ctx, closeScript(ns.Scope(), &wanted)) }
	case ns.Management != nil && ns.broker.options.Management == topology.ManagementFull:
		return func(ctx context.Context) (bool, error) {
			n, err := ns.closeWhere(ctx, ns.Scope(), func(c listedConnection) bool { return wanted.matches(c.ProvidedName) })
			return n > 0, err
		}
	default:
		return nil
	}
}

// closeScript returns the Erlang code that closes connections inside a broker that spillway
// started. It queries the connections directly, whereas the management API learns of them seconds
// later. Names are written as byte lists to prevent code injection.
func closeScript(vhost string, wanted *nameFilter) string {
	var prefixes []string
	for _, prefix := range wanted.prefixes {
		prefixes = append(prefixes, erlangBinary(prefix))
	}
	return fmt.Sprintf(`V = %s, Bs = [%s], E = %s,
Name = fun(I) -> case lists:keyfind(<<"connection_name">>, 1, proplists:get_value(client_properties, I, [])) of {_, _, N} -> N; _ -> <<>> end end,
Ends = fun(N) -> binary:longest_common_suffix([N, E]) =:= byte_size(E) end,
Ours = fun(I) -> proplists:get_value(vhost, I) =:= V andalso (Bs =:= [] orelse Ends(Name(I)) andalso lists:any(fun(B) -> string:prefix(Name(I), B) =/= nomatch end, Bs)) end,
[rabbit_networking:close_connection(proplists:get_value(pid, I), "closed by a fault of spillway")
 || I <- rabbit_networking:connection_info_all([pid, vhost, client_properties]), Ours(I)], ok.`, erlangBinary(vhost), strings.Join(prefixes, ", "), erlangBinary(wanted.suffix))
}

// erlangBinary formats a string as an Erlang binary literal.
func erlangBinary(text string) string {
	bytes := make([]string, len(text))
	for i := range len(text) {
		bytes[i] = strconv.Itoa(int(text[i]))
	}
	return "<<" + strings.Join(bytes, ",") + ">>"
}
