//go:build all

package auditor

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/sqs"
	"spillway/internal/event"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// A confirmed message that SQS still delays keeps the auditor reading for countsLag, which is longer than readTimeout.
func TestAudit_delayedOnSQS(t *testing.T) {
	t.Parallel()
	uri := brokertest.SharedServerURI(t, "SPILLWAY_TEST_SQS")
	r := lay(t, must.Get(sqs.Open(sqs.Config{URIs: []string{uri}}, sqs.Options{}))(t))
	r.SQS = uri
	r.Postgres = postgrestest.URI(t)
	r.Schema = postgrestest.SchemaName() // has no tables
	r.LogFile = filepath.Join(t.TempDir(), "publishes")

	const delayed = 2 // the message that lay has put into the retry tier
	log := NewLog(r.LogFile)
	log.Arrived(event.Arrival{Seq: delayed})
	log.Settled(event.Settled{Seq: delayed, Outcome: broker.Confirmed})
	must.Do(t, log.Close())

	got := must.Get(Audit(t.Context(), r))(t).String()
	for _, want := range []string{", 1 confirmed,", ", 2 queued,", ", 0 lost,"} { // message 1 is queued too
		if !strings.Contains(got, want) {
			t.Errorf("the account is %q, want it to contain %q", got, want)
		}
	}
}
