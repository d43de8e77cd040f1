package diagnosis

import (
	"fmt"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Timers is the evidence that a timer of Kafka, JetStream or SQS has taken deliveries back from a service.
type Timers struct {
	PollIntervalExceeded bool // the service's Kafka client has logged that it exceeded max.poll.interval.ms

	// Unexplained is the number of repeated deliveries, if no fault, invalid message, exit or logged error may explain them.
	Unexplained int64
	Hold        time.Duration // the ack wait or the visibility timeout; 0 if it is unknown
	Slowest     time.Duration // the longest time that a message took, with its wait in the queue
}

// holdTexts has, by broker, the name of Timers.Hold, what must happen before it expires, and the remedy.
var holdTexts = map[string]struct{ timer, settled, fix string }{
	profile.BrokerJetStream: {
		"the consumer's AckWait", "acked",
		"fetch fewer messages at a time, send in-progress acks while the service works, or raise AckWait",
	},
	profile.BrokerSQS: {
		"the visibility timeout", "deleted",
		"receive fewer messages at a time, extend their visibility while the service works, or raise the visibility timeout",
	},
}

// diagnoseTimers names the broker's timer as far as the evidence goes. The brokers do not say why they deliver again.
func (h *Hosted) diagnoseTimers() []result.Finding {
	timers := &h.Timers
	f := result.Finding{Severity: result.Warning, Code: result.CodeConsumerTimeout}
	texts, hasHoldTimer := holdTexts[h.Broker]
	mayHaveExpired := timers.Hold > 0 && timers.Slowest >= timers.Hold
	switch {
	case h.Broker == profile.BrokerKafka && timers.PollIntervalExceeded:
		f.What = "the service logged that it exceeded max.poll.interval.ms"
		f.Why = "it then loses its partitions of " + h.Queue + ", cannot commit its batch, and gets it again"
		f.Fix = "lower the batch size (max.poll.records, or the count that the service consumes at a time) until a batch takes less than max.poll.interval.ms, or raise that"
	case hasHoldTimer && timers.Unexplained > 0 && mayHaveExpired:
		f.What = fmt.Sprintf("%s had %s without a fault or a logged error", h.Queue, redeliveriesText(timers.Unexplained))
		f.Why = fmt.Sprintf("messages took up to %s, so %s of %s probably expired before they were %s",
			formatDuration(timers.Slowest), texts.timer, formatDuration(timers.Hold), texts.settled)
		f.Fix = texts.fix
	default:
		return nil
	}
	return []result.Finding{f}
}

func redeliveriesText(n int64) string {
	if n == 1 {
		return "1 redelivery"
	}
	return result.CountText(n) + " redeliveries"
}
