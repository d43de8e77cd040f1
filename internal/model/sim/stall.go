package sim

import (
	"math/rand/v2"
	"time"
)

// Stalls describes random pauses of the servers, during which publishes and commits wait. There are
// none if Lengths is empty.
type Stalls struct {
	Lengths Times
	Between time.Duration // mean time from the end of one stall to the start of the next
}

// Scaled returns stalls that are longer by a factor.
func (s Stalls) Scaled(by float64) Stalls { return Stalls{s.Lengths.Scaled(by), s.Between} }

// Share returns the fraction of time in which the servers are stalled.
func (s Stalls) Share() float64 {
	if len(s.Lengths) == 0 {
		return 0
	}
	length := s.Lengths.Mean().Seconds()
	return length / (length + s.Between.Seconds())
}

// servers generates the stalls of broker and database.
type servers struct {
	settings    *Stalls
	rng         *rand.PCG
	nextStallAt time.Duration // start of the next stall, or the constant never if there are none
	stalls      []stall       // stalls that may not have ended, in order
}

type stall struct{ from, until time.Duration }

func newServers(c *Stalls, rng *rand.PCG) servers {
	s := servers{settings: c, rng: rng, nextStallAt: never}
	if len(c.Lengths) > 0 {
		s.nextStallAt = s.drawGap()
	}
	return s
}

// drawGap draws an exponentially distributed time between two stalls.
func (s *servers) drawGap() time.Duration {
	return 1 + time.Duration(rand.New(s.rng).ExpFloat64()*float64(s.settings.Between))
}

// readyAt returns when the servers can process a request made at time at: at itself, or the end of
// the stall that contains it. at must not be before now, and now must not decrease between calls.
func (s *servers) readyAt(now, at time.Duration) time.Duration {
	for len(s.stalls) > 0 && s.stalls[0].until <= now {
		s.stalls = s.stalls[1:]
	}

	for s.nextStallAt <= at {
		until := s.nextStallAt + s.settings.Lengths.draw(s.rng)
		s.stalls = append(s.stalls, stall{s.nextStallAt, until})
		s.nextStallAt = until + s.drawGap()
	}

	for _, pause := range s.stalls {
		if pause.from <= at && at < pause.until {
			return pause.until
		}
	}
	return at
}
