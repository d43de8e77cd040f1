package traffic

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
	"spillway/internal/result"
	"spillway/loadgen/captured"
	"spillway/loadgen/publish"
	"spillway/loadgen/template"
)

// templates parses the message templates. env returns the value of a variable. problems is keyed by profile key.
func (fs Files) templates(p *profile.Profile, env func(name string) string) (t publish.Templates, problems map[string]error) {
	if p.SendsRequests() {
		return fs.requestTemplates(p, "1", env)
	}
	if len(p.Message.Versions) > 0 {
		return fs.versionTemplates(p, env)
	}
	return fs.messageTemplates(p, env)
}

// CheckEnv returns an error if a message needs a variable that is not set.
func (fs Files) CheckEnv(p *profile.Profile) error {
	var unset []error
	fs.templates(p, lookUp(&unset))
	return errors.Join(unset...)
}

// withEnv replaces each {{env "NAME"}} by a choice of one string, which a template escapes like any other value.
func withEnv(text string, env func(name string) string) string {
	return fillEnv(text, func(name string) string { return "{{pick " + strconv.Quote(env(name)) + "}}" })
}

func (fs Files) messageTemplates(p *profile.Profile, env func(name string) string) (t publish.Templates, problems map[string]error) {
	parser := templateParser{}
	m := &p.Message
	headers := map[string]string{}
	for name, text := range m.Headers {
		headers[name] = withEnv(text, env)
	}
	t.ID, _ = envelope.ParseIDPlace(m.ID) // validated with the profile
	t.RoutingKey, t.PartitionKey = fs.keys(parser, p)
	t.Properties, t.Headers = parser.parseNamed("message.properties", m.Properties), parser.parseNamed("message.headers", headers)
	t.TypedHeaders = parser.parseTyped("message.typed_headers", m.TypedHeaders)
	file := fs[m.Body]
	err := error(nil)
	if file.captured != nil {
		t.Bodies, err = bodiesOf(file.captured, &t)
	} else if body := parser.parseBody(m, file.text, env); body != nil {
		t.Bodies = []publish.Body{{Text: body}}
		err = checkID(body, &t.ID)
	}
	if err != nil {
		parser["message.id"] = fmt.Errorf("%s: %w", profile.Printable(m.Body), err)
	}
	if err := checkFirstMessage(&t, m.Body, file.captured); err != nil {
		delete(parser, "message.id") // no field can be found in an invalid body
		parser["message.body"] = fmt.Errorf("%s: %w", profile.Printable(m.Body), err)
		return t, parser
	}
	parser.checkClass(&t, &p.Load)
	parser.checkBytesInFlight(&t, p)
	if err := checkBusinessKey(&t, p.Service.Done.Key); err != nil && len(parser) == 0 {
		parser["service.done.key"] = err
	}
	if p.Service.Done.Versions != "" && len(parser) == 0 && len(t.Bodies) > 0 {
		if err := checkVersion(&t); err != nil {
			parser["service.done.versions"] = err
		}
	}
	for i, b := range badKinds(p) {
		if err := checkBadKind(&b, t.Bodies); err != nil {
			parser[fmt.Sprintf("load.bad.%d.kind", i)] = fmt.Errorf("%s: %w", profile.Printable(m.Body), err)
		}
	}
	return t, parser
}

// keys parses the routing key and the partition key; each is nil if unset. On a broker other than
// RabbitMQ (p.Hosted), the routing key of a template defaults to the name of the service's queue.
func (fs Files) keys(parser templateParser, p *profile.Profile) (routing, partition *template.Template) {
	m := &p.Message
	if m.RoutingKey != "" {
		routing = parser.parseIndependent("message.routing_key", "routing_key", m.RoutingKey)
	} else if p.Hosted() && fs[m.Body].captured == nil {
		routing = parser.parseIndependent("message.routing_key", "routing_key", p.Service.Queue)
	}
	if m.Key != "" {
		partition = parser.parseIndependent("message.key", "key", m.Key)
	}
	return routing, partition
}

// RoutingKeys returns the distinct routing keys of a sample of a profile's messages.
func (fs Files) RoutingKeys(p *profile.Profile) (keys []string) {
	if p.SendsRequests() {
		return nil
	}
	all, _ := fs.templates(p, noEnv) // validated when the profile was read
	for i, t := range typesOf(&all) {
		keys = appendRoutingKeys(keys, &t, int64(i+1), p.Load.ClassNames())
	}
	return keys
}

