// Package queueing provides closed-form formulas for capacity planning: waiting times, retry
// amplification, drain times, and how throughput scales with the number of workers.
//
// Every function is pure and takes plain numbers, with the units given in its documentation. A
// queue without a steady state has an infinite wait rather than an error, so that it loses any
// comparison between candidates. The package is a leaf. Package sim simulates the effects that the
// formulas omit.
package queueing

import "math"

// Station is a set of handlers that serve one queue.
type Station struct {
	Arrivals float64 // λ, messages per second
	Service  float64 // S, mean service time in seconds, above 0
	Handlers int     // c, at least 1

	// Squared coefficients of variation (variance / mean^2) of the inter-arrival time and the
	// service time: 0 for constant, 1 for exponential, as with Poisson arrivals.
	ArrivalVariation float64
	ServiceVariation float64
}

// Utilisation returns the fraction of time that a handler is busy. At 1 and above, the queue grows
// without bound.
//
//	ρ = λ S / c
func (s Station) Utilisation() float64 { return s.Arrivals * s.Service / float64(s.Handlers) }

// ErlangC returns the probability that a message has to wait, for Poisson arrivals and exponential
// service times; 1 when the handlers cannot keep up.
//
//	C = B / (1 - ρ (1 - B))      ρ  load / c      B  Erlang's loss probability, by B(0) = 1, B(k) = a B(k-1) / (k + a B(k-1))
//
// load is a = λ S, in handlers that are busy on average. The recursion over k has no factorials and
// so no bound on c. (A. K. Erlang, 1917; in this form in R. B. Cooper, Introduction to Queueing
// Theory, 2nd edition 1981, chapter 3.)
func ErlangC(handlers int, load float64) float64 {
	c := float64(handlers)
	if load >= c {
		return 1
	}
	loss := 1.0
	for k := 1.0; k <= c; k++ {
		loss = load * loss / (k + load*loss)
	}
	return loss / (1 - load/c*(1-loss))
}

// Wait returns the mean time from arrival to the start of the handler, in seconds. It is infinite
// at a utilisation of 1 or more.
//
//	W = C / (c / S - λ) x (A + V) / 2 x g      C     ErlangC
//	                                           A, V  squared variation of arrivals and service times
//	g = exp(-2 (1 - ρ) (1 - A)^2 / (3 ρ (A + V)))  where A < 1, else 1
//
// The formula is exact for M/M/c (A = V = 1) and equals Pollaczek-Khinchine for A = 1, c = 1.
// Otherwise it is the Allen-Cunneen approximation (A. O. Allen, Probability, Statistics and
// Queueing Theory, 2nd edition 1990), which on its own predicts waits for evenly spaced arrivals at
// any load. The factor g of Kraemer and Langenbach-Belz (1976) corrects that. It matters because
// spillway's arrivals are evenly spaced by default.
func (s Station) Wait() float64 {
	rho := s.Utilisation()
	if rho >= 1 {
		return math.Inf(1)
	}
	if s.Arrivals == 0 || s.totalVariation() == 0 {
		return 0
	}
	return ErlangC(s.Handlers, s.Arrivals*s.Service) / (s.Capacity() - s.Arrivals) * s.totalVariation() / 2 * s.regularityFactor(rho)
}

// Capacity returns the handlers' maximum throughput in messages per second.
func (s Station) Capacity() float64 { return float64(s.Handlers) / s.Service }

func (s Station) totalVariation() float64 { return s.ArrivalVariation + s.ServiceVariation }

// regularityFactor returns the correction factor g in the formula of Wait.
func (s Station) regularityFactor(rho float64) float64 {
	if s.ArrivalVariation >= 1 {
		return 1
	}
	even := 1 - s.ArrivalVariation
	return math.Exp(-2 * (1 - rho) * even * even / (3 * rho * s.totalVariation()))
}

