// Package queueing is the closed formulas of capacity planning: how long messages wait, what retries add to the load, how long
// a backlog takes, and how throughput grows with the number of workers.
//
// Every function is pure and takes plain numbers, since formulas mix rates, times and counts; each says the unit of each. A
// queue that has no steady state has an infinite wait and not an error: plans compare candidates, and infinity loses every
// comparison. The package is a leaf. What the formulas leave out is for internal/analysis/plan/sim, which plays the same system through.
package queueing

import "math"

// Station is handlers that take messages from one queue.
type Station struct {
	Arrivals float64 // λ, messages per second
	Service  float64 // S, mean time of a handler, seconds, above 0
	Handlers int     // c, at least 1

	// Squared coefficients of variation, variance / mean^2, of the gaps between arrivals and of the service time: 0 is always
	// the same, 1 exponential, as with Poisson arrivals.
	ArrivalVariation float64
	ServiceVariation float64
}

// Utilisation returns the share of time for which a handler is busy; 1 and above is a queue that grows without end.
//
//	ρ = λ S / c
func (s Station) Utilisation() float64 { return s.Arrivals * s.Service / float64(s.Handlers) }

// ErlangC returns the probability that a message has to wait, for Poisson arrivals and exponential service times; 1 when the
// handlers cannot keep up.
//
//	C = B / (1 - ρ (1 - B))      ρ  load / c      B  Erlang's loss probability, by B(0) = 1, B(k) = a B(k-1) / (k + a B(k-1))
//
// load is a = λ S, in handlers that are busy on average. The recursion over k has no factorials and so no bound on c. (A. K.
// Erlang, 1917; in this form in R. B. Cooper, Introduction to Queueing Theory, 2nd edition 1981, chapter 3.)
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

// Wait returns the mean time from arrival to the start of the handler, in seconds; infinite from a utilisation of 1 on.
//
//	W = C / (c / S - λ) x (A + V) / 2 x g        C     ErlangC
//	                                             A, V  variation of arrivals and of service times, squared
//	g = exp(-2 (1 - ρ) (1 - A)^2 / (3 ρ (A + V)))    where A < 1, else 1
//
// With A = V = 1 it is the exact wait of M/M/c, and with A = 1, c = 1 that of Pollaczek and Khinchine. Between these it is
// the approximation of Allen and Cunneen (A. O. Allen, Probability, Statistics and Queueing Theory, 2nd edition 1990), which
// alone says that evenly spaced arrivals wait at any load: g, of Kraemer and Langenbach-Belz (1976), takes that back, and
// spillway's arrivals are evenly spaced unless a profile asks for others.
func (s Station) Wait() float64 {
	rho := s.Utilisation()
	if rho >= 1 {
		return math.Inf(1)
	}
	if s.Arrivals == 0 || s.variation() == 0 {
		return 0
	}
	return ErlangC(s.Handlers, s.Arrivals*s.Service) / (s.Capacity() - s.Arrivals) * s.variation() / 2 * s.regularity(rho)
}

// Capacity returns the most messages per second that the handlers get through.
func (s Station) Capacity() float64 { return float64(s.Handlers) / s.Service }

func (s Station) variation() float64 { return s.ArrivalVariation + s.ServiceVariation }

// regularity returns g of Wait.
func (s Station) regularity(rho float64) float64 {
	if s.ArrivalVariation >= 1 {
		return 1
	}
	even := 1 - s.ArrivalVariation
	return math.Exp(-2 * (1 - rho) * even * even / (3 * rho * s.variation()))
}

// WaitQuantile returns the time that a share q of the messages does not wait longer than, in seconds.
//
//	P(W > t) = C exp(-t C / W)       W  mean wait        C  probability of waiting
//
// The tail is exponential in M/M/c; elsewhere it is taken to be, with the mean that Wait gives.
func (s Station) WaitQuantile(q float64) float64 {
	mean := s.Wait()
	waits := ErlangC(s.Handlers, s.Arrivals*s.Service)
	switch {
	case math.IsInf(mean, 1):
		return mean
	case 1-q >= waits: // so many do not wait at all
		return 0
	default:
		return mean / waits * math.Log(waits/(1-q))
	}
}

// Amplification returns how often a message is handled on average when an attempt fails with probability p and there are at
// most n attempts.
//
//	A = 1 + p + ... + p^(n-1) = (1 - p^n) / (1 - p)        p  0 to 1        n  attempts, the first included
//
// So fresh messages at λ per second are work at λ A per second. Handlers keep up while λ A < c / S; above that, retries make
// the queue longer, waits longer, time-outs more frequent and p greater (N. Bronson et al., Metastable failures in
// distributed systems, HotOS 2021).
func Amplification(p float64, attempts int) float64 {
	if p >= 1 {
		return float64(attempts)
	}
	return (1 - math.Pow(p, float64(attempts))) / (1 - p)
}

// MaxFailures returns how often the message of n that fails most often does so, when an attempt fails with probability p: the most that
// one of them is expected to reach. Infinite where every attempt fails.
//
//	k = ln(n) / ln(1 / p), rounded down        n p^k messages fail k times or more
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

// DeadLetterPrefetch is how many messages RabbitMQ has under way from one source queue to its target when it dead-letters at
// least once (dead_letter_worker_consumer_prefetch, 32 by default from 3.10 to 4.3).
const DeadLetterPrefetch = 32

// DeadLetterCeiling returns the most messages per second that leave a number of retry queues: a worker for each queue waits for
// confirms, DeadLetterPrefetch at a time. Infinite without a round trip.
//
//	ceiling = queues x 32 / R        R  from the publish of a dead letter to its confirm, seconds
func DeadLetterCeiling(queues int, roundTrip float64) float64 {
	return float64(queues) * DeadLetterPrefetch / roundTrip
}

// DrainTime returns how long a backlog takes while more arrives, in seconds; infinite when the handlers only just keep up.
//
//	D = backlog / (capacity - λ)        backlog  messages        capacity, λ  per second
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
