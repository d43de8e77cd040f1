//go:build all

package cleanup_test

import (
	"crypto/rand"
	"errors"
	"strings"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/drivers"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/sut/cleanup"
	"spillway/internal/testutil/must"
)

func TestWatchdog_removesStreamsWhenParentDies(t *testing.T) {
	t.Parallel()
	at := drivers.Address{URIs: []string{brokertest.SharedServerURI(t, "SPILLWAY_TEST_JETSTREAM")}}
	b, err := drivers.Broker(at)
	must.Do(t, err)
	defer b.Close()
	plan := must.Get(b.Plan("", rabbittest.Settings("4")))(t)
	site := must.Get(b.Provision(t.Context(), "test-"+strings.ToLower(rand.Text()), plan))(t)
	if err := start(t, cleanup.Access{Broker: at}, atBroker(admin.Resource{Scope: site.Scope()})).Abandon(); err != nil {
		t.Errorf("its work ended with %v", err)
	}
	if _, err := site.Depth(t.Context(), plan.Work); !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("the work queue is there: %v", err)
	}
}
