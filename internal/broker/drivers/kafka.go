package drivers

import (
	"fmt"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/kafka"
	"spillway/internal/profile"
)

func openKafka(a *Address) (admin.Broker, error) {
	if a.Credentials != "" {
		return nil, fmt.Errorf("%w: Kafka logs in with a user and a password", ErrCredentials)
	}
	return kafka.Open(kafka.Config{
		URIs: a.URIs, AllowHosts: a.AllowHosts, Username: a.Username, Password: a.Password, TLS: a.TLS, Scope: a.Scope, DialTimeout: a.Timeout, Dial: a.Dial, ID: a.Run.idPlace(),
		Lease: a.Run.lease(), PlainCommits: a.Run.Kafka.Commit == profile.CommitPlain, StaticMembers: a.Run.Kafka.Membership == profile.MembershipStatic,
	}, kafka.Topics{
		Share: a.Run.Kafka.Group == profile.GroupShare, Partitions: a.Run.Kafka.Partitions, Replicas: a.Run.Kafka.Replicas,
		MinReplicas: a.Run.Kafka.MinReplicas, Retention: a.Run.Kafka.Retention,
	})
}
