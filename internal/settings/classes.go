package settings

import (
	"math"

	"spillway/internal/profile"
	"spillway/loadgen/random"
)

// classStream separates the choice of classes from other uses of the seed.
const classStream = 0x636c617373

// ClassOf returns the function that gives a message's index in load.classes, or nil if there are no classes. It
// depends only on the seed and the sequence number, so every process of a run agrees on it. A negative number has the
// first class.
//
// load.backlog comes first, and is divided exactly. The classes' backlogs follow. Later messages are drawn.
func ClassOf(l *profile.Load, seed uint64) func(seq int64) int {
	if len(l.Classes) == 0 {
		return nil
	}
	c := &classifier{seed: seed ^ classStream, sharedBacklog: l.Backlog, stride: strideFor(l.Backlog), orderOf: orderOf(l)}
	end := l.Backlog
	below := 0.0
	for i, fraction := range l.ClassFractions() {
		end += l.Classes[i].Backlog
		below += fraction
		c.backlogEnds = append(c.backlogEnds, end)
		c.bounds = append(c.bounds, below)
		if fraction > 0 {
			c.lastWithShare = i
		}
	}
	return c.classOf
}

type classifier struct {
	seed          uint64
	sharedBacklog int64
	stride        int64
	backlogEnds   []int64               // by class: the sequence number after its backlog
	bounds        []float64             // by class: the sum of the fractions up to it
	lastWithShare int                   // takes what rounding leaves above the bounds
	orderOf       func(seq int64) int64 // nil if each message is an order
}

func (c *classifier) classOf(seq int64) int {
	switch {
	case seq < 0:
		return 0
	case c.orderOf != nil:
		return c.at(random.Chance(c.seed, uint64(c.orderOf(seq))))
	case seq < c.sharedBacklog:
		return c.at((float64(seq*c.stride%c.sharedBacklog) + 0.5) / float64(c.sharedBacklog))
	case seq >= c.backlogEnds[len(c.backlogEnds)-1]:
		return c.at(random.Chance(c.seed, uint64(seq)))
	}
	class := 0
	for seq >= c.backlogEnds[class] {
		class++
	}
	return class
}

// at returns the class that has a position from 0 to 1.
func (c *classifier) at(position float64) int {
	for class, bound := range c.bounds[:c.lastWithShare] {
		if position < bound {
			return class
		}
	}
	return c.lastWithShare
}

// strideFor returns a step that visits each of n positions once. Near the golden section, it mixes them most evenly.
func strideFor(n int64) int64 {
	stride := max(1, int64(float64(n)/math.Phi))
	for gcd(stride, n) != 1 {
		stride++
	}
	return stride
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// orderOf returns a function that gives all events of an order the same number, or nil if each has one event.
// It follows the sequence of publish.Factory.
func orderOf(l *profile.Load) func(seq int64) int64 {
	open := int64(l.Aggregates.Open)
	group := open * int64(l.Aggregates.Versions)
	switch {
	case l.Aggregates.Versions > 1:
		return func(seq int64) int64 { return seq/group*open + seq%open }
	case l.Schemas.V3Type == profile.SchemaTypeOwn:
		return func(seq int64) int64 { return seq / 2 }
	default:
		return nil
	}
}