// appendRoutingKeys appends the keys of one type of message that keys lacks.
func appendRoutingKeys(keys []string, t *publish.Templates, version int64, classes []string) []string {
	const samples = 1000
	m := testMessage()
	m.Version = version
	for m.Seq = 0; m.Seq < samples && len(t.Bodies) > 0; m.Seq++ {
		key := ""
		m.Order = m.Seq
		m.SKU = envelope.SKU(int(m.Seq))
		if len(classes) > 0 {
			m.Class = classes[int(m.Seq)%len(classes)]
		}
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

// checkFirstMessage renders and checks the first message, unless its body failed to parse.
func checkFirstMessage(t *publish.Templates, file string, messages []captured.Message) error {
	if len(t.Bodies) == 0 || file == "" {
		return nil
	}
	s := sampleOf(t)
	if messages != nil {
		return s.checkCaptured(messages[0].Line)
	}
	return s.checkTemplate(file)
}

// templateParser parses templates, and collects their errors by profile key.
type templateParser map[string]error

func (p templateParser) parse(key, name, text string, f template.Format) *template.Template {
	parsed, err := template.Parse(name, text, f)
	if err != nil {
		p[key] = err
	}
	return parsed
}

// parseIndependent parses a template other than the body. Its random values are seeded by its key, so
// they do not change when other templates are added.
func (p templateParser) parseIndependent(key, name, text string) *template.Template {
	parsed := p.parse(key, name, text, template.Plain)
	if parsed == nil {
		return nil
	}
	return parsed.Independent(key)
}

func (p templateParser) parseNamed(key string, texts map[string]string) (parsed []publish.Named) {
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		parsed = append(parsed, publish.Named{Name: name, Text: p.parseIndependent(key+"."+name, name, texts[name])})
	}
	return parsed
}

// parseTyped is parseNamed for templates of JSON values, which it checks on a sample of messages.
func (p templateParser) parseTyped(key string, texts map[string]string) []publish.Named {
	const samples = 100
	parsed := p.parseNamed(key, texts)
	m := testMessage()
	for _, h := range parsed {
		for m.Seq = 0; m.Seq < samples && p[key+"."+h.Name] == nil; m.Seq++ {
			if typed, ok := captured.TypedHeader(h.Name, h.Text.Text(m)); !ok {
				p[key+"."+h.Name] = fmt.Errorf("%q is not JSON, such as 20, 1.5, true or [1, 2]; a string belongs in message.headers", typed.Value)
			}
		}
	}
	return parsed
}

var (
	errLongBody = fmt.Errorf("is longer than %d MiB, the maximum size of a message", captured.MaxBody>>20)
	errRecords  = errors.New("holds captured messages: give the file the extension .jsonl to send them one by one")
)

// parseBody parses the body template. JSON and XML are normalised to UTF-8; other formats are used byte
// for byte.
func (p templateParser) parseBody(m *profile.Message, raw []byte, env func(name string) string) *template.Template {
	contentType := m.Properties["content_type"]
	text := textfile.Bytes(raw)
	format := template.FormatOf(contentType, string(text))
	if format == template.Plain || textfile.Check(text) != nil { // such as compressed XML
		text = raw
		format = template.FormatOf(contentType, string(raw))
	}
	switch {
	case len(text) > captured.MaxBody:
		p["message.body"] = errLongBody
		return nil
	case captured.AreRecords(text):
		p["message.body"] = errRecords
		return nil
	}
	return p.parse("message.body", m.Body, withEnv(string(text), env), format)
}

var errNoID = errors.New(`write "{{id}}" as the value of that field`)

// checkID returns an error unless the body has the message id at place.
func checkID(body *template.Template, place *envelope.IDPlace) error {
	m := testMessage()
	if place.Body != nil && place.Find("", "", nil, body.Append(nil, m)) != m.ID {
		return errNoID
	}
	return nil
}

// checkBusinessKey checks that messages contain the placeholders of the business key in service.done.key.
// The key's fixed text is not checked, since the service or the query may add it.
func checkBusinessKey(t *publish.Templates, text string) error {
	key, err := envelope.ParseKey(text)
	if err != nil || key.Value == "" || len(t.Bodies) == 0 { // the key is validated with the profile, and every message has an id
		return nil //nolint:nilerr // see above
	}
	m := testMessage()
	m.Seq = envelope.MaxSeq
	m.Order = envelope.MaxSeq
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

// checkVersion rejects messages without {{order}} or {{version}}: every order would seem to end at
// an old version.
func checkVersion(t *publish.Templates) error {
	m := testMessage()
	m.Order = envelope.MaxSeq
	m.Version = envelope.MaxSeq - 1
	if has := numbersIn(t, m); !has(m.Order) || !has(m.Version) {
		return errors.New("needs messages with {{order}} and {{version}}; write them into the template of the body, or into headers")
	}
	return nil
}

// numbersIn renders all parts of a message, and returns a function that reports whether they
// contain the number n.
func numbersIn(t *publish.Templates, m *template.Message) func(n int64) bool {
	rendered := render(t, m)
	return func(n int64) bool { return strings.Contains(rendered, strconv.FormatInt(n, 10)) }
}

// render returns all parts of a message as one text.
func render(t *publish.Templates, m *template.Message) string {
	rendered := t.Bodies[0].Text.Append(nil, m)
	for _, part := range slices.Concat(t.Properties, t.Headers, t.TypedHeaders, []publish.Named{{Text: t.RoutingKey}, {Text: t.PartitionKey}}) {
		if part.Text != nil {
			rendered = part.Text.Append(append(rendered, ' '), m)
		}
	}
	return string(rendered)
}

// checkClass rejects {{class}} in a load without classes.
func (p templateParser) checkClass(t *publish.Templates, l *profile.Load) {
	canRender := len(p) == 0 && len(t.Bodies) > 0
	if len(l.Classes) == 0 && canRender && strings.Contains(render(t, testMessage()), testClass) {
		p["load.classes"] = errors.New("is required for a message with {{class}}, such as [{name: reset}, {name: newsletter}]")
	}
}

// checkBytesInFlight rejects a confirm window that is too large for the size of the first body.
func (p templateParser) checkBytesInFlight(t *publish.Templates, of *profile.Profile) {
	if len(p) > 0 || len(t.Bodies) == 0 {
		return
	}
	if err := of.CheckBytesInFlight(len(t.Bodies[0].Text.Append(nil, testMessage()))); err != nil {
		p["load.confirm_window"] = err
	}
}

// testClass is the class of testMessage. No profile can have it.
const testClass = "test_class"

// testMessage returns a message for test-rendering a template.
func testMessage() *template.Message {
	due := time.Unix(0, 0)
	return &template.Message{ID: envelope.Identity{}.MessageID(due), Due: due, Seq: 1, Order: 1, Version: 1, SKU: "sku-1", Class: testClass}
}

var errNoField = errors.New("that field holds no string that the message id could replace")

// bodiesOf adapts captured messages to the run. Each gets the run's message id, and the profile's
// headers replace captured headers of the same name.
func bodiesOf(messages []captured.Message, t *publish.Templates) ([]publish.Body, error) {
	bodies := make([]publish.Body, len(messages))
	own := slices.Concat(t.Headers, t.TypedHeaders)
	for i, m := range messages {
		text := string(m.Body)
		bodies[i].Text = template.Fixed(text)
		if t.ID.Body != nil {
			field, ok := envelope.FindField(m.Body, t.ID.Body)
			if !ok || !strings.ContainsRune(`"n`, rune(text[field.Value])) { // a string or null
				return nil, fmt.Errorf("line %d: %w", m.Line, errNoField)
			}
			bodies[i].Text = template.WithID(text, field.Value, field.End)
		}
		if m.Head == nil {
			continue
		}
		head := *m.Head // a copy, because profiles that run together share the captured messages
		bodies[i].Of = &head
		head.Own.Headers = slices.DeleteFunc(slices.Clone(head.Own.Headers), func(h broker.Header) bool {
			return h.Key == t.ID.Header || slices.ContainsFunc(own, func(n publish.Named) bool { return n.Name == h.Key })
		})
	}
	return bodies, nil
}

// describeCaptured summarises a file of captured messages.
func describeCaptured(messages []captured.Message) string {
	withHead := 0
	for i := range messages {
		if messages[i].Head != nil {
			withHead++
		}
	}
	return fmt.Sprintf("%d captured messages, sent in order; %d of them have their own key, properties and headers", len(messages), withHead)
}

// literalValuesWarning returns a warning if captured messages contain placeholders such as {{seq}},
// which are not expanded there, and the zero value otherwise.
func literalValuesWarning(messages []captured.Message, id envelope.IDPlace) result.Finding {
	for _, m := range messages {
		body := m.Body
		if template.FirstValue(body) == "" {
			continue
		}
		if field, ok := envelope.FindField(body, id.Body); ok { // the id field is replaced anyway
			body = slices.Concat(body[:field.Value], body[field.End:])
		}
		if name := template.FirstValue(body); name != "" {
			return result.Finding{
				What: fmt.Sprintf("line %d has {{%s}}, which is sent literally: captured messages are not templates", m.Line, name),
				Fix:  "for values use a .json file, or set message.id to body:/path/to/field for the id",
			}
		}
	}
	return result.Finding{}
}

// bodyWarning describes a likely mistake in message.body, or returns the zero value.
func (fs Files) bodyWarning(p *profile.Profile) result.Finding {
	id, _ := envelope.ParseIDPlace(p.Message.ID) // validated with the profile
	warning := literalValuesWarning(fs[p.Message.Body].captured, id)
	if warning.What != "" {
		warning.What = profile.Printable(p.Message.Body) + ": " + warning.What
	}
	return warning
}
