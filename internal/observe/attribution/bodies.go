package attribution

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"spillway/internal/envelope"
	"spillway/internal/input/textfile"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// Bodies keeps the JSON bodies and the properties of a service's events as rows, for a gate. It is safe for concurrent use.
type Bodies struct {
	names *Names

	mu     sync.Mutex // guards all below
	events []rows.Change
	bytes  int
	unseen map[string]bool // see Omit
}

// NewBodies returns an empty list.
func NewBodies(names *Names) *Bodies { return &Bodies{names: names, unseen: map[string]bool{}} }

// Add keeps an event.
func (b *Bodies) Add(c *envelope.Content) {
	plain := *c
	plain.Body, _ = Decompress(c.Body, MaxExpanded) // a body that is cut at the limit fails json.Valid below
	body := bytes.TrimSpace(textfile.Bytes(plain.Body))
	event := rows.Change{Table: RouteName(c.Exchange, c.RoutingKey), Owner: rows.Unowned}
	event.New = rows.Row{}
	if json.Valid(body) {
		event.New = rows.Row{{Column: "body", Text: b.names.neutralText(string(body))}}
	} else {
		b.Omit(rows.Name(event.Table, "body"))
	}
	event.New = append(event.New, propertiesOf(c)...)
	if named, _ := b.names.FindEncoded(plain.Text()); len(named) == 1 {
		event.Owner = named[0]
		event.New = append(event.New, rows.Value{Column: "message", Text: strconv.FormatInt(named[0], 10), Names: true})
	}
	if !b.keep(event) {
		b.Omit(event.Table)
	}
}

// propertiesOf returns what a subscriber relies on besides the body. A property that is not set has no column, so setting
// it is an addition. Of the id and the headers, only the presence is kept: their values may differ in every run.
func propertiesOf(c *envelope.Content) rows.Row {
	const isSet = "set"
	row := rows.Row{{Column: "type", Text: strings.Clone(c.Type)}, {Column: "content_type", Text: strings.Clone(c.ContentType)}}
	if c.Persistent {
		row = append(row, rows.Value{Column: "persistent", Text: isSet})
	}
	if c.MessageID != "" {
		row = append(row, rows.Value{Column: "message_id", Text: isSet})
	}
	headers := map[string]string{}
	for _, name := range c.HeaderNames {
		headers[name] = isSet
	}
	if text, err := json.Marshal(headers); err == nil && len(headers) > 0 {
		row = append(row, rows.Value{Column: "headers", Text: string(text)})
	}
	return slices.DeleteFunc(row, func(v rows.Value) bool { return v.Text == "" })
}

func (b *Bodies) keep(event rows.Change) (hasRoom bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bytes += bytesOf(&event); b.bytes > writes.MaxBytes {
		return false
	}
	event.Commit = len(b.events)
	b.events = append(b.events, event)
	return true
}

// Omit records a gap in the events: the name of a route whose events were not all kept, or of a body that is not JSON.
func (b *Bodies) Omit(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.unseen) < writes.MaxTables {
		b.unseen[name] = true
	}
}

// Events returns the events so far, and what was omitted.
func (b *Bodies) Events() (events []rows.Change, unseen []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.events), slices.Collect(maps.Keys(b.unseen))
}
