//go:build all

package kafka_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

func TestDiscover_namesAnotherGroupOnSharedCluster(t *testing.T) {
	t.Parallel()
	s := host(t, topology.Path{Work: "orders"})
	group := s.Scope() + "-inventory"
	s.client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(s.names["queue"]))
	eventually(t, "the group is reported", func() bool {
		mismatch, ok := errors.AsType[admin.MismatchError](s.Namespace.(admin.Hosting).Discover(t.Context()))
		return ok && strings.Contains(mismatch.Error(), group)
	})
}
