package rabbit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// Unbind implements admin.Breakable.
func (s *namespace) Unbind(target admin.Target) admin.Disruption {
	queues := target.Queues(s.plan)
	bindings := slices.DeleteFunc(slices.Clone(s.plan.Bindings), func(b topology.Binding) bool { return !slices.Contains(queues, b.Queue) })
	restore := func(ctx context.Context) (err error) {
		for _, b := range bindings {
			err = errors.Join(err, s.admin.Bind(ctx, b))
		}
		return err
	}
	return admin.Disruption{
		Inject: admin.Reversible(each(bindings, s.admin.Unbind), restore),
		Ping:   func(ctx context.Context) error { return s.checkBindings(ctx, bindings) },
	}
}

var errNotBound = errors.New("the binding does not exist")

// checkBindings checks that the bindings exist. Without the management API it checks only that the
// broker responds.
func (s *namespace) checkBindings(ctx context.Context, bindings []topology.Binding) error {
	if s.Management == nil {
		_, _, err := s.broker.driver.Server(ctx)
		return err
	}
	return each(bindings, func(ctx context.Context, b topology.Binding) error {
		bound, err := s.Bound(ctx, s.Scope(), b)
		if err == nil && !bound {
			err = errNotBound
		}
		return err
	})(ctx)
}

// FillParking implements admin.Breakable by setting max-length to 0 in the queue's policy.
func (s *namespace) FillParking() admin.Disruption {
	policies := policiesOf(s.plan, admin.Parking)
	return s.changePolicies(policies, func(ctx context.Context, p topology.Policy) error {
		p.Definition = maps.Clone(p.Definition)
		p.Definition["max-length"] = int64(0)
		return s.PutPolicy(ctx, s.Scope(), p)
	})
}

// RemoveDelays implements admin.Breakable by deleting the policies of the retry tiers.
func (s *namespace) RemoveDelays() admin.Disruption {
	return s.changePolicies(policiesOf(s.plan, admin.RetryTiers), func(ctx context.Context, p topology.Policy) error {
		return s.DeletePolicy(ctx, s.Scope(), p.Name)
	})
}

// policiesOf returns the policies of the target's queues.
func policiesOf(p *topology.Plan, target admin.Target) (all []topology.Policy) {
	queues := target.Queues(p)
	for i, q := range p.Queues { // p.Policies is empty or parallel to p.Queues
		if i < len(p.Policies) && slices.Contains(queues, q.Name) {
			all = append(all, p.Policies[i])
		}
	}
	return all
}

// changePolicies returns a disruption that applies change to each policy and restores them on
// release.
func (s *namespace) changePolicies(policies []topology.Policy, change func(context.Context, topology.Policy) error) admin.Disruption {
	restore := each(policies, func(ctx context.Context, p topology.Policy) error { return s.PutPolicy(ctx, s.Scope(), p) })
	return admin.Disruption{
		Inject: admin.Reversible(each(policies, change), restore),
		Ping:   func(ctx context.Context) error { return s.CheckEffective(ctx, s.Scope(), s.plan) },
	}
}

// each returns a function that calls do for each item in order, and stops at the first error.
func each[T any](all []T, do func(context.Context, T) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, one := range all {
			if err := do(ctx, one); err != nil {
				return err
			}
		}
		return nil
	}
}

// Stuck implements admin.Breakable.
func (s *namespace) Stuck(ctx context.Context) int64 {
	if s.Management == nil {
		return 0
	}
	q, err := s.Queue(ctx, s.Scope(), s.plan.Work)
	if err != nil {
		return 0
	}
	return int64(q.DeadLetterPending)
}

var errDegraded = errors.New("the cluster is degraded")

// CheckHealth implements admin.Breakable.
func (s *namespace) CheckHealth(ctx context.Context) error {
	if _, _, err := s.broker.driver.Server(ctx); err != nil {
		return err
	}
	if _, down := s.Management.DownRange(ctx); down > 0 {
		return fmt.Errorf("%w: a node sees %d nodes as down", errDegraded, down)
	}
	q, err := s.Queue(ctx, s.Scope(), s.plan.Work)
	if err != nil {
		return err
	}
	if len(q.Online) < len(q.Members) || q.Leader == "" {
		return fmt.Errorf("%w: queue %q has %d of %d members online, and leader %q", errDegraded, s.plan.Work, len(q.Online), len(q.Members), q.Leader)
	}
	return nil
}

// Leader implements admin.Breakable.
func (s *namespace) Leader(ctx context.Context) (string, error) {
	q, err := s.Queue(ctx, s.Scope(), s.plan.Work)
	return q.Leader, err
}

// NodesDown implements admin.Breakable.
func (s *namespace) NodesDown(ctx context.Context) int {
	down, _ := s.Management.DownRange(ctx)
	return down
}

// connectionPrefix starts the name of every connection that spillway opens.
const connectionPrefix = "spillway"

var errSharedVhost = errors.New("external clients cannot be identified in a virtual host that the run did not create")

// CloseExternalClients implements admin.Breakable. External clients use the run's login, but not
// spillway's connection names.
func (s *namespace) CloseExternalClients(ctx context.Context) (int, error) {
	if !s.ownVhost {
		return 0, errSharedVhost
	}
	return s.closeWhere(ctx, s.Scope(), s.isExternal)
}

func (s *namespace) isExternal(c client) bool {
	return c.User == s.driver.Username() && !strings.HasPrefix(c.Own, connectionPrefix)
}

// nameFilter selects connections by name.
type nameFilter struct {
	prefixes []string // empty matches every name
	suffix   string   // required in addition to a prefix
}

func (n *nameFilter) matches(name string) bool {
	return len(n.prefixes) == 0 || strings.HasSuffix(name, n.suffix) && slices.ContainsFunc(n.prefixes, func(b string) bool { return strings.HasPrefix(name, b) })
}

// ConnectionCloser implements admin.Breakable. In a shared virtual host, the run id in the
// connection names identifies the run's connections.
func (s *namespace) ConnectionCloser(prefixes []string, eval func(ctx context.Context, code string) error) func(context.Context) (bool, error) {
	if len(prefixes) == 0 && !s.ownVhost { // the virtual host may be shared
		prefixes = []string{connectionPrefix}
	}
	wanted := nameFilter{prefixes, s.driver.connectionName("")}
	switch {
	case eval != nil:
		return func(ctx context.Context) (bool, error) { return true, eval(ctx, closeScript(s.Scope(), &wanted)) }
	case s.Management != nil && s.broker.options.Management == topology.ManagementFull:
		return func(ctx context.Context) (bool, error) {
			n, err := s.closeWhere(ctx, s.Scope(), func(c client) bool { return wanted.matches(c.Own) })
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
	for _, b := range wanted.prefixes {
		prefixes = append(prefixes, erlangBinary(b))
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
