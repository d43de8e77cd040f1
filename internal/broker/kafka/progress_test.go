//go:build all

package kafka_test

import (
	"context"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestProgress_pausedWhileDeadMemberHoldsPartition(t *testing.T) {
	t.Parallel()
	for name, protocol := range map[string][]kgo.Opt{"classic": nil, "KIP-848": {kgo.ServerSideBalancer()}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := host(t, topology.Path{Work: "orders"})
			progress := func() admin.Progress { return must.Get(s.Namespace.(admin.Timed).Progress(t.Context(), "orders"))(t) }
			join := func(ctx context.Context) *kgo.Client {
				return s.client(append(protocol, kgo.WithContext(ctx), kgo.ConsumerGroup(s.names["group"]), kgo.ConsumeTopics(s.names["queue"]), kgo.DisableAutoCommit())...)
			}
			want := admin.Progress{Timer: "the group's rebalance", Commits: true, Committed: map[int32]int64{0: 0}}
			if got := progress(); !reflect.DeepEqual(got, want) {
				t.Errorf("without members: %+v, want %+v", got, want)
			}

			s.fill(3)
			alive, kill := context.WithCancel(t.Context())
			defer kill()
			first := join(alive)
			must.Do(t, first.CommitRecords(alive, first.PollRecords(alive, 1).Records()...))
			want.Committed[0] = 1
			want.Moves = 1
			eventually(t, "the group is stable", func() bool { return reflect.DeepEqual(progress(), want) })
			if got, want := must.Get(s.Depth(t.Context(), "orders"))(t), (admin.Depth{Ready: 2, Consumers: 1}); got != want {
				t.Errorf("depth %+v, want %+v", got, want)
			}

			kill()
			join(t.Context())
			want.Paused = true
			eventually(t, "the new member has joined", func() bool { return must.Get(s.Depth(t.Context(), "orders"))(t).Consumers == 2 })
			if got := progress(); !reflect.DeepEqual(got, want) {
				t.Errorf("with a dead member: %+v, want %+v", got, want)
			}
		})
	}
}
