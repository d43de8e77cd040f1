package validate

import (
	"fmt"
	"math"
	"time"

	"spillway/internal/result"
)

// Limits of a shortened delay.
const (
	// minShortenedDelay allows for RabbitMQ's precision: a TTL is whole milliseconds, and dead-lettering takes a
	// few more.
	minShortenedDelay = 20 * time.Millisecond
	// minDelayToHandler is the lowest ratio of a delay to the handler's time. The handler is not shortened, so at
	// this ratio it adds a fifth to the production time of a retry.
	minDelayToHandler = 5
	// maxUnshortenedShare is the share of the retries that may keep their delay, as after an occasional requeue.
	maxUnshortenedShare = 0.05
)

// Shortening is the evidence about the delays of a user's service in a run with topology.time_scale.
type Shortening struct {
	Scale      float64
	Shortest   time.Duration // the shortest delay that was shortened, at its production length; 0 without any
	ShortestOf string        // names that delay, such as `the TTL of queue "retry"`

	// These are lower bounds of typical times, and 0 if unknown.
	Handler time.Duration // from a delivery to its ack
	Held    time.Duration // likewise, for the attempts just before or just after a shortened delay

	Shortened int64 // retries that went to a shortened delay
	// Bypassed has, for each other retry, the time from the failed delivery to the end of the next attempt.
	// It is only a sample; BypassedCount is the number of all such retries.
	Bypassed      []time.Duration
	BypassedCount int64

	Shrinks bool   // the second expiration of a message was typically well below its first
	Missed  string // why a delay may have kept its length although no other field shows it; "" if there is no reason
}

// Refusal returns why the scale is too small, with the smallest usable one, or the zero Finding.
func (s *Shortening) Refusal() result.Finding {
	least := minShortenedDelay
	why := "the broker's timers are not precise below " + durationText(minShortenedDelay)
	if byHandler := minDelayToHandler * s.Handler; byHandler > least {
		least = byHandler
		why = fmt.Sprintf("a delay must be at least %d times the handler's %s", minDelayToHandler, durationText(s.Handler))
	}
	if s.Shortest == 0 || s.shortestAfterScaling() >= least {
		return result.Finding{}
	}
	f := result.Finding{
		What: fmt.Sprintf("topology.time_scale %v shortens %s from %s to %s, but %s",
			s.Scale, s.ShortestOf, durationText(s.Shortest), durationText(s.shortestAfterScaling()), why),
		Fix: "remove the key, since that delay is too short for any scale",
	}
	if usable := roundUp(float64(least) / float64(s.Shortest)); usable < 1 {
		f.Fix = fmt.Sprintf("the smallest usable value is %v", usable)
	}
	return f
}

func (s *Shortening) shortestAfterScaling() time.Duration {
	return time.Duration(math.Round(float64(s.Shortest) * s.Scale))
}

// roundUp rounds a ratio up to one significant digit, which leaves room for a handler's time to vary.
func roundUp(x float64) float64 {
	const epsilon = 1e-9 // keeps 0.02 from becoming 0.03
	factor := math.Pow(10, -math.Floor(math.Log10(x)))
	return math.Ceil(x*factor-epsilon) / factor
}

// Incomplete returns why the run's times do not stand for production times, or the zero Finding if they do.
func (s *Shortening) Incomplete() result.Finding {
	const (
		fix       = "timers inside the process cannot be shortened, so pass shorter delays in service.env"
		ownTimers = "the service's own waits were not shortened"
		unused    = "no retry passed a delay queue"
	)
	// An attempt that takes longer than this is taken to include a wait of the service's own.
	noticeable := s.Handler + s.shortestAfterScaling()/minDelayToHandler
	retries := s.Shortened + s.BypassedCount
	slow := s.countSlowBypasses(noticeable)
	refusal := s.Refusal()
	switch {
	case s.Missed != "":
		return result.Finding{What: "a delay may have kept its length", Detail: s.Missed}
	case retries == 0:
		return result.Finding{What: unused, Fix: "if the service retries without the broker, " + fix}
	case s.Shortened == 0:
		return result.Finding{What: unused, Fix: fix, Detail: fmt.Sprintf("the service sent back %s in another way", result.Plural(int(retries), "message"))}
	case s.Shrinks:
		return result.Finding{
			What: "expirations were shortened twice", Fix: "compute the next delay from the attempt's number",
			Detail: "they fell from one retry to the next, as when the service multiplies original-expiration of x-death",
		}
	case refusal.What != "":
		return result.Finding{What: "the scale is too small", Fix: refusal.Fix, Detail: refusal.What}
	case slow > maxUnshortenedShare*float64(retries):
		return result.Finding{What: ownTimers, Fix: fix, Detail: fmt.Sprintf("about %.0f of %d retries waited outside a delay queue", slow, retries)}
	case s.Held > noticeable:
		return result.Finding{What: ownTimers, Fix: fix, Detail: fmt.Sprintf("it held retried messages for at least %s, and the shortest delay was %s",
			durationText(s.Held), durationText(s.shortestAfterScaling()))}
	default:
		return result.Finding{}
	}
}

// countSlowBypasses estimates how many retries passed no shortened delay, and still took longer than limit.
func (s *Shortening) countSlowBypasses(limit time.Duration) (n float64) {
	for _, took := range s.Bypassed {
		if took > limit {
			n += float64(s.BypassedCount) / float64(len(s.Bypassed))
		}
	}
	return n
}

// WarnOfShortening warns if a run with topology.time_scale cannot be read in production time, and returns the
// reason, or "".
func (f *Findings) WarnOfShortening(s *Shortening) string {
	why := s.Incomplete()
	if why.What != "" {
		f.WarnOf(result.CodeNotShortened, result.Finding{What: "not production times", Why: why.What, Fix: why.Fix, Detail: why.Detail})
	}
	return result.Joined(": ", why.What, why.Detail)
}

func durationText(d time.Duration) string { return result.DurationText(d.Seconds()) }
