// Package template makes texts with values in them, such as {"id": "{{id}}", "count": {{int 1 5}}}. They are the bodies, headers and
// keys of messages to a service that others wrote.
//
// Every value is a function of seed, sequence and due time, so a message that is published again is the same. Each is written as its place
// wants it: the text between two values cannot be changed by one of them. A template is parsed by the standard library's template parser, but
// knows values only: no conditions, no loops, no variables. It is safe for concurrent use.
package template

import (
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"text/template/parse"
	"time"
)

// Message is what the values of one message are made of.
type Message struct {
	Seed    uint64
	Seq     int64
	ID      string
	Due     time.Time
	Order   int64 // number of the order that the message is about
	Version int64 // of the order with it
	SKU     string
}

// Template is a parsed text.
type Template struct{ parts []part }

// part is a text as it stands, or a value.
type part struct {
	text  string
	value value
	draw  uint64 // keeps the random values of one message apart
}

// Parse reads a template. name is what errors call it.
func Parse(name, text string, f Format) (*Template, error) {
	tree := parse.New(name)
	tree.Mode = parse.SkipFuncCheck // names are checked here, in words about messages
	tree, err := tree.Parse(text, "", "", map[string]*parse.Tree{})
	if err != nil {
		return nil, fmt.Errorf("%s", strings.TrimPrefix(err.Error(), "template: "))
	}
	if err := unfilled(tree); err != nil {
		return nil, err
	}
	c := &compiler{format: f}
	for _, node := range tree.Root.Nodes {
		if err := c.add(node); err != nil {
			where, _ := tree.ErrorContext(node)
			return nil, fmt.Errorf("%s: %w", where, err)
		}
	}
	c.flush()
	return &c.out, nil
}

// unfilled names every placeholder, {{fill "what belongs here"}}, that is left in a draft.
func unfilled(tree *parse.Tree) error {
	const maxNamed = 10 // finding a position takes time in proportion to the text
	var left []string
	for _, node := range tree.Root.Nodes {
		action, ok := node.(*parse.ActionNode)
		if !ok || len(left) == maxNamed {
			continue
		}
		args := action.Pipe.Cmds[0].Args
		if what, ok := args[len(args)-1].(*parse.StringNode); ok && args[0].String() == "fill" {
			where, _ := tree.ErrorContext(node)
			left = append(left, fmt.Sprintf("%s: replace {{fill ...}} with %s", where, what.Text))
		}
	}
	if left == nil {
		return nil
	}
	return errors.New(strings.Join(left, "; "))
}

// Independent returns a copy whose random values are independent of those of other templates, for the same message. key tells it from the others,
// and must be the same in each run that is to send the same values.
func (t *Template) Independent(key string) *Template {
	h := fnv.New64a()
	_, _ = h.Write([]byte(key))
	parts := slices.Clone(t.parts)
	for i := range parts {
		parts[i].draw += h.Sum64()
	}
	return &Template{parts: parts}
}

// Fixed returns a text as a template. Nothing in it is a value.
func Fixed(text string) *Template { return &Template{parts: []part{{text: text}}} }

// WithID returns a text of JSON as a template, in which the message id stands in place of the value between two offsets. Nothing else in it is a value.
func WithID(text string, from, to int) *Template {
	return &Template{parts: []part{{text: text[:from] + `"`}, {value: appendID}, {text: `"` + text[to:]}}}
}

// Append writes the text for a message behind dst.
func (t *Template) Append(dst []byte, m *Message) []byte {
	for i := range t.parts {
		p := &t.parts[i]
		if p.value == nil {
			dst = append(dst, p.text...)
		} else {
			dst = p.value(dst, m, p.draw)
		}
	}
	return dst
}

// Text returns the text for a message.
func (t *Template) Text(m *Message) string {
	if len(t.parts) == 1 && t.parts[0].value == nil { // most keys are the same for all
		return t.parts[0].text
	}
	var room [128]byte
	return string(t.Append(room[:0], m))
}

// compiler turns nodes into parts, and follows in which place the next value stands.
type compiler struct {
	format Format
	place  place
	out    Template
	draws  uint64
	// pending is the text since the last value. To append each piece to a part would copy that text again and again.
	pending strings.Builder
}

func (c *compiler) add(node parse.Node) error {
	switch n := node.(type) {
	case *parse.TextNode:
		c.text(string(n.Text))
		return nil
	case *parse.ActionNode:
		if len(n.Pipe.Cmds) == 1 && len(n.Pipe.Decl) == 0 {
			return c.action(n.Pipe.Cmds[0].Args)
		}
	}
	return fmt.Errorf("%s is no value", node)
}

func (c *compiler) text(s string) {
	c.place.pass(s)
	c.pending.WriteString(s)
}

// flush makes the pending text a part.
func (c *compiler) flush() {
	if c.pending.Len() > 0 {
		c.out.parts = append(c.out.parts, part{text: c.pending.String()})
		c.pending.Reset()
	}
}

// action adds one {{value}}. A text in quotes stands for itself: {{"{{"}}.
func (c *compiler) action(args []parse.Node) error {
	if s, ok := args[0].(*parse.StringNode); ok && len(args) == 1 {
		c.text(c.format.escape(s.Text))
		return nil
	}
	name, ok := args[0].(*parse.IdentifierNode)
	if !ok {
		return fmt.Errorf("{{%s}} is no value. %s", args[0], known())
	}
	k, ok := kinds[name.Ident]
	if !ok {
		return fmt.Errorf("{{%s}} is unknown. %s", name.Ident, known())
	}
	v, err := k.make(args[1:], c.format)
	if err != nil {
		return fmt.Errorf("{{%s}}: %w", name.Ident, err)
	}
	quote := c.format == JSON && !c.place.inString && !k.number
	if quote {
		c.text(`"`)
	}
	c.flush()
	c.draws++
	c.out.parts = append(c.out.parts, part{value: v, draw: c.draws})
	if quote {
		c.text(`"`)
	}
	return nil
}
