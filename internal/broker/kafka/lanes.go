package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// laneBalancer assigns partitions by lane. A lane is the partitions with the same number in all
// topics. Each consumer thus gets the same share of the work topic and of every retry tier.
// franz-go's balancers only count partitions, and may give a consumer partitions of the retry tiers
// but none of the work topic. The assignment is sticky and cooperative.
type laneBalancer struct {
	kgo.GroupBalancer                                                    // the cooperative-sticky balancer, which encodes the member metadata
	synced            func(assignment map[string][]int32, complete bool) // receives this member's assignments; may be nil
}

func newLaneBalancer() laneBalancer {
	return laneBalancer{GroupBalancer: kgo.CooperativeStickyBalancer()}
}

// ProtocolName implements kgo.GroupBalancer.
func (laneBalancer) ProtocolName() string { return "spillway-lanes" }

// MemberBalancer parses the members' metadata for Balance, and returns the topics that they
// subscribe to. It implements kgo.GroupBalancer.
func (l laneBalancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	b, err := kgo.NewConsumerBalancer(l, members)
	topics := b.MemberTopics()
	return b, topics, err
}

// Balance assigns the lanes to the members, keeping their current owners where possible. topics
// holds the number of partitions of each topic. It implements kgo.ConsumerBalancerBalance.
func (laneBalancer) Balance(b *kgo.ConsumerBalancer, topics map[string]int32) kgo.IntoSyncAssignment {
	lanes := int32(0)
	for _, partitions := range topics {
		lanes = max(lanes, partitions)
	}
	owners, generations := make([]int, lanes), make([]int32, lanes) // per lane: the owning member and its group generation
	for lane := range owners {
		owners[lane] = noOwner
	}
	members := 0
	b.EachMember(func(_ *kmsg.JoinGroupResponseMember, m *kmsg.ConsumerMemberMetadata) {
		for _, owned := range m.OwnedPartitions {
			for _, lane := range owned.Partitions {
				if lane < lanes && (owners[lane] == noOwner || m.Generation > generations[lane]) {
					owners[lane], generations[lane] = members, m.Generation
				}
			}
		}
		members++
	})
	plan := b.NewPlan()
	for lane, member := range assignLanes(owners, members) {
		for topic, partitions := range topics {
			if int32(lane) < partitions {
				plan.AddPartition(&b.Members()[member], topic, int32(lane))
			}
		}
	}
	plan.AdjustCooperative(b) // a moving partition stays unassigned until its owner has revoked it
	unassigned := 0
	for _, partitions := range topics {
		unassigned += int(partitions)
	}
	for _, ofMember := range plan.AsMemberIDMap() {
		for _, partitions := range ofMember {
			unassigned -= len(partitions)
		}
	}
	if unassigned > 0 {
		return incompletePlan{plan}
	}
	return plan
}

// incompletePlan is a plan with unassigned partitions. It marks the user data of each assignment, so
// that the members know that another rebalance follows.
type incompletePlan struct{ *kgo.BalancePlan }

const incompleteMark = "incomplete"

// IntoSyncAssignment encodes the assignments, each with incompleteMark. It implements
// kgo.IntoSyncAssignment.
func (in incompletePlan) IntoSyncAssignment() []kmsg.SyncGroupRequestGroupAssignment {
	assignments := in.BalancePlan.IntoSyncAssignment()
	for i := range assignments {
		var decoded kmsg.ConsumerMemberAssignment
		_ = decoded.ReadFrom(assignments[i].MemberAssignment) // cannot fail: the assignment has just been encoded
		decoded.UserData = []byte(incompleteMark)
		assignments[i].MemberAssignment = decoded.AppendTo(nil)
	}
	return assignments
}

// ParseSyncAssignment decodes this member's assignment, and also passes it to l.synced. It
// implements kgo.GroupBalancer.
func (l laneBalancer) ParseSyncAssignment(encoded []byte) (map[string][]int32, error) {
	var decoded kmsg.ConsumerMemberAssignment
	if err := decoded.ReadFrom(encoded); err == nil && l.synced != nil {
		assignment := map[string][]int32{}
		for _, t := range decoded.Topics {
			assignment[t.Topic] = t.Partitions
		}
		l.synced(assignment, string(decoded.UserData) != incompleteMark)
	}
	return l.GroupBalancer.ParseSyncAssignment(encoded)
}

// noOwner marks an unassigned lane.
const noOwner = -1

// assignLanes gives each lane to a member, so that the members' counts differ by at most one. It
// moves only as many lanes as that requires. owners and the result hold a member's index for each
// lane, before and after.
func assignLanes(owners []int, members int) []int {
	quota, extra := len(owners)/members, len(owners)%members
	counts, assigned := make([]int, members), slices.Repeat([]int{noOwner}, len(owners))
	for lane, owner := range owners {
		switch {
		case owner == noOwner:
			continue
		case counts[owner] == quota && extra > 0:
			extra--
		case counts[owner] >= quota:
			continue
		}
		counts[owner]++
		assigned[lane] = owner
	}
	for lane := range assigned {
		if assigned[lane] == noOwner {
			emptiest := slices.Index(counts, slices.Min(counts))
			counts[emptiest]++
			assigned[lane] = emptiest
		}
	}
	return assigned
}
