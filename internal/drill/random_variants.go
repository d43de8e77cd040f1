package drill

import (
	"fmt"
	"math/rand/v2"

	"spillway/internal/profile"
)

// variantDraws returns the source for the variants of a random drill. It is apart from that of the other settings, which
// are thus the same with and without a variant.
func variantDraws(seed uint64) *draws { return &draws{rand.New(rand.NewPCG(seed, 1))} }

// drawQueues gives a third of the drills on RabbitMQ several work queues, if their settings allow that.
func (d *draws) drawQueues(s *randomSettings, broker string) {
	isDrawn := d.IntN(3) == 0
	count := 1 + d.IntN(4)
	if !isDrawn || broker != profile.BrokerRabbitMQ || s.order == profile.OrderSharded || s.hasDeadLetterCycle() {
		return
	}
	s.classes = "{name: urgent}, {name: bulk, share: 3}"
	s.queues = fmt.Sprintf("{name: urgent, classes: [urgent], workers: {count: 1}}, {name: rest, count: %d}", count)
}
