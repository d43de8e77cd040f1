package rundoc

import (
	"cmp"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// notableGrowth is the share of its peak by which a service's memory must grow in a run for the
// answer to mention it.
const notableGrowth = 0.25

// perMessageText says what a message cost a user's service, as far as that was measured.
func perMessageText(r *result.Result) string {
	s := r.Service
	if s == nil {
		return ""
	}
	count := func(path, one, many string) string {
		switch text := strings.TrimSuffix(describe.ValueAt(r, path), ".00"); text {
		case result.NotMeasured:
			return ""
		case "1":
			return "1 " + one
		default:
			return text + " " + many
		}
	}
	cpu := ""
	peak := ""
	growth := ""
	if s.CPUSecondsPerMessage != nil {
		cpu = result.DurationText(*s.CPUSecondsPerMessage) + " CPU"
	}
	if s.MemoryPeakBytes != nil {
		peak = "peak memory " + result.BytesText(*s.MemoryPeakBytes)
		if x := result.OrZero(s.MemoryGrowthBytesPerMessage); x*float64(r.Messages.Offered) / *s.MemoryPeakBytes > notableGrowth {
			growth = "growing by " + result.BytesText(x) + " per message"
		}
	}
	costs := result.Joined(", ", count("retry_storm.amplification", "delivery", "deliveries"),
		count("work.statements_per_message", "statement", "statements"), cpu)
	return result.Joined("; ", costs, result.Joined(", ", peak, growth))
}

// addService says what the processes of a user's service used, and what they did on their broker connections.
func addService(s *document.Section, r *result.Result) {
	service := r.Service
	if service == nil {
		return
	}

	if service.MemoryPeakBytes == nil {
		s.Note(document.Detail, "", "CPU time and memory were "+result.NotMeasured+": that takes Linux, and a service that the run starts as its own descendant, not in a container.")
	} else {
		var used facts
		for _, path := range result.ResourcePaths() {
			used.addDefined(result.NameOf(path), path, describe.ValueAt(r, path))
		}
		s.Add(used.table("resource", "used"))
	}

	switch {
	case service.Observed != result.ObservedWire:
		s.Note(document.Detail, "", "the service was observed from outside, so its deliveries, acks and publishes were "+result.NotMeasured)
	case service.Incomplete != "":
		s.Note(document.Detail, "", "deliveries, acks and publishes were "+result.NotMeasured+", because some traffic could not be parsed: "+service.Incomplete)
	default:
		s.Add(consumersTable(service), publishesTable(service))
	}
}

func consumersTable(service *result.UserService) document.Table {
	t := document.Table{
		Head: []string{"consumed queue", "prefetch", "ack mode", "deliveries", "acked", "requeued", "rejected", "released unacked"},
		Hint: "Observed on the wire. The counts are of this run's messages. Connections: " + optionalCount(service.Connections) + ".",
	}
	for _, c := range service.Consumers {
		prefetch := "unlimited"
		if c.Polled {
			prefetch = "basic.get"
		} else if c.Prefetch > 0 {
			prefetch = format.Count(c.Prefetch)
		}

		ack := "manual"
		if c.AutoAck {
			ack = "auto"
		}
		t.AddRow(c.Queue, prefetch, ack, format.Count(c.Deliveries), format.Count(c.Acked), format.Count(c.Requeued), format.Count(c.Rejected), format.Count(c.Released))
	}
	return t
}

func publishesTable(service *result.UserService) document.Table {
	t := document.Table{
		Head: []string{"exchange", "routing key", "published", "confirmed", "nacked", "returned"},
		Hint: "The service published retries, parked copies or events with the id of a message. " +
			"Confirms and nacks require publisher confirms; returns require the mandatory flag.",
	}
	for _, p := range service.Publishes {
		t.AddRow(cmp.Or(p.Exchange, "(default)"), p.RoutingKey, format.Count(p.Published), optionalCount(p.Confirmed), optionalCount(p.Nacked), optionalCount(p.Returned))
	}
	return t
}
