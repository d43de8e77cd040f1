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

// headersAttribute names the one message attribute that holds all headers, as a JSON object of
// strings. An attribute per header would not do: SQS allows only ten per message, and no empty
// ones.
const headersAttribute = "headers"

// Headers that this driver adds to those of packages broker and envelope. The leading colon keeps
// them distinct from all others.
const (
	headerExchange   = ":exchange"
	headerRoutingKey = ":routing-key"
	// headerBodyEncoding is set to bodyBase64 if the body was encoded because it is not valid SQS text.
	headerBodyEncoding = ":body"
	bodyBase64         = "base64"
)

// headers are a message's headers in wire format.
type headers map[string]string

// headersOf returns the headers of a message that is sent to q.
func (l *layout) headersOf(m *broker.Message, q *queue) headers {
	h := headers{}
	m.WriteHeaders(h)
	exchange, key := m.Exchange, m.RoutingKey
	if q.isTier() { // a retry is delivered as if sent straight to the work queue, through RabbitMQ's default exchange
		exchange, key = "", l.plan.Work
	}
	h.setRoute(exchange, key)
	return h
}

func (h headers) setRoute(exchange, key string) {
	h.Text(headerExchange, exchange)
	h.Text(headerRoutingKey, key)
}

// Text implements envelope.HeaderWriter.
func (h headers) Text(key, value string) { h[quoted(key)] = quoted(value) }

// Integer implements envelope.HeaderWriter.
func (h headers) Integer(key string, value int64) { h[key] = strconv.FormatInt(value, 10) }

// toJSON returns the headers as the value of headersAttribute.
func (h headers) toJSON() string {
	text, _ := json.Marshal(h) // strings always marshal
	return string(text)
}

// isValidText reports whether SQS accepts text: at least one character, and only those valid in
// XML.
func isValidText(text string) bool {
	refused := func(r rune) bool {
		if r < ' ' {
			return r != '\t' && r != '\n' && r != '\r'
		}
		return r == '\ufffe' || r == '\uffff'
	}
	return text != "" && utf8.ValidString(text) && !strings.ContainsFunc(text, refused)
}

// quoted returns text unchanged if it survives JSON and an SQS attribute, and otherwise Go-quoted.
// broker.Unquoted reverses it.
func quoted(text string) string {
	if utf8.ValidString(text) && !strings.HasPrefix(text, `"`) && !strings.ContainsAny(text, "\ufffe\uffff") {
		return text // JSON escapes control characters
	}
	return strconv.QuoteToASCII(text)
}

// encode returns body and headers in wire format. A body that is not valid SQS text is encoded as
// base64, plus an = so that the result is never empty, which SQS would reject.
func encode(body []byte, h headers) (text, headersJSON string) {
	if text = string(body); !isValidText(text) {
		text, h[headerBodyEncoding] = base64.RawStdEncoding.EncodeToString(body)+"=", bodyBase64
	}
	return text, h.toJSON()
}

// attributesOf returns the attributes of a message with these headers.
func attributesOf(headers string) map[string]types.MessageAttributeValue {
	return map[string]types.MessageAttributeValue{headersAttribute: {DataType: aws.String("String"), StringValue: &headers}}
}

// maxAttributes is the SQS limit on attributes per message.
const maxAttributes = 10

// attributesWithHeaders returns the attributes of m with headersAttribute set to h. It returns them
// unchanged if m has no room for another attribute, or uses that name for something else.
func attributesWithHeaders(m *types.Message, h headers) map[string]types.MessageAttributeValue {
	present, ok := m.MessageAttributes[headersAttribute]
	isNameTaken := ok && !holdsHeaders(present)
	lacksRoom := !ok && len(m.MessageAttributes) >= maxAttributes
	if isNameTaken || lacksRoom {
		return m.MessageAttributes
	}

	merged := attributesOf(h.toJSON())
	for name, value := range m.MessageAttributes {
		if name != headersAttribute {
			merged[name] = value
		}
	}
	return merged
}

func holdsHeaders(attribute types.MessageAttributeValue) bool {
	return aws.ToString(attribute.DataType) == "String" && json.Unmarshal([]byte(aws.ToString(attribute.StringValue)), new(headers)) == nil
}

// verbatimAttributes returns the attributes of a verbatim copy.
func verbatimAttributes(original *types.Message, m *broker.Message) map[string]types.MessageAttributeValue {
	h := headersIn(original)
	h.setRoute(m.Exchange, m.RoutingKey)
	if _, stamped := h[envelope.HeaderRedrivenAt]; !stamped {
		h.Integer(envelope.HeaderRedrivenAt, m.Headers.RedrivenAt)
	}
	return attributesWithHeaders(original, h)
}

// headersIn decodes the headers of a message. One that spillway did not publish may have none.
func headersIn(m *types.Message) headers {
	h := headers{}
	if value := m.MessageAttributes[headersAttribute].StringValue; value != nil {
		if json.Unmarshal([]byte(*value), &h) != nil || h == nil {
			return headers{} // not a JSON object of strings
		}
	}
	return h
}

// deliveryOf converts a message to a delivery. receiveCount includes this delivery.
func deliveryOf(m *types.Message, receiveCount int, receivedAt time.Time) *broker.Delivery {
	d := broker.NewDelivery()
	*d = broker.Delivery{Redelivered: receiveCount > 1, DeliveryCount: receiveCount - 1, Body: []byte(aws.ToString(m.Body)), Native: m, ReceivedAt: receivedAt}
	var parser broker.HeaderReader
	for key, value := range headersIn(m) {
		text := broker.Unquoted(value)
		switch key {
		case headerExchange:
			d.Exchange = text
		case headerRoutingKey:
			d.RoutingKey = text
		case headerBodyEncoding:
			if body, err := base64.RawStdEncoding.DecodeString(strings.TrimSuffix(string(d.Body), "=")); err == nil && value == bodyBase64 {
				d.Body = body
			}
		default:
			parser.Read(d, broker.Unquoted(key), text)
		}
	}
	parser.Finish(d)
	return d
}

// parkedHeaders returns the headers for a message's copy in the parking queue, including when it was
// parked.
func (l *layout) parkedHeaders(m *types.Message) headers {
	h := headersIn(m)
	h.setRoute(l.plan.DeadLetter, l.plan.ParkingKey)
	if h[broker.HeaderDiedAt] == "" {
		h.Integer(broker.HeaderDiedAt, time.Now().UnixMicro())
	}
	return h
}
