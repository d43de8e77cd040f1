//go:build servers

package rabbit_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// TestAudit_findsMessagesInTransit uses messages whose delays expire during the audit. A message in
// transit is in no queue, for a long time on a slow disk, so the test reports to the audit that
// some are missing.
func TestAudit_findsMessagesInTransit(t *testing.T) {
	t.Parallel()
	b, got := rabbittest.New(t, func(s *topology.Settings) {
		s.Tiers = []time.Duration{60 * time.Millisecond, 120 * time.Millisecond, 180 * time.Millisecond}
	}), &brokertest.Settlements{}
	const n = 900
	tiers := b.Plan.TierQueues()
	publish(t, openPublisher(t, b.Driver, 500, got.Settled), got, n, func(seq int64) *broker.Message {
		return message(b.Plan.Retry, tiers[int(seq)%len(tiers)].RoutingKey, seq)
	})
	times := func(found map[string][]admin.Stored) map[int64]int {
		seen := map[int64]int{}
		for _, stored := range found {
			for _, l := range stored {
				seen[l.Seq]++
			}
		}
		return seen
	}
	found, err := b.Admin.ReadAll(rabbittest.Context(t), b.Plan.QueueNames(), func(found map[string][]admin.Stored) bool { return len(times(found)) < n })
	must.Do(t, err)
	seen := times(found)
	for seq := range int64(n) {
		if seen[seq] != 1 {
			t.Fatalf("message %d was found %d times", seq, seen[seq])
		}
	}
}

// TestAudit_readsIdleQueues checks that all queues are read although the audit polls less often,
// since nothing moves between them and no message is missing.
func TestAudit_readsIdleQueues(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	server := must.Get(rabbit.Open(rabbittest.Config(t), rabbittest.ManagementConfig(t), rabbit.Options{Management: topology.ManagementFull}))(t)
	defer server.Close()
	site := server.Attach(b.Driver.Vhost())
	defer site.Close()
	site.(admin.Quiescer).MarkQuiescent(time.Now())
	for _, lying := range []int{0, 1000} {
		fill(t, b, b.Plan.Orders, "order.created", lying)
		contents := must.Get(site.Read(rabbittest.Context(t), b.Plan.QueueNames(), func(map[string][]admin.Stored) bool { return false }))(t)
		if found, ready := len(contents.Found[b.Plan.Work]), b.Ready(t, b.Plan.Work); found != lying || ready != lying || contents.Unreadable != 0 {
			t.Errorf("found %d of %d messages, of which %d are still there, and %d are kept", found, lying, ready, contents.Unreadable)
		}
	}
}

func TestAudit_honorsContext(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	fill(t, b, b.Plan.Orders, "order.created", 100)
	hog := openConsumer(t, b, b.Plan.Work, 1) // a foreign consumer that holds one message and leaves the rest ready
	<-hog.Deliveries()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := b.Admin.ReadAll(ctx, b.Plan.QueueNames(), nil); !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, broker.ErrUnreachable) {
		t.Errorf("got %v", err)
	}
}

func TestVerifyPassive_namesMissingResources(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	must.Do(t, b.Admin.VerifyPassive(rabbittest.Context(t), b.Plan))
	must.Do(t, b.Admin.Delete(rabbittest.Context(t), &topology.Plan{Queues: b.Plan.Queues[:1]}))
	if err := b.Admin.VerifyPassive(rabbittest.Context(t), b.Plan); !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("got %v", err)
	}
	missing, err := b.Admin.Undeclared(rabbittest.Context(t), b.Plan)
	if err != nil || len(missing.Exchanges) != 0 || len(missing.Queues) != 1 || missing.Queues[0].Name != b.Plan.Work {
		t.Errorf("missing is %+v (%v)", missing, err)
	}
	for range 2 { // already deleted, which is not an error
		must.Do(t, b.Admin.Delete(rabbittest.Context(t), b.Plan))
	}
}

func TestDeclare_failsOnDifferentArguments(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	other := b.Build(t, func(s *topology.Settings) { s.DeliveryLimit = 5 })
	if err := b.Admin.Declare(rabbittest.Context(t), other); err == nil {
		t.Error("the other arguments were taken")
	}
}

func TestDepths_asksManyQueuesOnSeveralChannels(t *testing.T) {
	t.Parallel()
	b, ctx := rabbittest.Empty(t), rabbittest.Context(t)
	plan := &topology.Plan{}
	for i := range 40 {
		plan.Queues = append(plan.Queues, topology.Queue{Name: fmt.Sprint("q", i), Arguments: map[string]any{"x-queue-type": topology.Classic}})
	}
	must.Do(t, b.Admin.Declare(ctx, plan))
	want := make([]admin.Depth, len(plan.Queues))
	for i, n := range map[int]int{0: 1, 20: 2, 39: 3} {
		fill(t, b, "", plan.Queues[i].Name, n)
		want[i].Ready = n
	}

	withMissing := slices.Insert(plan.QueueNames(), 4, "missing")
	if _, err := b.Admin.Depths(ctx, withMissing); !errors.Is(err, admin.ErrNotFound) || !strings.Contains(err.Error(), `inspect queue "missing"`) {
		t.Errorf("with a missing queue: %v", err)
	}
	if got := must.Get(b.Admin.Depths(ctx, plan.QueueNames()))(t); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
