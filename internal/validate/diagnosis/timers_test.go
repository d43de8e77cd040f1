package diagnosis_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
	"spillway/internal/validate/diagnosis"
)

func TestHosted_namesTimerAsFarAsEvidenceGoes(t *testing.T) {
	t.Parallel()
	expired := diagnosis.Timers{Unexplained: 20, Hold: 2 * time.Second, Slowest: 3 * time.Second}
	for name, row := range map[string]struct {
		broker string
		timers diagnosis.Timers
		want   string
	}{
		"the poll interval":      {profile.BrokerKafka, diagnosis.Timers{PollIntervalExceeded: true}, "lower the batch size"},
		"no word of it":          {profile.BrokerKafka, expired, ""},
		"the visibility timeout": {profile.BrokerSQS, expired, "20 redeliveries without a fault or a logged error: messages took up to 3.00 s, so the visibility timeout of 2.00 s probably"},
		"the ack wait":           {profile.BrokerJetStream, expired, "AckWait of 2.00 s probably expired before they were acked"},
		"nothing took that long": {profile.BrokerJetStream, diagnosis.Timers{Unexplained: 20, Hold: 2 * time.Second, Slowest: time.Second}, ""},
		"an unknown timer":       {profile.BrokerSQS, diagnosis.Timers{Unexplained: 20, Slowest: time.Second}, ""},
		"only a backlog":         {profile.BrokerSQS, diagnosis.Timers{Hold: 2 * time.Second, Slowest: time.Minute}, ""},
	} {
		h := diagnosis.Hosted{Broker: row.broker, Queue: "orders", Timers: row.timers}
		found := h.Diagnose(&diagnosis.Audit{Exceptions: slices.Values([]account.Exception{})})
		named := len(found) == 1 && found[0].Code == result.CodeConsumerTimeout && found[0].Severity == result.Warning
		if named != (row.want != "") || (named && !strings.Contains(found[0].Message(), row.want)) {
			t.Errorf("%s: %+v, want %q", name, found, row.want)
		}
	}
}
