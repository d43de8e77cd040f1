package open

import (
	"spillway/internal/broker/admin"
	"spillway/internal/broker/jetstream"
)

// ErrCredentials is wrapped where a credentials file cannot be used.
var ErrCredentials = jetstream.ErrCredentials

// mostReplicas is how many servers of a larger cluster have a stream: as many as RabbitMQ gives a quorum queue.
const mostReplicas = 3

func openJetStream(a *Address) (admin.Broker, error) {
	return jetstream.Open(jetstream.Config{
		URIs: a.URIs, Username: a.Username, Password: a.Password, Credentials: a.Credentials, TLS: a.TLS, Scope: a.Scope, DialTimeout: a.Timeout, Dial: a.Dial,
		ID: a.Run.idPlace(),
	}, jetstream.Options{
		Lease: a.Run.lease(), Replicas: min(a.Run.Nodes, mostReplicas),
		MaxBytes: a.Run.JetStream.MaxBytes, MaxAckPending: a.Run.JetStream.MaxAckPending, MaxDeliver: a.Run.JetStream.MaxDeliver,
	})
}
