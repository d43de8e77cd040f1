package kafka

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/testutil/must"
)

func TestDivide_balancedAndSticky(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		lanes, members := random.IntN(9), 1+random.IntN(5)
		owners := make([]int, lanes)
		for i := range owners {
			owners[i] = random.IntN(members+1) - 1
		}
		to := assignLanes(owners, members)
		has, had := make([]int, members), make([]int, members)
		for lane, member := range to {
			has[member]++
			if owners[lane] != noOwner {
				had[owners[lane]]++
			}
		}
		if slices.Max(has)-slices.Min(has) > 1 {
			t.Errorf("%v became %v for %d members", owners, to, members)
		}
		for lane, owner := range owners {
			if owner != noOwner && to[lane] != owner && had[owner] <= lanes/members {
				t.Errorf("%v became %v: lane %d has moved, and its owner had only %d", owners, to, lane, had[owner])
			}
		}
		if again := assignLanes(to, members); !slices.Equal(again, to) {
			t.Errorf("the balanced assignment %v became %v", to, again)
		}
	}
}

func TestLaneBalancer_splitsEveryTopicEvenly(t *testing.T) {
	t.Parallel()
	topics := map[string]int32{"work": 4, "tier": 4, "one": 1}
	balancer := newLaneBalancer()
	member := func(id string, owned map[string][]int32) kmsg.JoinGroupResponseMember {
		m := kmsg.NewJoinGroupResponseMember()
		m.MemberID, m.ProtocolMetadata = id, balancer.JoinGroupMetadata([]string{"one", "tier", "work"}, owned, 1)
		return m
	}
	whole := map[string][]int32{"work": {0, 1, 2, 3}, "tier": {0, 1, 2, 3}, "one": {0}}
	round := func(members ...kmsg.JoinGroupResponseMember) map[string]map[string][]int32 {
		t.Helper()
		b, interests, err := balancer.MemberBalancer(members)
		if err != nil || len(interests) != len(topics) {
			t.Fatal(err, interests)
		}
		plan := must.Get(b.(kgo.GroupMemberBalancerOrError).BalanceOrError(topics))(t)
		return plan.(interface {
			AsMemberIDMap() map[string]map[string][]int32
		}).AsMemberIDMap()
	}
	first := round(member("a", whole), member("b", nil))
	if len(first["a"]["work"]) != 2 || len(first["a"]["tier"]) != 2 || len(first["b"]["work"]) != 0 {
		t.Errorf("when b joins, moving partitions must be revoked first: %v", first)
	}
	second := round(member("a", first["a"]), member("b", nil))
	for _, topic := range []string{"work", "tier"} {
		if len(second["a"][topic]) != 2 || len(second["b"][topic]) != 2 {
			t.Errorf("of %s, a and b have %v", topic, second)
		}
	}
}
