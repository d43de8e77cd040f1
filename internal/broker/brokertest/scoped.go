package brokertest

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// scoped has what drivers promise beside the table whose broker does less than RabbitMQ: they park messages themselves, and a run is names that begin with
// its scope.
var scoped = []promise{
	{"what cannot be parked is counted until it is", unparked},
	{"a run is left over when nobody does anything with it", leftOver},
}

// RunScoped tests these. The broker is that of a column in the table.
func RunScoped(t *testing.T, column string, open func(t testing.TB, o Options) admin.Broker) {
	b := open(t, Options{})
	t.Cleanup(b.Close)
	c := columnOf(t, column)
	for _, p := range scoped {
		t.Run(p.text, func(t *testing.T) {
			t.Parallel()
			site, plan := Provision(t, b, func(s *topology.Settings) { s.Strategy = c.strategy })
			r := &run{Site: site, broker: b, plan: plan, id: strings.TrimPrefix(site.Scope(), admin.ScopePrefix), next: &atomic.Int64{}}
			if why := c.cannot[p.text]; why != "" {
				r.excuse(t, p, why)
				return
			}
			p.test(t, r.within(t, Patience))
		})
	}
}

// Provision makes a run with the usual settings, as change (nil for none) leaves them. It is removed when the test ends.
func Provision(t testing.TB, b admin.Broker, change func(*topology.Settings)) (admin.Site, *topology.Plan) {
	t.Helper()
	plan, err := b.Plan("", (&stage{change: change}).settings(""))
	if err != nil {
		t.Fatal(err)
	}
	site, err := b.Provision(t.Context(), "test-"+strings.ToLower(rand.Text()), plan)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := site.Remove(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	return site, plan
}

// unparked has a message that comes again, and is counted once.
func unparked(t testing.TB, r *run) {
	r.fill(t, r.order())
	c := r.consume(t, r.plan.Work, 1)
	reject := func(stuck int64) {
		t.Helper()
		if err := c.Reject(c.take(t, 1)[0].Tag, false); err != nil {
			t.Fatal(err)
		}
		r.until(t, "the parking queue has answered", func() bool {
			depth, err := r.Depth(r.ctx, r.plan.Parking)
			return err == nil && r.Stuck(r.ctx) == stuck && depth.Ready == int(1-stuck)
		})
	}
	way := r.Unbind(admin.Parking)
	release, err := way.Hold(r.ctx)
	if err != nil {
		t.Fatal(err)
	}
	if way.Ping(r.ctx) == nil {
		t.Error("the way to a parking queue that takes nothing is said to be whole")
	}
	reject(1)
	reject(1)
	if err := errors.Join(release(r.ctx), way.Ping(r.ctx)); err != nil {
		t.Fatal(err)
	}
	reject(0)
}

// idler is a broker in its own tests, whose Leftovers are the runs with which nobody has done anything for a minute. Idle has another time in its place,
// so that nobody has to wait.
type idler interface {
	Idle(ctx context.Context, old func(runID string) bool, since time.Time) ([]admin.Leftover, error)
}

func leftOver(t testing.TB, r *run) {
	left := func(since time.Time, old bool) bool {
		t.Helper()
		found, err := r.broker.(idler).Idle(r.ctx, func(runID string) bool { return old && runID == r.id }, since)
		if err != nil {
			t.Fatal(err)
		}
		return len(found) == 1 && found[0].Resource == admin.Resource{Scope: r.Scope()}
	}
	before, after := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	if left(before, true) || !left(after, true) || left(after, false) {
		t.Errorf("a new run is left over: %v; an idle one: %v; one that is no old run: %v", left(before, true), left(after, true), left(after, false))
	}
	now := time.Now()
	r.consume(t, r.plan.Work, 1)
	r.until(t, "a run with a consumer is not left over", func() bool { return !left(now, true) })
}

// Refusal is a setting that a broker cannot have, and a part of the advice that it gives.
type Refusal struct {
	Change func(*topology.Settings)
	Advice string
}

// Refusals has settings that a broker cannot have: those that are RabbitMQ's alone, and more. It needs no server.
func Refusals(t *testing.T, b admin.Broker, product string, more map[string]Refusal) {
	all := map[string]Refusal{
		"another subscriber":         {func(s *topology.Settings) { s.Subscriber = true }, "leave it out"},
		"one queue for all delays":   {func(s *topology.Settings) { s.Strategy = topology.MessageTTL }, "use ttl-tiers"},
		"a way back by the exchange": {func(s *topology.Settings) { s.ReturnVia = topology.ViaExchange }, "use queue"},
		"a limit that leads to retry": {func(s *topology.Settings) {
			s.DeliveryLimit, s.DeliveryLimitTo, s.LosingCycle = deliveryLimit, topology.ToRetry, true
		}, "use parking"},
	}
	maps.Copy(all, more)
	for name, row := range all {
		s := (&stage{change: row.Change}).settings("")
		plan, err := topology.Build(s)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		_, planned := b.Plan("", s)
		_, provisioned := b.Provision(t.Context(), "r", plan)
		for _, err := range []error{planned, provisioned} {
			if !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), row.Advice) || !strings.Contains(err.Error(), product) {
				t.Errorf("%s: %v, want the advice %q", name, err, row.Advice)
			}
		}
	}
	plan, err := b.Plan("", (&stage{}).settings(""))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Provision(t.Context(), "run.1", plan); err == nil || !strings.Contains(err.Error(), "want letters, digits and -") {
		t.Errorf("a run id with a dot: %v", err)
	}
}

// Addresses has texts that are addresses, with the host of each, or that are refused, with "". No error shows what may be a secret.
func Addresses(t *testing.T, scheme string, refusal error, open func(uri string) (admin.Broker, error), hosts map[string]string) {
	for _, text := range []string{
		"amqp://user:secret@localhost", scheme + "://user:sec/ret@host", scheme + "://user:secret@host/path", scheme + "://", "user:secret@host",
	} {
		hosts[text] = ""
	}
	for uri, host := range hosts {
		b, err := open(uri)
		if host == "" {
			if !errors.Is(err, refusal) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "ret@") {
				t.Errorf("%s: %v", uri, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", uri, err)
		} else if got, _ := b.Hosts(); got[0] != host {
			t.Errorf("%s leads to %v, want %s", uri, got, host)
		}
	}
}
