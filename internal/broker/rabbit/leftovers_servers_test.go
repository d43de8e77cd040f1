//go:build servers

package rabbit_test

import (
	"context"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/testutil/must"
)

func TestLeftovers_skipsWhatTheUserMayNotRead(t *testing.T) {
	t.Parallel()
	own, foreign := rabbittest.Empty(t), rabbittest.Empty(t)
	ctx := rabbittest.Context(t)
	isForeign := func(runID string) bool { return rabbit.VhostOf(runID) == foreign.Driver.Vhost() }

	for _, tag := range []string{"management", "policymaker", "monitoring"} {
		config, api := rabbittest.Config(t), rabbittest.ManagementConfig(t)
		config.Username, config.Password, config.Vhost = tag+"-"+own.Driver.Vhost(), "pw", own.Driver.Vhost()
		api.Username, api.Password = config.Username, config.Password
		must.Do(t, own.Management.AddUser(ctx, config.Username, config.Password, tag, config.Vhost, rabbit.Permissions{}))
		t.Cleanup(func() { must.Do(t, own.Management.DeleteUser(context.WithoutCancel(ctx), config.Username)) })
		opened := must.Get(rabbit.Open(config, api, ownVhost))(t)
		t.Cleanup(opened.Close)

		if found, err := opened.Leftovers(ctx, isForeign, false); err != nil || len(found) > 0 {
			t.Errorf("with the tag %s: found %v, %v", tag, found, err)
		}
	}
}
