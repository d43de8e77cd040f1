//go:build servers

package auditor_test

import (
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/drill/auditor"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

func TestAudit_tablesAndQueues(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	db := postgrestest.New(t, postgres.Settings{})
	must.Get(db.Pool().Exec(t.Context(), `
insert into effect_log (seq, instance, message_id, kind, sku, count) values (0, 0, gen_random_uuid(), 'reserved', 'a', 1), (0, 0, gen_random_uuid(), 'reserved', 'a', 1);
insert into inbox (message_id, seq, instance) values (gen_random_uuid(), 0, 0), (gen_random_uuid(), 1, 0)`))(t)
	const copies = 1_000 // one poll per copy would take too long
	all := func() bool { return b.Ready(t, b.Plan.Work) == copies && b.Ready(t, b.Plan.Parking) == 1 }
	b.Tamper(t, func(c *amqp.Channel) (err error) {
		put := func(queue string, seq int64) {
			err = errors.Join(err, c.PublishWithContext(t.Context(), "", queue, false, false, amqp.Publishing{Headers: amqp.Table{"x-run": "r", "x-seq": seq}}))
		}
		for range copies {
			put(b.Plan.Work, 1)
		}
		put(b.Plan.Parking, 2)
		return err
	})
	rabbittest.Eventually(t, "all messages", all)
	log := filepath.Join(t.TempDir(), "publishes.log")
	must.Do(t, os.WriteFile(log, []byte("0 offered\n1 offered\n2 offered\n0 confirmed\n1 confirmed\n2 confirmed\n"), 0o600))
	at := must.Get(url.Parse(rabbittest.Variable(t, rabbittest.URIVariable)))(t)
	management := must.Get(url.Parse(rabbittest.Variable(t, rabbittest.ManagementVariable)))(t)
	management.User = at.User
	vhost := b.Driver.Vhost()
	a, err := auditor.Audit(t.Context(), auditor.Run{
		LogFile: log, AMQP: at.Scheme + "://" + at.User.String() + "@" + at.Host + "/" + url.PathEscape(vhost), Management: management.String(),
		Postgres: postgrestest.URI(t), Schema: db.Schema(), ID: "r", Scope: vhost, Queues: b.Plan.QueueNames(), Parking: b.Plan.Parking,
	})
	const want = "3 offered, 3 confirmed, 1 applied, 0 refused, 0 ignored, 1 parked, 1 queued, 0 expired, 0 lost, 1 duplicate effects, 1 missing effects"
	if err != nil || a.String() != want {
		t.Fatalf("%v\ngot  %s\nwant %s", err, a, want)
	}
	rabbittest.Eventually(t, "all messages again", all)
}
