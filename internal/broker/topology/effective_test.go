package topology_test

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/broker/topology"
)

// declare returns a queue with one key. An empty value is not set.
func declare(kind, key, argument, policy string) topology.Declaration {
	d := topology.Declaration{Type: kind, Arguments: map[string]string{}, Policy: map[string]string{}}
	if argument != "" {
		d.Arguments["x-"+key] = argument
	}
	if policy != "" {
		d.Policy[key] = policy
	}
	return d
}

func TestEffective_overflow(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		kind, argument, policy string
		dropsHead              bool
		ignored                []string
	}{
		{"classic", "", "", true, nil},
		{"classic", "reject-publish-dlx", "", false, nil},
		{"classic", "drop-head", "reject-publish", true, nil},
		{"classic", "", "reject-publish", false, nil},
		{"stream", "", "", false, nil},
		{"quorum", "", "", true, nil},
		{"quorum", "reject-publish", "reject-publish", false, nil},
		{"quorum", "reject-publish", "drop-head", true, []string{"x-overflow reject-publish is overridden by the policy's overflow drop-head"}},
		{"quorum", "drop-head", "reject-publish", false, []string{"x-overflow drop-head is overridden by the policy's overflow reject-publish"}},
		{"quorum", "reject-publish-dlx", "", true, []string{"x-overflow reject-publish-dlx is not supported by quorum queues, so a full queue drops its oldest message"}},
	} {
		d := declare(row.kind, "overflow", row.argument, row.policy)
		if e := d.Effective(); e.DropsHead != row.dropsHead || !slices.Equal(e.Ignored, row.ignored) {
			t.Errorf("%+v: drops its head: %t, ignores %q", row, e.DropsHead, e.Ignored)
		}
	}
}

func TestEffective_deliveryLimit(t *testing.T) {
	t.Parallel()
	const none = -1
	for _, row := range []struct {
		kind, policy, argument string
		want                   int64
	}{
		{"classic", "5", "", none},
		{"quorum", "", "", 20},
		{"quorum", "", "0", 0},
		{"quorum", "", "-1", none},
		{"quorum", "5", "50", 5},
		{"quorum", "50", "-1", 50},
	} {
		d := declare(row.kind, "delivery-limit", row.argument, row.policy)
		got := int64(none)
		if limit := d.Effective().DeliveryLimit; limit != nil {
			got = *limit
		}
		if got != row.want {
			t.Errorf("%+v: the limit is %d", row, got)
		}
	}
}

func TestEffective_atLeastOnceNeedsRejectPublish(t *testing.T) {
	t.Parallel()
	d := declare("quorum", "dead-letter-strategy", "at-least-once", "")
	want := []string{"x-dead-letter-strategy at-least-once needs the overflow reject-publish, so dead letters are sent at most once"}
	if got := d.Effective().Ignored; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	d.Policy["overflow"] = "reject-publish"
	if got := d.Effective().Ignored; got != nil {
		t.Errorf("with reject-publish, it ignores %q", got)
	}
}

func TestEffective_consumerTimeout(t *testing.T) {
	t.Parallel()
	d := declare("classic", "consumer-timeout", "60000", "30000")
	d.Major, d.Minor = 4, 2
	if e := d.Effective(); e.ConsumerTimeout != 30*time.Second || e.Ignored != nil {
		t.Errorf("on 4.2: %+v, want the lower timeout", e)
	}

	d.Minor = 3
	want := []string{"the policy's consumer-timeout 30000 applies only to quorum queues since RabbitMQ 4.3"}
	if e := d.Effective(); e.ConsumerTimeout != 0 || !slices.Equal(e.Ignored, want) {
		t.Errorf("on 4.3: %+v, want no timeout", e)
	}
}

func TestEffective_negativeDeliveryLimitBeforeRabbitMQ4(t *testing.T) {
	t.Parallel()
	d := declare("quorum", "delivery-limit", "-1", "")
	d.Major = 3
	if limit := d.Effective().DeliveryLimit; limit == nil || *limit != 0 {
		t.Errorf("the limit is %v, want 0", limit)
	}
}
