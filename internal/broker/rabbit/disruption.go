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
func (s *site) Unbind(target admin.Target) admin.Disruption {
	queues := target.Queues(s.plan)
	bindings := slices.DeleteFunc(slices.Clone(s.plan.Bindings), func(b topology.Binding) bool { return !slices.Contains(queues, b.Queue) })
	restore := func(ctx context.Context) (err error) {
		for _, b := range bindings {
			err = errors.Join(err, s.admin.Bind(ctx, b))
		}
		return err
	}
	return admin.Disruption{
		Hold: admin.Hold(each(bindings, s.admin.Unbind), restore),
		Ping: func(ctx context.Context) error { return s.bound(ctx, bindings) },
	}
}

var errNotBound = errors.New("the binding is not there")

// bound uses the broker, and looks for the bindings where the rights allow it.
func (s *site) bound(ctx context.Context, bindings []topology.Binding) error {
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

// FillParking implements admin.Breakable: the queue's own policy says that it is full.
func (s *site) FillParking() admin.Disruption {
	policies := policiesOf(s.plan, admin.Parking)
	return s.changed(policies, func(ctx context.Context, p topology.Policy) error {
		p.Definition = maps.Clone(p.Definition)
		p.Definition["max-length"] = int64(0)
		return s.PutPolicy(ctx, s.Scope(), p)
	})
}

// ForgetDelays implements admin.Breakable: the tiers lose their policies.
func (s *site) ForgetDelays() admin.Disruption {
	return s.changed(policiesOf(s.plan, admin.RetryTiers), func(ctx context.Context, p topology.Policy) error {
		return s.DeletePolicy(ctx, s.Scope(), p.Name)
	})
}

// policiesOf returns the policies of the queues that are meant.
func policiesOf(p *topology.Plan, target admin.Target) (all []topology.Policy) {
	queues := target.Queues(p)
	for i, q := range p.Queues { // with policies, each queue has the one at its own place
		if i < len(p.Policies) && slices.Contains(queues, q.Name) {
			all = append(all, p.Policies[i])
		}
	}
	return all
}

// changed is a change of each policy that puts them back in the end.
func (s *site) changed(policies []topology.Policy, change func(context.Context, topology.Policy) error) admin.Disruption {
	restore := each(policies, func(ctx context.Context, p topology.Policy) error { return s.PutPolicy(ctx, s.Scope(), p) })
	return admin.Disruption{
		Hold: admin.Hold(each(policies, change), restore),
		Ping: func(ctx context.Context) error { return s.CheckEffective(ctx, s.Scope(), s.plan) },
	}
}

// each does something with one after the other, up to the first error.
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
func (s *site) Stuck(ctx context.Context) int64 {
	if s.Management == nil {
		return 0
	}
	q, err := s.Queue(ctx, s.Scope(), s.plan.Work)
	if err != nil {
		return 0
	}
	return int64(q.DeadLetterPending)
}

var errNotWhole = errors.New("the cluster is not whole")

// Whole implements admin.Breakable.
func (s *site) Whole(ctx context.Context) error {
	if _, _, err := s.broker.driver.Server(ctx); err != nil {
		return err
	}
	if _, most := s.Management.Missing(ctx); most > 0 {
		return fmt.Errorf("%w: a node misses %d others", errNotWhole, most)
	}
	q, err := s.Queue(ctx, s.Scope(), s.plan.Work)
	if err != nil {
		return err
	}
	if len(q.Online) < len(q.Members) || q.Leader == "" {
		return fmt.Errorf("%w: queue %q has %d of %d members, led by %q", errNotWhole, s.plan.Work, len(q.Online), len(q.Members), q.Leader)
	}
	return nil
}

// Leader implements admin.Breakable.
func (s *site) Leader(ctx context.Context) (string, error) {
	q, err := s.Queue(ctx, s.Scope(), s.plan.Work)
	return q.Leader, err
}

// Missing implements admin.Breakable.
func (s *site) Missing(ctx context.Context) int {
	least, _ := s.Management.Missing(ctx)
	return least
}

// ownNames starts the name of every connection that spillway opens.
const ownNames = "spillway"

var errShared = errors.New("who else is in a virtual host that the run has not made is not known")

// CloseGuests implements admin.Breakable. They have the run's login, and none of our names.
func (s *site) CloseGuests(ctx context.Context) (int, error) {
	if !s.vhost {
		return 0, errShared
	}
	return s.closeWhere(ctx, s.Scope(), s.isGuest)
}

func (s *site) isGuest(c client) bool {
	return c.User == s.driver.Username() && !strings.HasPrefix(c.Own, ownNames)
}

// names are those of connections that are to be closed.
type names struct {
	beginnings []string // nil for whatever name
	end        string   // of each, beside its beginning
}

func (n *names) have(name string) bool {
	return len(n.beginnings) == 0 || strings.HasSuffix(name, n.end) && slices.ContainsFunc(n.beginnings, func(b string) bool { return strings.HasPrefix(name, b) })
}

// Closer implements admin.Breakable. Where others may be in the virtual host, it is the run's id in the names that tells whose they are.
func (s *site) Closer(beginnings []string, eval func(ctx context.Context, code string) error) func(context.Context) (bool, error) {
	if len(beginnings) == 0 && !s.vhost { // others may be there
		beginnings = []string{ownNames}
	}
	wanted := names{beginnings, s.driver.named("")}
	switch {
	case eval != nil:
		return func(ctx context.Context) (bool, error) { return true, eval(ctx, closeOrder(s.Scope(), &wanted)) }
	case s.Management != nil && s.broker.options.Management == topology.ManagementFull:
		return func(ctx context.Context) (bool, error) {
			n, err := s.closeWhere(ctx, s.Scope(), func(c client) bool { return wanted.have(c.Own) })
			return n > 0, err
		}
	default:
		return nil
	}
}

// closeOrder is what a broker of our own is told: it asks its connections themselves, where the management API would know of
// them seconds later. Names are written as lists of bytes, so that no text can be read as code.
func closeOrder(vhost string, wanted *names) string {
	var beginnings []string
	for _, b := range wanted.beginnings {
		beginnings = append(beginnings, binary(b))
	}
	return fmt.Sprintf(`V = %s, Bs = [%s], E = %s,
Name = fun(I) -> case lists:keyfind(<<"connection_name">>, 1, proplists:get_value(client_properties, I, [])) of {_, _, N} -> N; _ -> <<>> end end,
Ends = fun(N) -> binary:longest_common_suffix([N, E]) =:= byte_size(E) end,
Ours = fun(I) -> proplists:get_value(vhost, I) =:= V andalso (Bs =:= [] orelse Ends(Name(I)) andalso lists:any(fun(B) -> string:prefix(Name(I), B) =/= nomatch end, Bs)) end,
[rabbit_networking:close_connection(proplists:get_value(pid, I), "closed by a fault of spillway")
 || I <- rabbit_networking:connection_info_all([pid, vhost, client_properties]), Ours(I)], ok.`, binary(vhost), strings.Join(beginnings, ", "), binary(wanted.end))
}

// binary writes a text as an Erlang binary.
func binary(text string) string {
	bytes := make([]string, len(text))
	for i := range len(text) {
		bytes[i] = strconv.Itoa(int(text[i]))
	}
	return "<<" + strings.Join(bytes, ",") + ">>"
}
