package result

import (
	"strings"
	"testing"
)

func TestSummary_namesQueues(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Messages.Queues = []QueueAtEnd{
		{"a", RoleWork, 57}, {"b", RoleRetry, 1544}, {"c", RoleRetry, 1}, {"d", RoleRetry, 2}, {"e", RoleRetry, 1}, {"error\x1b", RoleParking, 2},
	}
	got := summaryOf(t, r)
	for _, want := range []string{"\n      2 in " + Plain("error\x1b") + "\n", "\n      1,544 in b (retry), 57 in a (work), 2 in d (retry), and 2 more queues\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("lacks %q:\n%s", want, got)
		}
	}
}
