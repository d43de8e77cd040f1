package recorder

import (
	"fmt"
	"math"
	"time"

	"spillway/internal/event"
	"spillway/internal/result"
	"spillway/internal/result/journal"
)

// kind is the type of an entry. Each comment names the fields that are set.
type kind uint8

const (
	due     kind = iota
	omitted      // number: how many entries were omitted
	shed
	sent // flag: a republish
	confirmed
	unconfirmed // text: the outcome
	delivered   // number: the attempt; flag: redelivered
	handled     // text: the result; extra: the error
	retried     // text: the tier; number: its delay
	parked      // text: the reason; flag: by the broker
	ackedEarly
	released
	done      // flag: known from commits
	committed // text: the tables
	requested
	responded // text: the status, or why there was no response

	// The remaining kinds come from the wiretap proxy. Their order matters: they are compared with wireDelivered and
	// wirePublished.

	wireDelivered // text: the queue, also for the next four; number: the connection; flag: redelivered
	wireAutoAcked // the same fields as wireDelivered
	wireAcked
	wireRejected // flag: requeued
	wireReleased
	wirePublished // text: the exchange, extra: the routing key, also for the rest; flag: with publisher confirms
	wireConfirmed
	wireNacked
	wireReturned
	kindCount
)

// entry is one event of a message. The meaning of number, text, extra and flag depends on the kind.
type entry struct {
	at          time.Duration
	number      int64
	text, extra string
	kind        kind
	flag        bool
}

// seconds returns an offset in seconds, rounded to microseconds.
func seconds(d time.Duration) float64 { return math.Round(float64(d)/1e3) / 1e6 }

// event returns the entry as a timeline shows it.
func (e *entry) event() journal.Event {
	describe := e.describe
	if e.kind >= wireDelivered {
		describe = e.describeWire
	}
	name, detail := describe()
	return journal.Event{AtSeconds: seconds(e.at), Name: name, Detail: detail}
}

// fixedTexts has the name and the detail of the kinds without fields.
var fixedTexts = map[kind][2]string{
	shed:       {"shed", "without being sent"},
	confirmed:  {"confirmed", "by the broker"},
	ackedEarly: {"acked", "before the work was done"},
	released:   {"released", "by its worker before the work was done"},
	requested:  {"requested", "over HTTP"},
}

func (e *entry) describe() (name, detail string) {
	if text, ok := fixedTexts[e.kind]; ok {
		return text[0], text[1]
	}
	switch e.kind {
	case omitted:
		return journal.Omitted, result.NumberText(float64(e.number)) + " events"
	case sent:
		return "sent", choose(e.flag, "again by the producer", "by the producer")
	case unconfirmed:
		return e.text, "as the outcome of the producer's publish"
	case delivered:
		return "delivered", fmt.Sprintf("to a worker, attempt %d%s", e.number, choose(e.flag, ", redelivered", ""))
	case handled:
		return "handled", "as " + e.text + choose(e.extra != "", ": "+e.extra, "")
	case retried:
		return "retried", fmt.Sprintf("with a delay of %v%s", time.Duration(e.number), choose(e.text != "", ", tier "+e.text, ""))
	case parked:
		if e.text == event.ReasonUnseen {
			return "parked", ""
		}
		return "parked", choose(e.flag, "by the broker: ", "by a worker: ") + e.text
	case committed:
		return "committed", e.text
	case responded:
		return "response", e.text
	default:
		return "done", choose(e.flag, "according to its commits", "according to service.done")
	}
}

func (e *entry) describeWire() (name, detail string) {
	route := fmt.Sprintf("to %s with key %s", choose(e.text == "", "the default exchange", "exchange "+e.text), choose(e.extra == "", `""`, e.extra))
	switch e.kind {
	case wireDelivered, wireAutoAcked:
		return "delivered", fmt.Sprintf("from %s on connection %d%s%s", e.text, e.number,
			choose(e.flag, ", redelivered", ""), choose(e.kind == wireAutoAcked, ", with auto-ack", ""))
	case wireAcked:
		return "acked", "by the service, from " + e.text
	case wireRejected:
		return "rejected", "by the service, from " + e.text + choose(e.flag, ", with requeue", ", without requeue")
	case wireReleased:
		return "released", "unacked, back to " + e.text
	case wirePublished:
		return "published", "by the service " + route + choose(e.flag, "", ", without publisher confirms")
	case wireConfirmed:
		return "confirmed", "the service's publish " + route
	case wireNacked:
		return "nacked", "the service's publish " + route
	default:
		return "returned", "the service's publish " + route + ": no route"
	}
}

func choose(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}
