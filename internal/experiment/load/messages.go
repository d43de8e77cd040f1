package load

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/loadgen/captured"
	"spillway/loadgen/publish"
	"spillway/loadgen/template"
)

// templates reads the texts of messages. Problems are by the key that they stand at.
func (all Files) templates(p *profile.Profile) (t publish.Templates, problems map[string]error) {
	r, m := textReader{}, &p.Message
	t.ID, _ = envelope.ParseIDPlace(m.ID) // the profile has a rule for it
	t.RoutingKey, t.PartitionKey = all.keys(r, p)
	t.Properties, t.Headers = r.named("message.properties", m.Properties), r.named("message.headers", m.Headers)
	file, err := all[m.Body], error(nil)
	if file.captured != nil {
		t.Bodies, err = bodiesOf(file.captured, &t)
	} else if body := r.body(m, file.text); body != nil {
		t.Bodies = []publish.Body{{Text: body}}
		err = hasID(body, &t.ID)
	}
	if err != nil {
		r["message.id"] = fmt.Errorf("%s: %w", profile.Printable(m.Body), err)
	}
	if err := checkFirst(&t, m.Body, file.captured); err != nil {
		delete(r, "message.id") // no field can be found in it
		r["message.body"] = fmt.Errorf("%s: %w", profile.Printable(m.Body), err)
		return t, r
	}
	if err := hasKey(&t, p.Service.Done.Key); err != nil && len(r) == 0 {
		r["service.done.key"] = err
	}
	if p.Service.Done.Versions != "" && len(r) == 0 && len(t.Bodies) > 0 {
		if err := hasVersion(&t); err != nil {
			r["service.done.versions"] = err
		}
	}
	for i, b := range badOf(p) {
		if err := canSpoil(&b, t.Bodies); err != nil {
			r[fmt.Sprintf("load.bad.%d.kind", i)] = fmt.Errorf("%s: %w", profile.Printable(m.Body), err)
		}
	}
	return t, r
}

// keys reads the routing key and the partition key; nil for none. Messages for a hosted service need no routing key, and get the queue's name.
func (all Files) keys(r textReader, p *profile.Profile) (routing, partition *template.Template) {
	m := &p.Message
	if m.RoutingKey != "" {
		routing = r.independent("message.routing_key", "routing_key", m.RoutingKey)
	} else if p.Hosted() && all[m.Body].captured == nil {
		routing = r.independent("message.routing_key", "routing_key", p.Service.Queue)
	}
	if m.Key != "" {
		partition = r.independent("message.key", "key", m.Key)
	}
	return routing, partition
}

