package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// lanes divides the partitions of a group. A lane is the partitions of one number in all topics. With whole lanes each consumer has as much of the work
// queue as of every retry tier, where the client library's own balancers count partitions alone, and may leave one with tiers and no work. A lane stays
// with who has it as long as that is fair, and nobody stops while others change.
type lanes struct {
	kgo.GroupBalancer                                                    // cooperative-sticky, for what members say of themselves
	synced            func(assignment map[string][]int32, complete bool) // receives this member's assignments; may be nil
}

func newLanes() lanes { return lanes{GroupBalancer: kgo.CooperativeStickyBalancer()} }

// ProtocolName implements kgo.GroupBalancer.
func (lanes) ProtocolName() string { return "spillway-lanes" }

// MemberBalancer implements kgo.GroupBalancer.
func (l lanes) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	b, err := kgo.NewConsumerBalancer(l, members)
	topics := b.MemberTopics()
	return b, topics, err
}

// Balance implements kgo.ConsumerBalancerBalance.
func (lanes) Balance(b *kgo.ConsumerBalancer, topics map[string]int32) kgo.IntoSyncAssignment {
	n := int32(0)
	for _, partitions := range topics {
		n = max(n, partitions)
	}
	owners, since := make([]int, n), make([]int32, n) // of each lane: the member, and when it got it
	for lane := range owners {
		owners[lane] = nobody
	}
	i := 0
	b.EachMember(func(_ *kmsg.JoinGroupResponseMember, m *kmsg.ConsumerMemberMetadata) {
		for _, owned := range m.OwnedPartitions {
			for _, lane := range owned.Partitions {
				if lane < n && (owners[lane] == nobody || m.Generation > since[lane]) {
					owners[lane], since[lane] = i, m.Generation
				}
			}
		}
		i++
	})
	plan := b.NewPlan()
	for lane, member := range divide(owners, i) {
		for topic, partitions := range topics {
			if int32(lane) < partitions {
				plan.AddPartition(&b.Members()[member], topic, int32(lane))
			}
		}
	}
	plan.AdjustCooperative(b) // what moves is free first, and given out when its owner has let go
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
		return incomplete{plan}
	}
	return plan
}

// incomplete is a plan with partitions that no member has yet. It tells the members so, in the user data of their assignments.
type incomplete struct{ *kgo.BalancePlan }

const incompleteMark = "incomplete"

// IntoSyncAssignment implements kgo.IntoSyncAssignment.
func (p incomplete) IntoSyncAssignment() []kmsg.SyncGroupRequestGroupAssignment {
	all := p.BalancePlan.IntoSyncAssignment()
	for i := range all {
		var one kmsg.ConsumerMemberAssignment
		_ = one.ReadFrom(all[i].MemberAssignment) // it has just been encoded
		one.UserData = []byte(incompleteMark)
		all[i].MemberAssignment = one.AppendTo(nil)
	}
	return all
}

// ParseSyncAssignment implements kgo.GroupBalancer.
func (l lanes) ParseSyncAssignment(encoded []byte) (map[string][]int32, error) {
	var one kmsg.ConsumerMemberAssignment
	if err := one.ReadFrom(encoded); err == nil && l.synced != nil {
		own := map[string][]int32{}
		for _, t := range one.Topics {
			own[t.Topic] = t.Partitions
		}
		l.synced(own, string(one.UserData) != incompleteMark)
	}
	return l.GroupBalancer.ParseSyncAssignment(encoded)
}

// nobody owns a new lane.
const nobody = -1

// divide gives each lane to a member, so that none has two more than another. Lanes move only for that.
func divide(owners []int, members int) []int {
	most, extra := len(owners)/members, len(owners)%members
	has, to := make([]int, members), slices.Repeat([]int{nobody}, len(owners))
	for lane, owner := range owners {
		switch {
		case owner == nobody:
			continue
		case has[owner] == most && extra > 0:
			extra--
		case has[owner] >= most:
			continue
		}
		has[owner]++
		to[lane] = owner
	}
	for lane := range to {
		if to[lane] == nobody {
			least := slices.Index(has, slices.Min(has))
			has[least]++
			to[lane] = least
		}
	}
	return to
}
