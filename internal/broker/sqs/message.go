package sqs

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// attribute is the one attribute of a message. It has all headers as a JSON object of texts: a message may have ten attributes, and none may be empty.
const attribute = "headers"

// Headers of this driver beside those of packages broker and envelope. A colon begins them, which no header of others does.
const (
	headerExchange   = ":exchange"
	headerRoutingKey = ":routing-key"
	// headerBody is there with encodedBody where the body is no text that SQS takes.
	headerBody  = ":body"
	encodedBody = "base64"
)

// headers are those of one message, as they are on the wire.
type headers map[string]string

// headersOf returns those of a message that goes to a queue.
func (l *layout) headersOf(m *broker.Message, q *queue) headers {
	h := headers{}
	m.WriteHeaders(h)
	exchange, key := m.Exchange, m.RoutingKey
	if q.isTier() { // it comes back straight to the work queue, as through RabbitMQ's default exchange
		exchange, key = "", l.plan.Work
	}
	h.sentTo(exchange, key)
	return h
}

func (h headers) sentTo(exchange, key string) {
	h.Text(headerExchange, exchange)
	h.Text(headerRoutingKey, key)
}

// Text implements envelope.HeaderWriter.
func (h headers) Text(key, value string) { h[quoted(key)] = quoted(value) }

// Integer implements envelope.HeaderWriter.
func (h headers) Integer(key string, value int64) { h[key] = strconv.FormatInt(value, 10) }

// text returns the headers as the value of their attribute.
func (h headers) text() string {
	text, _ := json.Marshal(h) // texts cannot fail
	return string(text)
}

// takes reports whether SQS takes a text: it wants characters that XML has, and at least one.
func takes(text string) bool {
	refused := func(r rune) bool {
		return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == '\ufffe' || r == '\uffff'
	}
	return text != "" && utf8.ValidString(text) && !strings.ContainsFunc(text, refused)
}

// quoted returns a text as it can stand in JSON and in an attribute, in Go's quotes where it would not come back as it is.
func quoted(text string) string {
	if utf8.ValidString(text) && !strings.HasPrefix(text, `"`) && !strings.ContainsAny(text, "\ufffe\uffff") {
		return text // JSON has a way to write control characters
	}
	return strconv.QuoteToASCII(text)
}

func unquoted(value string) string {
	if text, err := strconv.Unquote(value); err == nil && strings.HasPrefix(value, `"`) {
		return text
	}
	return value
}

// written returns body and headers for the wire. The = at the end keeps an empty body from being none.
func written(body []byte, h headers) (text, attributes string) {
	if text = string(body); !takes(text) {
		text, h[headerBody] = base64.RawStdEncoding.EncodeToString(body)+"=", encodedBody
	}
	return text, h.text()
}

// attributesOf returns the attributes of a message with these headers.
func attributesOf(headers string) map[string]types.MessageAttributeValue {
	return map[string]types.MessageAttributeValue{attribute: {DataType: aws.String("String"), StringValue: &headers}}
}

// maxAttributes is how many attributes SQS takes with one message.
const maxAttributes = 10

// withAttributes returns the attributes of a message with other headers. A message that has no room for them, or uses their name for something else,
// keeps its attributes as they are.
func withAttributes(m *types.Message, h headers) map[string]types.MessageAttributeValue {
	present, ok := m.MessageAttributes[attribute]
	if ok && (aws.ToString(present.DataType) != "String" || json.Unmarshal([]byte(aws.ToString(present.StringValue)), new(headers)) != nil) ||
		!ok && len(m.MessageAttributes) >= maxAttributes {
		return m.MessageAttributes
	}
	all := attributesOf(h.text())
	for name, value := range m.MessageAttributes {
		if name != attribute {
			all[name] = value
		}
	}
	return all
}

// verbatim returns the attributes of a verbatim copy.
func verbatim(original *types.Message, m *broker.Message) map[string]types.MessageAttributeValue {
	h := headersIn(original)
	h.sentTo(m.Exchange, m.RoutingKey)
	if _, stamped := h[envelope.HeaderRedrivenAt]; !stamped {
		h.Integer(envelope.HeaderRedrivenAt, m.Headers.RedrivenAt)
	}
	return withAttributes(original, h)
}

// headersIn reads the headers of a message; none of one that somebody else has sent without.
func headersIn(m *types.Message) headers {
	h := headers{}
	if value := m.MessageAttributes[attribute].StringValue; value != nil {
		if json.Unmarshal([]byte(*value), &h) != nil || h == nil {
			return headers{} // what is no such object has no headers
		}
	}
	return h
}

// deliveryOf reads a message that was given out so often, this time included.
func deliveryOf(m *types.Message, deliveries int, at time.Time) *broker.Delivery {
	d := broker.NewDelivery()
	*d = broker.Delivery{Redelivered: deliveries > 1, DeliveryCount: deliveries - 1, Body: []byte(aws.ToString(m.Body)), Native: m, ReceivedAt: at}
	var others broker.HeaderReader
	for key, value := range headersIn(m) {
		text := unquoted(value)
		switch key {
		case headerExchange:
			d.Exchange = text
		case headerRoutingKey:
			d.RoutingKey = text
		case headerBody:
			if body, err := base64.RawStdEncoding.DecodeString(strings.TrimSuffix(string(d.Body), "=")); err == nil && value == encodedBody {
				d.Body = body
			}
		default:
			others.Read(d, unquoted(key), text)
		}
	}
	others.Finish(d)
	return d
}

// parked returns the headers of a message's copy in the parking queue, which say since when it is there.
func (l *layout) parked(m *types.Message) headers {
	h := headersIn(m)
	h.sentTo(l.plan.DeadLetter, l.plan.ParkingKey)
	if h[broker.HeaderDiedAt] == "" {
		h.Integer(broker.HeaderDiedAt, time.Now().UnixMicro())
	}
	return h
}
