package bottleneck

import (
	"fmt"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// publisherRules explain waits on the way to the queue. The first that applies counts.
var publisherRules = []rule{brokerAlarm, brokerFlow, confirmWindow, outboxRelay, outboxWriters}

// brokerAlarm: the broker blocked the publishers.
func brokerAlarm(m *run) *finding {
	blocked := orZero(m.u.BrokerBlocked)
	if blocked < material/2 { // half, since catching up takes time as well
		return nil
	}
	f := &finding{
		names: []string{result.BottleneckBrokerAlarm}, byProfile: true,
		evidence: fmt.Sprintf("The broker blocked publishers %s of the time.", percent(blocked)),
		advice: advice{text: "No client setting helps. Free memory or disk space on the broker, or change the limit that raised the alarm " +
			"(vm_memory_high_watermark, disk_free_limit)."},
	}
	if m.p.Broker != profile.BrokerRabbitMQ {
		f.advice.text = "No client setting helps. Raise the broker's quota or resource limit."
	}
	return f
}

// brokerFlow: the broker itself says that it cannot keep up.
func brokerFlow(m *run) *finding {
	if flow := value(m.u.BrokerFlow); flow >= most {
		return m.brokerSaturated(fmt.Sprintf("The broker throttled publishers (flow control) %s of the time.", percent(flow)))
	}
	return nil
}

func (m *run) brokerSaturated(evidence string) *finding {
	return &finding{
		names: []string{result.BottleneckBroker}, evidence: evidence,
		advice: advice{text: "More clients do not help. Offer less, send smaller messages, spread the load over more queues, or give the broker more CPU and faster disks."},
	}
}

// confirmWindow: the publishers have as many unconfirmed messages as they may.
func confirmWindow(m *run) *finding {
	if value(m.u.ConfirmWindow) >= saturated && m.roundTrip > 0 {
		l := &m.p.Load
		key, connections := m.publishers()
		var a advice
		need := m.target() * m.roundTripMean
		window := a.raise("load.confirm_window", l.ConfirmWindow, need/float64(connections))
		a.raise(key, connections, need/float64(window))
		return m.windowOrBroker(float64(l.ConfirmWindow*connections), &finding{
			names: []string{result.BottleneckConfirmWindow}, advice: a, byProfile: m.delay(profile.TargetBroker) >= most*m.roundTrip,
			evidence: fmt.Sprintf("The confirm window of %d is %s full, and a confirm takes %s.",
				l.ConfirmWindow, percent(*m.u.ConfirmWindow), span(m.roundTrip)),
		})
	}
	return nil
}

// publishers returns the key and the number of the connections that each have a confirm window.
func (m *run) publishers() (key string, n int) {
	if m.r.Publish.Relay != nil {
		return "publish.outbox.relays", m.p.Publish.Outbox.Relays
	}
	return "load.publishers", m.p.Load.Publishers
}

const (
	// smallWindow is so few messages that a broker stores them in one write. They cannot saturate it.
	smallWindow = 16
	// largeWindow is from where more messages in flight add latency and no throughput on a nearby broker (see load.confirm_window).
	largeWindow = 256
)

// windowOrBroker tells a window that is too small from a saturated broker: both fill the window. Distance makes all round trips equally
// long; a queue in the broker makes the usual one much longer than the fastest.
func (m *run) windowOrBroker(inFlight float64, window *finding) *finding {
	fastest := latency(m.r.Latency.Confirm).Min
	if window.byProfile || inFlight <= smallWindow || fastest >= saturated*m.roundTrip {
		return window
	}
	queueing := fmt.Sprintf("With %s messages in flight a round trip to the broker takes %s, and the fastest took %s.", number(inFlight), span(m.roundTrip), span(fastest))
	if inFlight >= largeWindow && fastest <= most*m.roundTrip {
		return m.brokerSaturated(queueing)
	}
	window.names, window.evidence = append(window.names, result.BottleneckBroker), sentences(window.evidence, queueing)
	return window
}

// outboxRelay: rows wait in the outbox, and the relay's claims are full. A relay that keeps up claims less than it may.
func outboxRelay(m *run) *finding {
	relay, o, lag := m.r.Publish.Relay, &m.p.Publish.Outbox, latency(m.r.Latency.RelayLag).Mean
	if relay == nil || relay.Batches == 0 {
		return nil
	}
	rows, rate := float64(relay.Published)/float64(relay.Batches), *m.r.Rates.Confirmed
	if value(m.u.Relay) >= saturated && lag >= most*m.wait.publish && rows >= most*float64(o.Batch) && rate > 0 {
		var a advice
		need := float64(o.Batch) * m.target() / rate
		batch := a.raise("publish.outbox.batch", o.Batch, min(need, largeWindow))
		a.raise("publish.outbox.relays", o.Relays, float64(o.Relays)*need/float64(batch))
		claim := float64(o.Relays*o.Lanes) * rows / rate // Little's law
		return &finding{
			names: []string{result.BottleneckOutboxRelay}, advice: a,
			byProfile: 2*m.delay(profile.TargetDatabase)+m.delay(profile.TargetBroker) >= most*claim, // claim, publish, mark
			evidence: fmt.Sprintf("Rows wait %s in the outbox. The relay publishes %s msg/s, in claims of at most %d that take %s.",
				span(lag), number(rate), o.Batch, span(claim)),
		}
	}
	return nil
}

// outboxWriters: messages wait before their order is committed. Why the transactions are slow is not measured.
func outboxWriters(m *run) *finding {
	wait := orZero(m.r.Stages.BeforePublish) - known(latency(m.r.Latency.RelayLag).Mean)
	if m.r.Publish.Orders == nil || wait < most*m.wait.publish || !m.behind {
		return nil
	}
	var a advice
	writers := m.p.Publish.Outbox.Writers
	a.raise("publish.outbox.writers", writers, float64(writers)*m.target()/(*m.r.Rates.Confirmed))
	return &finding{
		names: []string{result.BottleneckDatabaseDistance, result.BottleneckDatabase}, advice: a,
		evidence: fmt.Sprintf("Messages wait %s for the producer's own transaction.", span(wait)),
	}
}