// WaitQuantile returns the q-quantile of the waiting time, in seconds.
//
//	P(W > t) = C exp(-t C / W)      W  mean wait      C  probability of waiting
//
// The tail is exponential in M/M/c. For other systems it is assumed to be, with the mean from Wait.
func (s Station) WaitQuantile(q float64) float64 {
	mean := s.Wait()
	waitProbability := ErlangC(s.Handlers, s.Arrivals*s.Service)
	switch {
	case math.IsInf(mean, 1):
		return mean
	case 1-q >= waitProbability: // at least a fraction q of the messages do not wait at all
		return 0
	default:
		return mean / waitProbability * math.Log(waitProbability/(1-q))
	}
}

// Amplification returns the mean number of attempts per message when each attempt fails with
// probability p and there are at most n attempts.
//
//	A = 1 + p + ... + p^(n-1) = (1 - p^n) / (1 - p)      p  0 to 1      n  attempts, including the first
//
// New messages at λ per second thus cause λ A attempts per second. Handlers keep up while λ A < c /
// S. Above that, retries lengthen the queue, timeouts become more frequent and p rises (N. Bronson
// et al., Metastable failures in distributed systems, HotOS 2021).
func Amplification(p float64, attempts int) float64 {
	if p >= 1 {
		return float64(attempts)
	}
	return (1 - math.Pow(p, float64(attempts))) / (1 - p)
}

// BatchAmplification is Amplification for full batches, in which a poison message fails all others at each of its n
// attempts. An attempt of a valid message fails with probability f. Since f and A depend on each other, it bisects.
//
//	f = 1 - (1 - p) (1 - q n / A)^(b-1)      q  fraction of poison messages      b  messages in a batch
//	A = q n + (1 - q) Amplification(f, n)
func BatchAmplification(p, poison float64, batch, attempts int) float64 {
	ofPoison := poison * float64(attempts)
	low, high := max(1, ofPoison), float64(attempts)
	for range 30 {
		guess := (low + high) / 2
		fails := 1 - (1-p)*math.Pow(1-ofPoison/guess, float64(batch-1))
		if ofPoison+(1-poison)*Amplification(fails, attempts) > guess {
			low = guess
		} else {
			high = guess
		}
	}
	return high
}

// MaxFailures returns the expected maximum number of failures of any one of n messages when each
// attempt fails with probability p. It is infinite if every attempt fails.
//
//	k = ln(n) / ln(1 / p), rounded down      n p^k messages fail at least k times
func MaxFailures(n, p float64) float64 {
	switch {
	case n*p < 1:
		return 0
	case p >= 1:
		return math.Inf(1)
	default:
		return math.Floor(math.Log(n) / -math.Log(p))
	}
}

// DeadLetterPrefetch is the number of messages that RabbitMQ keeps in flight per source queue
// during at-least-once dead-lettering (dead_letter_worker_consumer_prefetch, 32 by default from
// 3.10 to 4.3).
const DeadLetterPrefetch = 32

// DeadLetterCeiling returns the maximum messages per second that can leave the given number of
// retry queues. Each queue has one dead-letter worker with DeadLetterPrefetch unconfirmed messages.
// The result is infinite if roundTrip is 0.
//
//	ceiling = queues x 32 / R      R  confirm latency of a dead letter, seconds
func DeadLetterCeiling(queues int, roundTrip float64) float64 {
	return float64(queues) * DeadLetterPrefetch / roundTrip
}

// DrainTime returns the seconds needed to drain a backlog while new messages arrive. It is infinite
// unless capacity exceeds the arrival rate.
//
//	D = backlog / (capacity - λ)      backlog  messages      capacity, λ  per second
func DrainTime(backlog, capacity, arrivals float64) float64 {
	switch {
	case backlog <= 0:
		return 0
	case capacity <= arrivals:
		return math.Inf(1)
	default:
		return backlog / (capacity - arrivals)
	}
}
