package userservice

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// attemptModel says how long an attempt takes, and how often one fails outside an outage.
type attemptModel struct {
	successTime, failureTime time.Duration // the shortest attempt of each kind; 0 if no run timed one
	latency                  float64       // seconds that a message takes if it does not wait, and succeeds

	failShare           float64 // share of the attempts that fail
	failShareKnown      bool    // if false, failShare is assumed to be 0
	failShareIsMeasured bool    // failShare comes from the runs, which contradict the profile
	failShareError      float64 // relative amount by which a measured failShare may be too low
}

func (m *attemptModel) wereTimed() bool { return m.successTime != 0 }

func calibrateAttempts(req *plan.Request, p *profile.Profile, runs []plan.Throughput) attemptModel {
	var m attemptModel
	for _, t := range runs {
		m.successTime = shorterTime(m.successTime, attemptsOf(t.Run).SuccessSeconds)
		m.failureTime = shorterTime(m.failureTime, attemptsOf(t.Run).FailureSeconds)
	}

	m.failureTime = cmp.Or(m.failureTime, m.successTime)
	fastest := m.successTime
	for _, t := range runs {
		fastest = shorterTime(fastest, fastestSuccess(t.Run))
	}

	m.latency = fastest.Seconds()
	m.failShare = p.Service.Dependency.Refused() // the share of calls that the profile makes the stand-in fail
	m.failShareKnown = m.failShare > 0 || slices.ContainsFunc(runs, showsFailShare)

	if counts := countFailures(runs); counts.contradictProfile() && !req.SetByUser("service.dependency") {
		const deviations = 2 // a count of n random failures has a relative standard deviation of 1/√n
		m.failShare = counts.failed / counts.messages
		m.failShareIsMeasured = true
		m.failShareError = deviations / math.Sqrt(max(1, counts.failed))
	}
	return m
}

// fastestSuccess returns the seconds that a run's fastest successful message took, or nil. It uses the fastest ack
// only if no attempt failed, since a failed attempt may be acked too. Otherwise it uses the shortest sojourn.
func fastestSuccess(r plan.Run) *float64 {
	res := r.Result
	timedAcks := res.Utilization != nil && res.Utilization.FastestAckSeconds != nil
	if c := consumerOf(r); c != nil && timedAcks {
		noneFailed := len(res.Faults) == 0 && failedAttempts(r, c)+res.Messages.Parked == 0
		if noneFailed && !res.AcksEarly() {
			return res.Utilization.FastestAckSeconds
		}
	}

	wasPrefilled := res.Backlog != nil && !res.Backlog.ToppedUp // each message has waited for the service to start
	if res.Latency.Sojourn == nil || res.Latency.Sojourn.Min == 0 || wasPrefilled {
		return nil
	}
	return &res.Latency.Sojourn.Min
}

// shorterTime returns the shorter of d and a measured time. A d of 0 and a nil measurement are
// ignored.
func shorterTime(d time.Duration, measuredSeconds *float64) time.Duration {
	if measuredSeconds == nil {
		return d
	}
	return min(cmp.Or(d, math.MaxInt64), max(plan.MinCallTime, seconds(*measuredSeconds)))
}

// failCost returns the time of a failed attempt as a multiple of the time of a successful one. It
// has a lower bound, since even an immediate failure costs a delivery and a publish.
func (m *attemptModel) failCost() float64 {
	const minCost, maxCost = 0.05, 1000
	if !m.wereTimed() {
		return 1
	}
	return max(minCost, min(maxCost, m.failureTime.Seconds()/m.successTime.Seconds()))
}

// attemptsOf returns what a run saw of its service's attempts, which may be nothing.
func attemptsOf(r plan.Run) *result.ServiceAttempts {
	if s := r.Result.Service; s != nil && s.Attempts != nil {
		return s.Attempts
	}
	return &result.ServiceAttempts{}
}

// showsFailShare reports whether a run had no fault, and counted its retries. An empty list means that there were
// none, and nil that they were not counted.
func showsFailShare(t plan.Throughput) bool {
	return len(t.Result.Faults) == 0 && attemptsOf(t.Run).Retries != nil
}

// retryCountOf returns the number of retries that came back in a run.
func retryCountOf(r plan.Run) (retries int64) {
	for _, retry := range attemptsOf(r).Retries {
		retries += retry.Messages
	}
	return retries
}

// failureCounts counts first attempts and their failures, over the runs without faults.
type failureCounts struct {
	messages, failed float64
	expected         float64 // failures that the profile's dependency should have caused
	mayBeMore        bool    // a run ended with a backlog, which may hide further retries
}

// countFailures derives the first attempts from each run's totals. With 111 attempts, 10 first retries and 1 second
// retry, there were 100 messages. Of the 11 failures, 10 were of a first attempt.
func countFailures(runs []plan.Throughput) (counts failureCounts) {
	for _, run := range runs {
		consumer := consumerOf(run.Run)
		if !showsFailShare(run) || consumer == nil {
			continue
		}

		failed := failedAttempts(run.Run, consumer)
		returned := retryCountOf(run.Run)
		settled := consumer.Acked + consumer.Rejected + consumer.Requeued

		// Released were unacked when their channel closed.
		attempts := max(settled, consumer.Deliveries-consumer.Released)
		messages := float64(attempts - returned)
		counts.messages += messages
		counts.expected += messages * run.Profile.Service.Dependency.Refused()

		counts.failed += float64(failed)
		if seen := attemptsOf(run.Run).Retries; len(seen) > 0 {
			counts.failed -= float64(returned - seen[0].Messages) // leave out the failures of later attempts
		}

		var published int64
		for _, p := range run.Result.Service.Publishes {
			published += p.Published
		}

		// What the service published beyond the known failures may be retries that still wait in the backlog.
		mayHideRetries := run.Result.Messages.QueuedAtEnd > 0 && published > failed
		counts.mayBeMore = counts.mayBeMore || mayHideRetries
	}

	counts.failed = min(counts.failed, counts.messages)
	return counts
}

// failedAttempts returns the number of attempts in a run that led to a retry, whether or not the
// retry was delivered. It takes the largest of three counts, since each may miss some.
func failedAttempts(r plan.Run, c *result.ServiceConsumer) int64 {
	m := &r.Result.Messages
	returnedOrWaiting := retryCountOf(r)
	for _, q := range m.Queues {
		if q.Role == result.RoleRetry {
			returnedOrWaiting += q.Messages
		}
	}
	return max(returnedOrWaiting, m.RetriesScheduled, c.Rejected+c.Requeued-m.Parked)
}

// contradictProfile reports whether the failures differ from the expected number by more than
// chance. That happens if a service fails for reasons of its own, calls its dependency twice, or
// retries a call itself.
func (c failureCounts) contradictProfile() bool {
	const deviations = 4
	chance := deviations * math.Sqrt(c.expected)
	tooFew := c.failed < c.expected-chance && !c.mayBeMore
	return tooFew || c.failed > c.expected+chance
}
