package profile

import (
	"fmt"
	"strings"
)

// checkTypedHeaders rejects typed headers on a broker that has none, and a header with two values.
func (v typeValidator) checkTypedHeaders() {
	for name := range v.message.TypedHeaders {
		_, twice := v.message.Headers[name]
		switch path := join("message.typed_headers", name); {
		case v.Hosted():
			v.report(path, "applies only to RabbitMQ, and broker is %s; move it to message.headers", v.Broker)
		case twice:
			v.report(path, "is also in %s; remove one of them", strings.TrimSuffix(v.Message.KeyOfType(v.index, join("message.headers", name)), "."+name))
		}
	}
}

// HeaderWarnings returns a line for each value of message.headers that source writes as a number
// or a boolean. p is the profile that was parsed from it.
func HeaderWarnings(source Source, p *Profile) (lines []string) {
	n, _ := parseSource(source)
	for _, key := range []string{"message", "headers"} {
		if n == nil || n.find(key) == nil || p.Hosted() {
			return nil
		}
		n = n.find(key).value
	}
	for _, e := range n.entries {
		if text := e.value.text; e.value.typed && p.Message.Headers[e.key] == text { // else --set has replaced it
			lines = append(lines, fmt.Sprintf("warning: message.headers.%s is sent as the string %q; move it to message.typed_headers, or quote it", Printable(e.key), text))
		}
	}
	return lines
}
