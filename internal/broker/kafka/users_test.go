//go:build all

package kafka_test

import (
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/kafka"
	"spillway/internal/testutil/must"
)

// addUser creates a user with ACLs on the prefix of all runs, and returns its address.
func addUser(t *testing.T, uri, name string, onTopics, onGroups []kadm.ACLOperation) string {
	t.Helper()
	const password = "secret"
	client := adminOf(t, uri)
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics(admin.ScopePrefix).Operations(onTopics...), kadm.NewACLs().Groups(admin.ScopePrefix).Operations(onGroups...),
	} {
		for _, created := range must.Get(client.CreateACLs(t.Context(), acls.Allow("User:"+name).ResourcePatternType(kadm.ACLPatternPrefixed)))(t) {
			must.Do(t, created.Err)
		}
	}
	user := kadm.UpsertSCRAM{User: name, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}
	must.Do(t, must.Get(client.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user}))(t).Error())
	u := must.Get(url.Parse(uri))(t)
	u.User, u.RawQuery = url.UserPassword(name, password), "sasl=scram-sha-512"
	b := openWith(t, kafka.Config{URIs: []string{u.String()}}, kafka.Topics{})
	eventually(t, "the broker knows the user, and so the earlier ACLs", func() bool {
		_, _, err := b.ServerInfo(t.Context())
		return err == nil
	})
	return u.String()
}

// documentedACLs returns the operations listed in docs/reference/brokers.md#kafka.
func documentedACLs() (onTopics, onGroups []kadm.ACLOperation) {
	return []kadm.ACLOperation{kadm.OpCreate, kadm.OpRead, kadm.OpWrite, kadm.OpDelete}, []kadm.ACLOperation{kadm.OpRead, kadm.OpDelete}
}
