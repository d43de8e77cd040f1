package drivers

import (
	"spillway/internal/broker/admin"
	"spillway/internal/broker/jetstream"
)

// ErrCredentials is wrapped when a credentials file cannot be used.
var ErrCredentials = jetstream.ErrCredentials

// maxReplicas limits the replicas of a stream in a larger cluster. It matches RabbitMQ's default
// for a quorum queue.
const maxReplicas = 3

func openJetStream(a *Address) (admin.Broker, error) {
	return jetstream.Open(jetstream.Config{
		URIs: a.URIs, Username: a.Username, Password: a.Password, CredentialsFile: a.Credentials, TLS: a.TLS, Scope: a.Scope, DialTimeout: a.Timeout, Dial: a.Dial,
		ID: a.Run.idPlace(),
	}, jetstream.Options{
		Lease: a.Run.lease(), Replicas: min(a.Run.Nodes, maxReplicas),
		MaxBytes: a.Run.JetStream.MaxBytes, MaxAckPending: a.Run.JetStream.MaxAckPending, MaxDeliver: a.Run.JetStream.MaxDeliver,
	})
}
