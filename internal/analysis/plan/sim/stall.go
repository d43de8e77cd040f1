package sim

import (
	"math/rand/v2"
	"time"
)

// Stalls are the times in which servers do nothing: what is published or committed meanwhile waits for their end. Without lengths there are none.
type Stalls struct {
	Lengths Times
	Between time.Duration // on average, from the end of one to the start of the next
}

// Scaled returns stalls that are longer by a factor.
func (s Stalls) Scaled(by float64) Stalls { return Stalls{s.Lengths.Scaled(by), s.Between} }

// Share returns the share of the time in which the servers stand still.
func (s Stalls) Share() float64 {
	if len(s.Lengths) == 0 {
		return 0
	}
	length := s.Lengths.Mean().Seconds()
	return length / (length + s.Between.Seconds())
}

// servers stand still now and then.
type servers struct {
	c      *Stalls
	chance *rand.PCG
	next   time.Duration // when they will; never if they do not
	stalls []stall       // that may not be over, in their order
}

type stall struct{ from, until time.Duration }

func newServers(c *Stalls, chance *rand.PCG) servers {
	s := servers{c: c, chance: chance, next: never}
	if len(c.Lengths) > 0 {
		s.next = s.gap()
	}
	return s
}

// gap draws the time between two stalls: nothing makes them regular.
func (s *servers) gap() time.Duration {
	return 1 + time.Duration(rand.New(s.chance).ExpFloat64()*float64(s.c.Between))
}

// ready returns when the servers do what they are asked for at an instant, which is not before now. Now must not fall.
func (s *servers) ready(now, at time.Duration) time.Duration {
	for len(s.stalls) > 0 && s.stalls[0].until <= now {
		s.stalls = s.stalls[1:]
	}
	for s.next <= at {
		until := s.next + s.c.Lengths.draw(s.chance)
		s.stalls = append(s.stalls, stall{s.next, until})
		s.next = until + s.gap()
	}
	for _, one := range s.stalls {
		if one.from <= at && at < one.until {
			return one.until
		}
	}
	return at
}
