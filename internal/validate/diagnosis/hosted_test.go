package diagnosis_test

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/validate/account"
	"spillway/internal/validate/diagnosis"
)

func TestHosted_diagnosesFromCounts(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		diagnosis.Hosted
		problem account.Problem
		want    string
	}{
		"lost":                     {diagnosis.Hosted{Broker: profile.BrokerKafka}, account.Lost, "acked-without-effect: the group committed past them"},
		"lost in a broker's fault": {diagnosis.Hosted{Broker: profile.BrokerKafka, BrokerFault: true}, account.Lost, ""},
		"retried for ever":         {diagnosis.Hosted{Broker: profile.BrokerSQS, IdleRepeats: 20}, account.Stuck, "requeue-loop: about 11 times each"},
		"retried with a backoff":   {diagnosis.Hosted{Broker: profile.BrokerSQS, IdleRepeats: 19, Stalled: true}, account.Stuck, ""},
		"a blocked partition":      {diagnosis.Hosted{Broker: profile.BrokerKafka, Stalled: true}, account.Stuck, "requeue-loop: blocks its partition"},
		"a slow partition":         {diagnosis.Hosted{Broker: profile.BrokerKafka}, account.Stuck, ""},
	} {
		found := row.Diagnose(&diagnosis.Audit{
			Exceptions: slices.Values([]account.Exception{{Seq: 1, Problems: row.problem}, {Seq: 2, Problems: row.problem}}), Bad: func(seq int64) bool { return seq == 1 },
		})
		code, text, _ := strings.Cut(row.want, ": ")
		if (len(found) == 0) != (code == "") || (len(found) > 0 && (found[0].Code != code || !strings.Contains(found[0].Message(), text))) {
			t.Errorf("%s: %+v, want %q", name, found, row.want)
		}
	}
}

func TestHosted_warnsOfTerminatedMessages(t *testing.T) {
	t.Parallel()
	a := audit()
	a.Discarded = []int64{3, 4}
	hosted := diagnosis.Hosted{Broker: profile.BrokerJetStream, Queue: "notes"}
	const want = "warning acked-without-effect: 2 deliberately invalid messages were terminated in notes, and kept nowhere"
	if got := lines(hosted.Diagnose(&a)); len(got) != 1 || !strings.HasPrefix(got[0], want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
