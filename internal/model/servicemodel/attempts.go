package servicemodel

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// attemptModel says how long an attempt takes, and how often one fails outside an outage.
type attemptModel struct {
	SuccessTime, failureTime time.Duration // the shortest attempt of each kind; 0 if no run timed one
	Latency                  float64       // seconds that a message takes if it does not wait, and succeeds

	FailShare           float64 // share of the attempts that fail
	FailShareKnown      bool    // if false, failShare is assumed to be 0
	FailShareIsMeasured bool    // failShare comes from the runs, which contradict the profile
	failShareError      float64 // relative amount by which a measured failShare may be too low
}

func (m *attemptModel) WereTimed() bool { return m.SuccessTime != 0 }

func calibrateAttempts(req *model.Scenario, p *profile.Profile, runs []model.Throughput) attemptModel {
	var m attemptModel
	for _, t := range runs {
		m.SuccessTime = shorterTime(m.SuccessTime, attemptsOf(t.Run).SuccessSeconds)
		m.failureTime = shorterTime(m.failureTime, attemptsOf(t.Run).FailureSeconds)
	}

	m.failureTime = cmp.Or(m.failureTime, m.SuccessTime)
	fastest := m.SuccessTime
	for _, t := range runs {
		fastest = shorterTime(fastest, fastestSuccess(t.Run))
	}

	m.Latency = fastest.Seconds()
	m.FailShare = p.Service.Dependency.Refused() // the share of calls that the profile makes the stand-in fail
	m.FailShareKnown = m.FailShare > 0 || slices.ContainsFunc(runs, showsFailShare)

	if counts := countFailures(runs); counts.contradictProfile() && !req.SetByUser("service.dependency") {
		const deviations = 2 // a count of n random failures has a relative standard deviation of 1/√n
		m.FailShare = counts.failed / counts.messages
		m.FailShareIsMeasured = true
		m.failShareError = deviations / math.Sqrt(max(1, counts.failed))
	}
	return m
}

// fastestSuccess returns the seconds that a run's fastest successful message took, or nil. It uses the fastest ack
// only if no attempt failed, since a failed attempt may be acked too. Otherwise it uses the shortest sojourn.
func fastestSuccess(r model.Run) *float64 {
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
	return min(cmp.Or(d, math.MaxInt64), max(model.MinCallTime, model.Seconds(*measuredSeconds)))
}

// failCost returns the time of a failed attempt as a multiple of the time of a successful one. It
// has a lower bound, since even an immediate failure costs a delivery and a publish.
func (m *attemptModel) failCost() float64 {
	const minCost, maxCost = 0.05, 1000
	if !m.WereTimed() {
		return 1
	}
	return max(minCost, min(maxCost, m.failureTime.Seconds()/m.SuccessTime.Seconds()))
}

// attemptsOf returns what a run saw of its service's attempts, which may be nothing.
func attemptsOf(r model.Run) *result.ServiceAttempts {
	if s := r.Result.Service; s != nil && s.Attempts != nil {
		return s.Attempts
	}
	return &result.ServiceAttempts{}
}

// showsFailShare reports whether a run had no fault, and counted its retries. An empty list means that there were
// none, and nil that they were not counted.
func showsFailShare(t model.Throughput) bool {
	return len(t.Result.Faults) == 0 && attemptsOf(t.Run).Retries != nil
}

// retryCountOf returns the number of retries that came back in a run.
func retryCountOf(r model.Run) (retries int64) {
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
func countFailures(runs []model.Throughput) (counts failureCounts) {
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
func failedAttempts(r model.Run, c *result.ServiceConsumer) int64 {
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
