package bottleneck

import (
	"cmp"
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// publisherRules explain waits before the queue. The first that applies wins.
var publisherRules = []rule[*run]{brokerAlarm, brokerFlow, confirmWindow, pausedGenerator, outboxRelay, outboxWriters, lateProducer}

// brokerAlarm applies if the broker blocked the publishers.
func brokerAlarm(r *run) *finding {
	blocked := orZero(r.util.BrokerBlocked)
	if blocked < significant/2 { // half the usual share, because messages also wait while the publishers catch up
		return nil
	}
	f := &finding{
		names: []string{result.BottleneckBrokerAlarm}, causedByProfile: true,
		evidence: fmt.Sprintf("The broker blocked publishers %s of the time.", percentText(blocked)),
		advice: advice{text: "No client setting helps. Free memory or disk space on the broker, or change the limit that raised the alarm " +
			"(vm_memory_high_watermark, disk_free_limit)."},
	}
	if r.profile.Broker != profile.BrokerRabbitMQ {
		f.advice.text = "No client setting helps. Raise the broker's quota or resource limit."
	}
	if r.profile.Topology.MemoryLimit > 0 {
		f.advice = advice{text: "Give the broker the memory that the backlog needs, or add workers that prevent the backlog."}
		f.advice.addSetting("topology.memory_limit", fmt.Sprintf("%.0fMB", 10*math.Ceil(r.neededMemory()/10e6)))
	}
	return f
}

// neededMemory returns a limit, in bytes, that the run would not reach. Beside its backlog, a broker keeps recent messages
// that are finished: in the write-ahead log of a quorum queue, or until its garbage is collected.
func (r *run) neededMemory() float64 {
	const (
		recentBytes = 512 << 20 // the size of that log
		reserve     = 1.5
	)
	m := &r.result.Messages
	_, body := r.profile.Load.LargestBody()
	initial := float64(r.profile.Load.TotalBacklog())
	backlog := initial + max(0, orZero(r.result.Rates.Offered)-orZero(r.result.Rates.Applied))*r.profile.Load.Duration.Seconds()
	held := min(float64(m.Offered)*float64(body), backlog*float64(body)+recentBytes)

	limit := float64(r.profile.Topology.MemoryLimit)
	idle := cmp.Or(orZero(r.util.BrokerResidentStartBytes), limit)
	return max(idle+reserve*held, reserve*limit)
}

// brokerFlow applies if the broker throttled the publishers with flow control.
func brokerFlow(r *run) *finding {
	if flow := orNaN(r.util.BrokerFlow); flow >= dominant {
		return r.brokerSaturated(fmt.Sprintf("The broker throttled publishers (flow control) %s of the time.", percentText(flow)))
	}
	return nil
}

func (r *run) brokerSaturated(evidence string) *finding {
	return &finding{
		names: []string{result.BottleneckBroker}, evidence: evidence,
		advice: advice{text: "More clients do not help. Lower the rate, send smaller messages, spread the load over more queues, or give the broker more CPU and faster disks."},
	}
}

// confirmWindow applies if the publishers are at their limit of unconfirmed messages.
func confirmWindow(r *run) *finding {
	if orNaN(r.util.ConfirmWindow) >= saturated && r.roundTrip > 0 {
		l := &r.profile.Load
		key, connections := r.publisherConnections()
		var a advice
		need := r.targetRate() * r.roundTripMean // messages in flight (Little's law)
		perConnection := need / float64(connections)
		if !r.profile.AllowsLargeWindows(2 * need) { // rounding up to whole connections may double it
			perConnection = min(perConnection, profile.SmallWindow)
		}

		// raiseSetting stops at the key's maximum, and more connections make up the rest.
		window := a.raiseSetting("load.confirm_window", l.ConfirmWindow, perConnection)
		a.raiseSetting(key, connections, need/float64(window))
		return r.windowOrBroker(float64(l.ConfirmWindow*connections), &finding{
			names: []string{result.BottleneckConfirmWindow}, advice: a, causedByProfile: r.injectedDelay(profile.TargetBroker) >= dominant*r.roundTrip,
			evidence: fmt.Sprintf("The confirm window of %d is %s full, and a confirm takes %s.",
				l.ConfirmWindow, percentText(*r.util.ConfirmWindow), formatSeconds(r.roundTrip)),
		})
	}
	return nil
}

// publisherConnections returns the profile key and the number of connections that have a confirm window.
func (r *run) publisherConnections() (key string, n int) {
	if r.result.Publish.Relay != nil {
		return "publish.outbox.relays", r.profile.Publish.Outbox.Relays
	}
	return "load.publishers", r.profile.Load.Publishers
}

const (
	// smallWindow is a number of messages that a broker stores in one write, so they cannot
	// saturate it.
	smallWindow = 16
	// largeWindow is the number of in-flight messages beyond which a nearby broker gains only
	// latency, not throughput (see load.confirm_window).
	largeWindow = 256
)

// windowOrBroker decides whether a full window (the confirm window or the prefetch) is too small,
// or full because the broker is saturated. It returns the given finding about the window, one about
// the broker, or one that names both. Network distance makes all round trips equally long, while
// queueing in the broker makes the median much longer than the fastest.
func (r *run) windowOrBroker(inFlight float64, window *finding) *finding {
	fastest := latencyOrNaN(r.result.Latency.Confirm).Min
	tripIsDistance := window.causedByProfile || fastest >= saturated*r.roundTrip // injected or real
	if tripIsDistance || inFlight <= smallWindow {
		return window
	}
	queueing := fmt.Sprintf("With %s messages in flight a round trip to the broker takes %s, and the fastest took %s.",
		numberText(inFlight), formatSeconds(r.roundTrip), formatSeconds(fastest))
	if inFlight >= largeWindow && fastest <= dominant*r.roundTrip {
		return r.brokerSaturated(queueing)
	}
	window.names = append(window.names, result.BottleneckBroker)
	window.evidence = joinSentences(window.evidence, queueing)
	return window
}

// outboxRelay applies if rows wait in the outbox and the relay's batches are full. A relay that
// keeps up claims partial batches.
func outboxRelay(r *run) *finding {
	relay := r.result.Publish.Relay
	o := &r.profile.Publish.Outbox
	lag := latencyOrNaN(r.result.Latency.RelayLag).Mean
	if relay == nil || relay.Batches == 0 {
		return nil
	}
	rows := float64(relay.Published) / float64(relay.Batches)
	rate := *r.result.Rates.Confirmed
	rowsWaitForRelay := orNaN(r.util.Relay) >= saturated && lag >= dominant*r.wait.publish
	batchesAreFull := rows >= dominant*float64(o.Batch)
	if rowsWaitForRelay && batchesAreFull && rate > 0 {
		var a advice
		need := float64(o.Batch) * r.targetRate() / rate // rows per batch, with the present relays
		// A batch is in flight at once, so beyond largeWindow more relays make up the rest.
		batch := a.raiseSetting("publish.outbox.batch", o.Batch, min(need, largeWindow))
		a.raiseSetting("publish.outbox.relays", o.Relays, float64(o.Relays)*need/float64(batch))
		batchTime := float64(o.Relays*o.Lanes) * rows / rate // Little's law; a lane sends one batch at a time
		return &finding{
			names: []string{result.BottleneckOutboxRelay}, advice: a,
			// A batch makes three round trips: claim the rows, publish, mark them sent.
			causedByProfile: 2*r.injectedDelay(profile.TargetDatabase)+r.injectedDelay(profile.TargetBroker) >= dominant*batchTime,
			evidence: fmt.Sprintf("Rows wait %s in the outbox. The relay publishes %s msg/s, in batches of at most %d rows that take %s each.",
				formatSeconds(lag), numberText(rate), o.Batch, formatSeconds(batchTime)),
		}
	}
	return nil
}

// outboxWriters applies if messages wait for the producer's transaction that writes them to the
// outbox. Why those transactions are slow is not measured, so the finding has two candidates.
func outboxWriters(r *run) *finding {
	wait := orZero(r.result.Stages.BeforePublish) - finiteOrZero(latencyOrNaN(r.result.Latency.RelayLag).Mean)
	commitsOrders := r.result.Publish.Orders != nil
	if !commitsOrders || wait < dominant*r.wait.publish || !r.behind {
		return nil
	}
	var a advice
	writers := r.profile.Publish.Outbox.Writers
	a.raiseSetting("publish.outbox.writers", writers, float64(writers)*r.targetRate()/(*r.result.Rates.Confirmed))
	return &finding{
		names: []string{result.BottleneckDatabaseDistance, result.BottleneckDatabase}, advice: a,
		evidence: fmt.Sprintf("Messages wait %s for the producer's own transaction.", formatSeconds(wait)),
	}
}

// pausedGenerator applies if the generator itself was late by about as long as messages waited to
// be sent. It precedes the rules for the outbox, which is then slow only because it catches up.
func pausedGenerator(r *run) *finding {
	if orNaN(r.result.Process.GeneratorLagP99Seconds) >= dominant*r.wait.publish {
		return lateProducer(r)
	}
	return nil
}

// lateProducer applies if the producer fell behind. It names nothing, because no resource was
// saturated: the producer was short of CPU, or was still catching up after a stall.
func lateProducer(r *run) *finding {
	if !r.result.ProducerFellBehind() {
		return nil
	}
	f := &finding{unsure: true, evidence: fmt.Sprintf("The producer sent only %s of %s msg/s",
		numberText(*r.result.Rates.Confirmed), numberText(r.offeredRate))}
	if window := r.util.ConfirmWindow; window != nil {
		f.evidence += ", with its confirm window " + percentText(*window) + " full"
	}
	f.evidence += "."
	if r.cpuShortage() != "" {
		f.advice.text = "Give spillway more CPU time, or lower the rate."
	}
	return f
}

// slowProducer applies to a user's producer, whose internals are not measured. It says whether the time passes
// before the HTTP response, in the API, or after it, in the relay.
func slowProducer(r *run) *finding {
	response := latencyOrNaN(r.result.Latency.Response).Mean
	if math.IsNaN(response) {
		return &finding{unsure: true, evidence: fmt.Sprintf("No response was timed, and an event is published after %s.", formatSeconds(r.wait.publish))}
	}
	f := &finding{unsure: true, evidence: fmt.Sprintf("A response takes %s, and an event is published after %s.",
		formatSeconds(response), formatSeconds(r.wait.publish))}
	f.advice.text = "Events wait for the relay: let it poll more often, or publish larger batches."
	if response >= dominant*r.wait.publish {
		f.advice.text = "Requests wait in the API: look at its workers, its pool and its statements."
	}
	return f
}
