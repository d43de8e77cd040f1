package delays

import (
	"slices"
	"sort"
	"time"

	"spillway/internal/observe/wiretap"
)

// This file estimates how long the service works on a delivery. The time from a delivery to its end also has its
// wait in the prefetch buffer, so each estimate is a lower bound.

type channelID struct {
	connection int
	number     uint16
}

// channel is what the service has done with the deliveries of one channel.
type channel struct {
	unsettled int
	newest    []settlement // those of a later delivery than all before, in order
}

type settlement struct{ delivered, at time.Time }

func (c *channel) settled(e *wiretap.Event) {
	c.unsettled--
	if n := len(c.newest); e.Kind == wiretap.Released || n > 0 && !e.DeliveredAt.After(c.newest[n-1].delivered) {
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

// holds is a sample of attempts.
type holds struct {
	shortest time.Duration   // from a delivery to its end
	own      []time.Duration // the part of that time which is certainly not a wait for other deliveries
}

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
