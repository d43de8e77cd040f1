package delays

import (
	"slices"
	"sort"
	"time"

	"spillway/internal/observe/wiretap"
)

// This file estimates how long the service works on a delivery. The proxy sees only how long a delivery is held, which
// includes its wait in the client's prefetch buffer. The estimates leave that wait out, and are lower bounds.

type channelID struct {
	connection int
	number     uint16
}

// channel is what the service has done with the deliveries of one channel.
type channel struct {
	unsettled int
	newest    []settlement // only those that settle a later delivery than any before, so sorted by both times
}

type settlement struct{ delivered, at time.Time }

func (c *channel) settled(e *wiretap.Event) {
	c.unsettled--
	n := len(c.newest)
	isNewest := n == 0 || e.DeliveredAt.After(c.newest[n-1].delivered)
	if e.Kind == wiretap.Released || !isNewest {
		return
	}
	if len(c.newest) == maxRemembered {
		c.newest = slices.Delete(c.newest, 0, maxRemembered/2)
	}
	c.newest = append(c.newest, settlement{e.DeliveredAt, e.At})
}

// overtakenFor returns how long ago the service first settled a later delivery, or 0 if it has not. Since
// then, this one has not waited in the buffer.
func (c *channel) overtakenFor(delivered, now time.Time) time.Duration {
	i := sort.Search(len(c.newest), func(i int) bool { return c.newest[i].delivered.After(delivered) })
	if i == len(c.newest) {
		return 0
	}
	return now.Sub(c.newest[i].at)
}

// holds is a sample of how long the service has held deliveries.
type holds struct {
	shortest time.Duration   // from a delivery to its end
	own      []time.Duration // the part of that time which is certainly not a wait for other deliveries
}

// add records an attempt. Its own time is the greater of two estimates: an equal share of the time held (100 ms behind
// 4 other deliveries gives 20 ms), and the time since a later delivery overtook it.
func (h *holds) add(a *attempt, end time.Time) {
	held := end.Sub(a.delivered)
	if len(h.own) == 0 || held < h.shortest {
		h.shortest = held
	}
	h.own = sample(h.own, max(held/time.Duration(a.ahead+1), a.channel.overtakenFor(a.delivered, end)))
}

// typical returns the time of a typical attempt. The shortest is close for a concurrent handler, and the
// median for a sequential one.
func (h *holds) typical() time.Duration { return max(h.shortest, median(h.own)) }

// sample appends value, unless values already has maxSamples entries.
func sample[T any](values []T, value T) []T {
	if len(values) == maxSamples {
		return values
	}
	return append(values, value)
}

func median[T time.Duration | float64](values []T) T {
	if len(values) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(values))[len(values)/2]
}
