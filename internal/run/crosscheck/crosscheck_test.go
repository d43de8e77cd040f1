package crosscheck

import (
	"errors"
	"slices"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run"
)

func TestNoteAccount(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		note func(*result.Result)
		code int
	}{
		{"the same account", func(r *result.Result) { noteAccount(r, "2 offered", "") }, result.ExitPass},
		{"another account", func(r *result.Result) { noteAccount(r, "2 offered", "lost: 2 and not 0") }, result.ExitInternal},
		{"none", func(r *result.Result) { noteNoAccount(r, errors.New("the broker is away")) }, result.ExitInvalid},
	} {
		res := &result.Result{Verdict: result.Pass}
		c.note(res)
		o := drill.NewResult("random-5", res, nil, 1)
		if o.ExitCode != c.code || len(o.Notes)+len(o.Reasons) != 1 || drill.ExitCode([]drill.Result{o}) != c.code {
			t.Errorf("%s: %+v, want exit %d", c.name, o, c.code)
		}
	}
}

func TestAuditedRun(t *testing.T) {
	t.Parallel()
	left := run.Leftovers{Vhost: "a/b"}
	rabbits, err := auditedRun(run.Servers{Broker: drivers.Address{
		URIs: []string{"amqp://u:p@127.0.0.1:1/x"}, Management: []string{"http://127.0.0.1:2"}, Password: "other",
	}}, left)
	if err != nil || rabbits.AMQP != "amqp://u:other@127.0.0.1:1/a%2Fb" || rabbits.Management != "http://u:other@127.0.0.1:2" || rabbits.NATS != "" || rabbits.TLS != nil {
		t.Errorf("%v, %+v", err, rabbits)
	}
	for uri, secure := range map[string]bool{"nats://127.0.0.1:1": false, "tls://127.0.0.1:1": true, "kafka://u:p@127.0.0.1:1": false, "kafka+tls://127.0.0.1:1": true, "sqs+http://127.0.0.1:1?region=r": false,
		"sqs+https://id:secret@127.0.0.1:1": true} {
		name := drivers.BrokerName([]string{uri})
		other, err := auditedRun(run.Servers{Broker: drivers.Address{
			Broker: name, URIs: []string{uri}, Credentials: "user.creds", AllowHosts: []string{"h"},
		}}, left)
		at := map[string]string{profile.BrokerJetStream: other.NATS, profile.BrokerKafka: other.Kafka, profile.BrokerSQS: other.SQS}
		if err != nil || at[name] != uri || other.NATS+other.Kafka+other.SQS+other.AMQP != uri || (other.TLS != nil) != secure {
			t.Errorf("%v, %+v", err, other)
		}
		if other.CredentialsFile != "user.creds" || !slices.Equal(other.AllowHosts, []string{"h"}) {
			t.Errorf("%s: logs in with %q, and may be led to %q", uri, other.CredentialsFile, other.AllowHosts)
		}
	}
	nats, err := auditedRun(run.Servers{Broker: drivers.Address{
		Broker: profile.BrokerJetStream, URIs: []string{"nats://127.0.0.1:1"}, Password: "token", TLS: admin.TLS{ServerName: "n"},
	}}, left)
	if err != nil || nats.TLS == nil || nats.NATS != "nats://token@127.0.0.1:1" {
		t.Errorf("NATS with a token and a TLS setting: %v, %+v", err, nats)
	}
}
