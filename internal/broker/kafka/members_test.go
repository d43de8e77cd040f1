//go:build all

package kafka_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/testutil/must"
)

// longLease outlasts every test, so that no session times out.
const longLease = 2 * brokertest.Timeout

func sequences(all []*broker.Delivery) (seqs []int64) {
	for _, d := range all {
		seqs = append(seqs, d.Headers.Seq)
	}
	return seqs
}

func TestCommit_determinesRedeliveries(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		plain bool
		want  []int64
	}{
		"metadata skips finished records":                        {false, []int64{1, 4}},
		"plain commits redeliver all after an unfinished record": {true, []int64{1, 2, 3, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := provision(t, openWith(t, kafka.Config{URIs: []string{server(t)}, PlainCommits: row.plain}, kafka.Topics{}))
			f.fill(5)
			first := f.consumer("first")
			all := f.receive(first, 5)
			for _, i := range []int{0, 2, 3} {
				must.Do(t, first.Ack(all[i].Tag, false))
			}
			must.Do(t, first.Close(t.Context()))
			if got := sequences(f.receive(f.consumer("second"), len(row.want))); !slices.Equal(got, row.want) {
				t.Errorf("redelivered %v, want %v", got, row.want)
			}
		})
	}
}

func TestStaticMember_replacedImmediately(t *testing.T) {
	t.Parallel()
	f := provision(t, openWith(t, kafka.Config{URIs: []string{server(t)}, StaticMembers: true, Lease: longLease}, kafka.Topics{}))
	f.fill(3)
	killed := f.consumer("worker")
	f.receive(killed, 3)
	killed.Abort()
	<-killed.Done()
	replacement := f.consumer("worker")
	f.receive(replacement, 3)
	must.Do(t, replacement.Close(t.Context()))
	f.receive(f.consumer("other"), 3) // a member that closes leaves its group
}

func TestOpenConsumer_waitsForMovedPartitions(t *testing.T) {
	t.Parallel()
	uri := server(t)
	f := provision(t, openWith(t, kafka.Config{URIs: []string{uri}}, kafka.Topics{Partitions: 2}))
	groups := adminOf(t, uri)
	f.consumer("first")
	f.consumer("second")
	members := must.Get(groups.DescribeGroups(t.Context(), f.workTopic()))(t)[f.workTopic()].Members
	for _, m := range members {
		if assigned, _ := m.Assigned.AsConsumer(); len(members) != 2 || assigned == nil || len(assigned.Topics) == 0 {
			t.Errorf("%s, one of %d members, has no partition", m.ClientID, len(members))
		}
	}
}

func (f *fixture) wantRemoved(c broker.Consumer) {
	f.t.Helper()
	select {
	case <-c.Done():
	case <-time.After(brokertest.Timeout):
		f.t.Fatal("the consumer has not ended")
	}
	if !errors.Is(c.Err(), kerr.UnknownMemberID) {
		f.t.Errorf("the consumer ended with %v", c.Err())
	}
}

func TestConnectionCloser_removesMembers(t *testing.T) {
	t.Parallel()
	f := provision(t, openWith(t, kafka.Config{URIs: []string{server(t)}, Lease: longLease}, kafka.Topics{}))
	f.fill(3)
	c := f.consumer("worker-1")
	f.receive(c, 3)
	for _, prefix := range []string{"other", "worker"} {
		if some := must.Get(f.ConnectionCloser([]string{prefix}, nil)(t.Context()))(t); some != (prefix == "worker") {
			t.Fatalf("prefix %s: removed %v", prefix, some)
		}
	}
	f.wantRemoved(c)
	f.receive(f.consumer("worker-1"), 3)
}

func TestRewind(t *testing.T) {
	t.Parallel()
	uri := server(t)
	f := provision(t, openWith(t, kafka.Config{URIs: []string{uri}, Lease: longLease}, kafka.Topics{}))
	rewind := f.Namespace.(interface {
		Rewind(context.Context) (int64, error)
	}).Rewind
	if n := must.Get(rewind(t.Context()))(t); n != 0 {
		t.Errorf("%d records of an empty topic were rewound", n)
	}
	f.fill(3)
	c, groups := f.consumer("worker"), adminOf(t, uri)
	must.Do(t, c.Ack(f.receive(c, 3)[2].Tag, true))
	eventually(t, "the acks are committed", func() bool {
		commit, _ := must.Get(groups.FetchOffsets(t.Context(), f.workTopic()))(t).Lookup(f.workTopic(), 0)
		return commit.At == 3
	})
	if n := must.Get(rewind(t.Context()))(t); n != 3 {
		t.Errorf("%d records were rewound, want 3", n)
	}
	f.wantRemoved(c)
	if got := sequences(f.receive(f.consumer("worker"), 3)); !slices.Equal(got, []int64{0, 1, 2}) {
		t.Errorf("redelivered %v", got)
	}
}

func TestRemoveMembers_freesPartitionsOfDeadConsumer(t *testing.T) {
	t.Parallel()
	f := provision(t, openWith(t, kafka.Config{URIs: []string{server(t)}, StaticMembers: true, Lease: longLease}, kafka.Topics{}))
	f.fill(3)
	killed := f.consumer("worker")
	f.receive(killed, 3)
	killed.Abort()
	<-killed.Done()
	must.Do(t, f.Namespace.(admin.Grouped).RemoveMembers(t.Context()))
	f.receive(f.consumer("other"), 3)
}
