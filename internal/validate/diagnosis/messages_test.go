package diagnosis

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestCauses_haveCodeCountAndRemedy(t *testing.T) {
	t.Parallel()
	j := &diagnoser{}
	for c := unknownCause + 1; c < numCauses; c++ {
		j.groups[c] = group{messages: 1200, queue: &Queue{}}
		f := j.findingFor(c)
		hasCount := strings.HasPrefix(f.Message(), "1,200 messages were ") || c == blockedByAlarm // it is about a connection
		if !result.IsDiagnosis(causeKinds[c].code) || !hasCount || !strings.Contains(f.Headline(), ": ") ||
			f.Remedy() == "" || strings.Contains(f.Message(), "{") {
			t.Errorf("cause %d: code %q, message %q", c, causeKinds[c].code, f.Message())
		}
	}
}
