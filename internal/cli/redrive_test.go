package cli

import (
	"strings"
	"testing"

	"spillway/internal/broker/redrive"
)

func TestNoClassMatched_namesCause(t *testing.T) {
	t.Parallel()
	for want, s := range map[string]redrive.Summary{
		"30 of 30 parked messages have no x-error-class header": {Seen: 30, Unclassified: 30},
		"is not transient in any of 30":                         {Seen: 30},
		"the other filters exclude them":                        {Seen: 30, ClassMatches: 2, Unclassified: 28},
	} {
		if got := noClassMatched(s, []string{"transient"}); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
