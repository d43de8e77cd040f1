package jetstream

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
)

// Status codes of header-only replies.
const (
	statusNoMessage    = "404"
	statusEndOfBatch   = "204"
	statusBadRequest   = "400"
	statusNoMessages   = "404" // a pull request with no_wait has got all that is available
	statusTimeout      = "408" // a pull request has expired
	statusWrongPin     = "423"
	statusNoResponders = "503" // no subscriber on the subject
)

// localStatus builds a status reply for a publish that was never sent.
func localStatus(subject, status, description string) *nats.Msg {
	return &nats.Msg{Subject: subject, Header: nats.Header{headerStatus: {status}, headerDescription: {description}}}
}

// reasonNoStream is the Settlement.Reason of a publish that got a "no responders" reply.
const reasonNoStream = "no stream matches the subject"

// unrouted holds the publishes that got "no responders", as indexes into a batch of settlements, by
// the subject pattern of their queue.
type unrouted map[string][]int

// add records a publish. subject is where it was sent, which servers include in the reply since
// NATS 2.12.
func (u unrouted) add(subject string, index int) {
	scope, rest, ok := strings.Cut(subject, ".")
	if queue, _, _ := strings.Cut(rest, "."); ok {
		u[scope+"."+queue+".>"] = append(u[scope+"."+queue+".>"], index)
	}
}

// reclassify changes Returned to Unknown, so that the publish is retried, unless the subject is
// really unbound. A bound subject also has no responder while its server shuts down, because the
// streams stop first, or after the leader of its stream has died.
func (u unrouted) reclassify(batch []broker.Settlement, isUnbound func(subject string) bool) {
	for subject, indexes := range u {
		if isUnbound(subject) {
			continue
		}
		for _, i := range indexes {
			batch[i].Outcome, batch[i].Reason = broker.Unknown, "the stream is temporarily unavailable"
		}
	}
}

// isPubAck reports whether a reply is a successful PubAck, such as {"stream":"NAME", "seq":1}. It
// is a fast path that avoids decoding JSON.
func isPubAck(reply []byte) bool {
	name, found := bytes.CutPrefix(reply, []byte(`{"stream":"`))
	namesStream := found && !bytes.HasPrefix(name, []byte(`"`))
	return namesStream && !bytes.Contains(name, []byte(`"error"`)) && bytes.HasSuffix(name, []byte("}"))
}

// outcomeOf classifies the reply to a publish.
func outcomeOf(m *nats.Msg) (outcome broker.Outcome, reason string) {
	switch m.Header.Get(headerStatus) {
	case "":
	case statusNoResponders:
		return broker.Returned, cmp.Or(m.Header.Get(headerDescription), reasonNoStream)
	default:
		return broker.Nacked, m.Header.Get(headerDescription)
	}
	if isPubAck(m.Data) {
		return broker.Confirmed, ""
	}
	var ack struct {
		Stream string `json:"stream"`
		Error  *struct {
			Description string `json:"description"`
		} `json:"error"`
	}
	switch err := json.Unmarshal(m.Data, &ack); {
	case err != nil:
		return broker.Unknown, "invalid publish acknowledgement: " + err.Error()
	case ack.Error != nil:
		return broker.Nacked, ack.Error.Description
	case ack.Stream == "":
		return broker.Unknown, "publish acknowledgement has no stream name"
	default:
		return broker.Confirmed, ""
	}
}
