package profile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file has message.versions. The load consists of orders, and each order gets one message of each type in that list, such
// as created, paid and shipped. load.aggregates.open orders are in progress at once, so that many messages of one type
// come before the first of the next.

// MessageVersion is one type of message. What it leaves out comes from the Message that lists it.
type MessageVersion struct {
	RoutingKey string            `yaml:"routing_key"`
	Body       string            `yaml:"body"`
	Properties map[string]string `yaml:"properties"` // added to those of the message
	Headers    map[string]string `yaml:"headers"`    // the same
}

// IsCeleryTask reports whether the messages have the headers of version 2 of Celery's task protocol
// (celery.app.amqp.AMQP.as_task_v2).
func (m *Message) IsCeleryTask() bool {
	return m.ID == "header:id" && m.Types()[0].Headers["task"] != ""
}

// Types returns a complete message for each item of Versions, or else the message itself.
func (m *Message) Types() []Message {
	if len(m.Versions) == 0 {
		return []Message{*m}
	}
	types := make([]Message, len(m.Versions))
	for i, own := range m.Versions {
		t := *m
		t.Versions = nil
		t.RoutingKey = cmp.Or(own.RoutingKey, m.RoutingKey)
		t.Body = cmp.Or(own.Body, m.Body)
		t.Properties = merged(m.Properties, own.Properties)
		t.Headers = merged(m.Headers, own.Headers)
		types[i] = t
	}
	return types
}

func merged(shared, own map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, shared)
	maps.Copy(all, own)
	return all
}

// Bodies returns the files with the bodies of all types, each once.
func (m *Message) Bodies() (names []string) {
	for _, t := range m.Types() {
		if t.Body != "" && !slices.Contains(names, t.Body) {
			names = append(names, t.Body)
		}
	}
	return names
}

// RoutingKeys returns the templates of the routing keys of all types, each once.
func (m *Message) RoutingKeys() (keys []string) {
	for _, t := range m.Types() {
		if !slices.Contains(keys, t.RoutingKey) {
			keys = append(keys, t.RoutingKey)
		}
	}
	return keys
}

// KeyOfType returns where the user should edit a setting of the i-th type, such as message.body: at that key if
// the type inherits it, and otherwise under message.versions.
func (m *Message) KeyOfType(i int, key string) string {
	if len(m.Versions) == 0 {
		return key
	}
	own := &m.Versions[i]
	setting := strings.TrimPrefix(key, "message.")
	section, name, _ := strings.Cut(setting, ".")
	isOwn := false
	switch section {
	case "body":
		isOwn = own.Body != "" || m.Body == ""
	case "routing_key":
		isOwn = own.RoutingKey != "" || m.RoutingKey == ""
	case "properties":
		_, isOwn = own.Properties[name]
	case "headers":
		_, isOwn = own.Headers[name]
	}
	if !isOwn {
		return key
	}
	return fmt.Sprintf("message.versions.%d.%s", i, setting)
}

// minRounds is how often a run with the default of load.aggregates.open goes through all types.
const minRounds = 4

// followVersions derives the defaults of load.aggregates from message.versions.
func (d *decoder) followVersions(p *Profile) {
	types := len(p.Message.Versions)
	if types < 2 {
		return
	}
	a := &p.Load.Aggregates
	if _, written := d.positions["load.aggregates.versions"]; !written {
		a.Versions = types
	}
	if _, written := d.positions["load.aggregates.open"]; !written && p.Load.plannedMessages() > 0 {
		a.Open = max(1, int(min(float64(a.Open), p.Load.plannedMessages()/float64(minRounds*types))))
	}
}

// plannedMessages returns the number of messages without the warm-up, or 0 if the rate does not tell.
func (l *Load) plannedMessages() float64 {
	if l.Closed() || len(l.Shape) > 0 {
		return 0
	}
	return l.Rate*l.Duration.Seconds() + float64(l.TotalBacklog())
}

// checkVersions checks message.versions against load.aggregates.
func checkVersions(v *validator) {
	switch types := len(v.Message.Versions); {
	case types == 1:
		v.report("message.versions", "has one item; list two or more, or set its keys directly under message")
	case types > 1 && v.Load.Aggregates.Versions != types:
		v.report("load.aggregates.versions", "is %d, but message.versions lists %d messages; remove this key, since the number follows from the list",
			v.Load.Aggregates.Versions, types)
	}
}

// VersionWarnings returns a line if the load ends before the last type of message is sent.
func (p *Profile) VersionWarnings() []string {
	l := &p.Load
	before := (len(p.Message.Versions) - 1) * l.Aggregates.Open
	if l.plannedMessages() == 0 || l.plannedMessages()+l.Rate*l.Warmup.Seconds() >= float64(before+1) {
		return nil
	}
	return []string{fmt.Sprintf("warning: the load ends before the last item of message.versions, which follows %d other messages; lower load.aggregates.open, or raise load.duration", before)}
}

// typeValidator reports the problems of one type of message, at the key that the type has its value from.
type typeValidator struct {
	*validator
	message *Message
	index   int
}

// checkTypes checks each type of message.
func (v *validator) checkTypes() {
	for i, m := range v.Message.Types() {
		t := typeValidator{validator: v, message: &m, index: i}
		t.checkRequired()
		t.checkProperties()
		t.checkMessageID()
		t.checkTypedHeaders()
	}
}

// report omits a problem that an earlier type has had at a key that they share.
func (v typeValidator) report(key, format string, args ...any) {
	path := v.Message.KeyOfType(v.index, key)
	text := fmt.Sprintf(format, args...)
	if !slices.ContainsFunc(v.d.problems, func(p Problem) bool { return p.Path == path && p.Message == text }) {
		v.validator.report(path, "%s", text)
	}
}

func (v typeValidator) checkRequired() {
	const required = "is required for a service of your own: "
	if v.SendsRequests() {
		return
	}
	if v.message.Body == "" {
		v.report("message.body", required+"a file with the message body")
	}
	if v.message.RoutingKey == "" && v.message.Exchange == "" && !v.Hosted() {
		v.report("message.routing_key", required+"the name of a queue, since message.exchange is empty")
	}
}

func (v typeValidator) checkProperties() {
	for _, name := range slices.Sorted(maps.Keys(v.message.Properties)) {
		if !slices.Contains(MessageProperties, name) {
			v.report(join("message.properties", name), "%s", choiceMessage(name, MessageProperties))
		}
	}
}
