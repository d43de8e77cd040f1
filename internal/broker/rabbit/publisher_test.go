package rabbit_test

import (
	"errors"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

func TestDriver_rejectsInvalidWindowAndPrefetch(t *testing.T) {
	t.Parallel()
	d := must.Get(rabbit.New(rabbit.Config{URIs: []string{"amqp://localhost"}}))(t)
	for _, n := range []int{0, -1, 65536} {
		if _, err := d.OpenPublisher(t.Context(), "x", n, nil, nil); err == nil {
			t.Errorf("a window of %d was taken", n)
		}
		if _, err := d.OpenConsumer(t.Context(), "x", broker.ConsumerOptions{Queue: "q", Prefetch: n}); !errors.Is(err, broker.ErrBadPrefetch) {
			t.Errorf("a prefetch of %d: %v", n, err)
		}
	}
}
