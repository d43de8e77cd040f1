package rows

import (
	"strings"
	"testing"
)

func TestUnfinished(t *testing.T) {
	t.Parallel()
	// history returns the commits that take the row of a message through some states.
	history := func(message, states string) (commits []string) {
		before := ""
		for _, state := range lines(states) {
			after := strings.TrimSuffix("id="+message+" "+state, "id="+message+" deleted")
			commits = append(commits, message+" t "+before+" > "+after)
			before = after
		}
		return commits
	}
	const lease = "to=x | to=x by=a | to=x by=a sent=NOW"
	const status = "is=new attempts=0 | is=sent attempts=1"
	for name, row := range map[string]struct {
		usual, drill string
		want         bool
	}{
		"claimed":                    {lease, "to=x | to=x by=a", true},
		"sent by another worker":     {lease, "to=x | to=x by=b sent=LATER", false},
		"awaits a retry":             {status, "is=new attempts=0 | is=retry attempts=1", true},
		"sent at the second attempt": {status, "is=new attempts=0 | is=sent attempts=2", false},
		"not deleted":                {"to=x | deleted", "to=x", true},
		"deleted":                    {"to=x | deleted", "to=x | deleted", false},
		"no job":                     {"to=x", "to=y", false},
	} {
		usual := play(0, nil, append(history("0", row.usual), history("1", row.usual)...)...).Endings()
		if got := play(9, nil, history("1", row.drill)...).Unfinished(usual)[1]; got != row.want {
			t.Errorf("%s: unfinished = %v", name, got)
		}
	}
}
