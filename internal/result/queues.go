package result

import (
	"cmp"
	"slices"
	"strings"
)

// maxQueuesNamed limits the number of queues named in one sentence.
const maxQueuesNamed = 3

// WhereParked names the queues of the parked messages: "8 in orders.error". It is "" if they are
// not known.
func (m *Messages) WhereParked() string { return m.where(true) }

// WhereQueued names the work and retry queues that hold messages: "544 in delayed (retry), 57 in
// orders (work)". It is "" if they are not known.
func (m *Messages) WhereQueued() string { return m.where(false) }

func (m *Messages) where(parked bool) string {
	queues := slices.DeleteFunc(slices.Clone(m.Queues), func(q QueueAtEnd) bool { return (q.Role == RoleParking) != parked })
	slices.SortStableFunc(queues, func(a, b QueueAtEnd) int { return cmp.Compare(b.Messages, a.Messages) })
	var parts []string
	for _, q := range queues[:min(len(queues), maxQueuesNamed)] {
		part := CountText(q.Messages) + " in " + Plain(q.Name)
		if !parked {
			part += " (" + Plain(q.Role) + ")"
		}
		parts = append(parts, part)
	}
	switch more := len(queues) - maxQueuesNamed; {
	case more == 1:
		parts = append(parts, "and 1 more queue")
	case more > 1:
		parts = append(parts, "and "+CountText(int64(more))+" more queues")
	}
	return strings.Join(parts, ", ")
}