// RoutingKeys returns the distinct routing keys of a sample of a profile's messages.
func (all Files) RoutingKeys(p *profile.Profile) (keys []string) {
	const samples = 1000
	t, _ := all.templates(p) // they were checked when the profile was read
	m := anyMessage()
	for m.Seq = 0; m.Seq < samples && len(t.Bodies) > 0; m.Seq++ {
		key := ""
		m.Order, m.SKU = m.Seq, envelope.SKU(int(m.Seq))
		if t.RoutingKey != nil {
			key = t.RoutingKey.Text(m)
		} else if head := t.Bodies[m.Seq%int64(len(t.Bodies))].Of; head != nil {
			key = head.RoutingKey
		}
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// checkFirst renders and checks the first message, unless its body has a problem already.
func checkFirst(t *publish.Templates, file string, messages []captured.Message) error {
	if len(t.Bodies) == 0 || file == "" {
		return nil
	}
	s := sampleOf(t)
	if messages != nil {
		return s.checkCaptured(messages[0].Line)
	}
	return s.checkTemplate(file)
}

// textReader parses templates, and keeps the problems of each by its key.
type textReader map[string]error

func (r textReader) parse(key, name, text string, f template.Format) *template.Template {
	parsed, err := template.Parse(name, text, f)
	if err != nil {
		r[key] = err
	}
	return parsed
}

// independent parses a text beside the body. Its random values are drawn by its key, so they do not change when other texts are added.
func (r textReader) independent(key, name, text string) *template.Template {
	parsed := r.parse(key, name, text, template.Plain)
	if parsed == nil {
		return nil
	}
	return parsed.Independent(key)
}

func (r textReader) named(key string, texts map[string]string) (all []publish.Named) {
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		all = append(all, publish.Named{Name: name, Text: r.independent(key+"."+name, name, texts[name])})
	}
	return all
}

var (
	errLongBody = fmt.Errorf("is longer than %d MiB, which no message of a run may be", captured.MaxBody>>20)
	errRecords  = errors.New("holds captured messages: let the file's name end in .jsonl, and they are sent one by one")
)

// body parses the template of a body. JSON and XML are the same however somebody has saved them; of other texts each byte may count.
func (r textReader) body(m *profile.Message, raw []byte) *template.Template {
	kind := m.Properties["content_type"]
	text, err := textfile.Bytes(raw)
	format := template.FormatOf(kind, string(text))
	if err != nil || format == template.Plain {
		text, format = raw, template.FormatOf(kind, string(raw))
	}
	switch {
	case len(text) > captured.MaxBody:
		r["message.body"] = errLongBody
		return nil
	case captured.AreRecords(text):
		r["message.body"] = errRecords
		return nil
	}
	return r.parse("message.body", m.Body, string(text), format)
}

var errNoID = errors.New(`write "{{id}}" as the value of that field`)

// hasID sees that a body has the message id in its place.
func hasID(body *template.Template, place *envelope.IDPlace) error {
	m := anyMessage()
	if place.Body != nil && place.Find("", "", nil, body.Append(nil, m)) != m.ID {
		return errNoID
	}
	return nil
}

// hasKey checks that messages have the values of a business key. Its fixed text may come from the service or the query.
func hasKey(t *publish.Templates, text string) error {
	key, err := envelope.ParseKey(text)
	if err != nil || key.Value == "" || len(t.Bodies) == 0 { // the profile has a rule for the first, and every message has its id
		return nil //nolint:nilerr // see above
	}
	m := anyMessage()
	m.Seq, m.Order = envelope.MaxSeq, envelope.MaxSeq
	has := numbersIn(t, m)
	id, _ := envelope.ParseUUID(m.ID)
	switch {
	case !has(m.Seq):
		return fmt.Errorf("no message has {{%s}}; write the key into the template of the body, or into a header", key.Value)
	case key.HasRun() && !has(id.RunNumber()):
		return errors.New("no message has {{run}}; write the key into the template of the body, or into a header")
	default:
		return nil
	}
}

// hasVersion refuses messages without {{order}} or {{version}}: every order would seem to end at an old version.
func hasVersion(t *publish.Templates) error {
	m := anyMessage()
	m.Order, m.Version = envelope.MaxSeq, envelope.MaxSeq-1
	if has := numbersIn(t, m); !has(m.Order) || !has(m.Version) {
		return errors.New("needs messages with {{order}} and {{version}}; write them into the template of the body, or into headers")
	}
	return nil
}

// numbersIn renders all parts of a message, and returns a function that reports whether they contain a number.
func numbersIn(t *publish.Templates, m *template.Message) func(n int64) bool {
	rendered := t.Bodies[0].Text.Append(nil, m)
	for _, part := range slices.Concat(t.Properties, t.Headers, []publish.Named{{Text: t.RoutingKey}, {Text: t.PartitionKey}}) {
		if part.Text != nil {
			rendered = part.Text.Append(append(rendered, ' '), m)
		}
	}
	return func(n int64) bool { return strings.Contains(string(rendered), strconv.FormatInt(n, 10)) }
}

// anyMessage returns one to try a template with.
func anyMessage() *template.Message {
	due := time.Unix(0, 0)
	return &template.Message{ID: envelope.Identity{}.MessageID(due), Due: due, Seq: 1, Order: 1, Version: 1, SKU: "sku-1"}
}

var errNoField = errors.New("there is no text in that field, which the message id could take the place of")

// bodiesOf makes captured messages the run's own: each gets its id, and the headers that all are to have take the place of those that it had.
func bodiesOf(messages []captured.Message, t *publish.Templates) ([]publish.Body, error) {
	all := make([]publish.Body, len(messages))
	for i, m := range messages {
		text := string(m.Body)
		all[i].Text = template.Fixed(text)
		if t.ID.Body != nil {
			field, ok := envelope.FindField(m.Body, t.ID.Body)
			if !ok || !strings.ContainsRune(`"n`, rune(text[field.Value])) { // a text or null
				return nil, fmt.Errorf("line %d: %w", m.Line, errNoField)
			}
			all[i].Text = template.WithID(text, field.Value, field.End)
		}
		if m.Head == nil {
			continue
		}
		head := *m.Head // a copy: profiles that are run together share the file
		all[i].Of = &head
		head.Own.Headers = slices.DeleteFunc(slices.Clone(head.Own.Headers), func(h broker.Header) bool {
			return h.Key == t.ID.Header || slices.ContainsFunc(t.Headers, func(n publish.Named) bool { return n.Name == h.Key })
		})
	}
	return all, nil
}

// describeCaptured says how captured messages were read.
func describeCaptured(messages []captured.Message) string {
	whole := 0
	for i := range messages {
		if messages[i].Head != nil {
			whole++
		}
	}
	return fmt.Sprintf("captured messages, which are sent in turn: %d; of these with their own key, properties and headers: %d", len(messages), whole)
}

// literalValues returns a warning about template values in captured messages, where they are not filled in; "" if there is none.
func literalValues(messages []captured.Message, id envelope.IDPlace) string {
	for _, m := range messages {
		body := m.Body
		if template.FirstValue(body) == "" {
			continue
		}
		if field, ok := envelope.FindField(body, id.Body); ok { // that one is replaced
			body = slices.Concat(body[:field.Value], body[field.End:])
		}
		if name := template.FirstValue(body); name != "" {
			return fmt.Sprintf("line %d has {{%s}}, which is sent as it stands: captured messages are not templates; "+
				"for values use a .json file, or set message.id to body:/path/to/field for the id", m.Line, name)
		}
	}
	return ""
}

// bodyWarning returns what may be a mistake in message.body; "" for nothing.
func (all Files) bodyWarning(p *profile.Profile) string {
	id, _ := envelope.ParseIDPlace(p.Message.ID) // the profile has a rule for it
	if text := literalValues(all[p.Message.Body].captured, id); text != "" {
		return profile.Printable(p.Message.Body) + ": " + text
	}
	return ""
}
