package userservice

import (
	"strings"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/tlstest"
)

func TestRemoveCommand_targetsSameBroker(t *testing.T) {
	t.Parallel()
	a := tlstest.New(t)
	certFile, keyFile := a.Issue(t, "client")
	p := &profile.Profile{Message: profile.Message{ID: "message_id"}}
	r := &sharedQueues{Env: &sut.Env{RunID: "r1", Profile: p, AllowHosts: []string{"broker.test"}, Plan: &topology.Plan{Parking: "lot"}}}
	const command = "spillway redrive --remove --run r1 --from lot --uri "
	for want, at := range map[string]drivers.Address{
		"amqp://u@broker.test:5672/v":                     {URIs: []string{"amqp://u:secret@broker.test/v"}},
		"amqps://u@broker.test:5671/v --tls-ca " + a.File: {URIs: []string{"amqps://u:secret@broker.test/v"}, TLS: admin.TLS{CAFile: a.File}},
		"amqps://u@broker.test:5671/v --tls-ca " + a.File + " --tls-cert " + certFile + " --tls-key " + keyFile + " --tls-server-name mq": {
			URIs: []string{"amqps://u:secret@broker.test/v"}, TLS: admin.TLS{CAFile: a.File, CertFile: certFile, KeyFile: keyFile, ServerName: "mq"},
		},
	} {
		r.BrokerAddress = at
		b := must.Get(drivers.Broker(r.RunAddress()))(t)
		r.Namespace = b.Attach("")
		if got := r.removeCommand(); got != command+want+" --allow-host broker.test" {
			t.Errorf("%s\nwant %s", got, command+want)
		}
	}
	p.Message.ID = "header:event id"
	if got, want := r.removeCommand(), "--from lot --id-at 'header:event id' --uri "; !strings.Contains(got, want) {
		t.Errorf("%s\nwant %s", got, want)
	}
}
