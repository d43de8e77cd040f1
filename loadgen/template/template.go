// Package template renders text with generated values, such as {"id": "{{id}}", "count": {{int 1
// 5}}}. It produces the bodies, headers and keys of the messages that are sent to your own service.
//
// Every value is a function of the seed, sequence number and due time, so a republished message is
// identical. Values are escaped for their context and cannot alter the surrounding text. Templates
// use the syntax of text/template, but support only values: no conditions, loops or variables. A
// Template is safe for concurrent use.
//
// A new value goes into values.go.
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

// Message holds the inputs from which the values of one message are generated.
type Message struct {
	Seed    uint64
	Seq     int64
	ID      string
	Due     time.Time
	Order   int64 // number of the order that the message belongs to
	Version int64 // the order's version after this message
	SKU     string
	Class   string // name of the message class: letters, digits and dashes
}

// Template is a parsed template.
type Template struct{ parts []part }

// part is literal text or a value.
type part struct {
	text  string
	value value
	salt  uint64 // differs for each value, so that the random values within one message are independent
}

// Parse parses a template. Errors refer to it by name.
func Parse(name, text string, f Format) (*Template, error) {
	tree := parse.New(name)
	tree.Mode = parse.SkipFuncCheck // names are checked below, with better error messages
	tree, err := tree.Parse(text, "", "", map[string]*parse.Tree{})
	if err != nil {
		return nil, fmt.Errorf("%s", strings.TrimPrefix(err.Error(), "template: "))
	}
	if err := checkUnfilled(tree); err != nil {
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

// checkUnfilled returns an error that lists the {{fill "description"}} placeholders, which mark
// what the user has yet to write in a generated draft.
func checkUnfilled(tree *parse.Tree) error {
	const maxNamed = 10 // limits the list, because finding each position takes time linear in the length of the text
	var unfilled []string
	for _, node := range tree.Root.Nodes {
		action, ok := node.(*parse.ActionNode)
		if !ok || len(unfilled) == maxNamed {
			continue
		}
		args := action.Pipe.Cmds[0].Args
		if what, ok := args[len(args)-1].(*parse.StringNode); ok && args[0].String() == "fill" {
			where, _ := tree.ErrorContext(node)
			unfilled = append(unfilled, fmt.Sprintf("%s: replace {{fill ...}} with %s", where, what.Text))
		}
	}

	if unfilled == nil {
		return nil
	}
	return errors.New(strings.Join(unfilled, "; "))
}

// Independent returns a copy whose random values are independent of those of other templates for
// the same message. key identifies the template, and must be the same in every run that is to send
// the same values.
func (t *Template) Independent(key string) *Template {
	h := fnv.New64a()
	_, _ = h.Write([]byte(key))
	parts := slices.Clone(t.parts)
	for i := range parts {
		parts[i].salt += h.Sum64()
	}
	return &Template{parts: parts}
}

// Fixed returns a template that renders text literally.
func Fixed(text string) *Template { return &Template{parts: []part{{text: text}}} }

// WithID returns a template that renders the JSON text literally, except that the message id
// replaces the value at text[from:to].
func WithID(text string, from, to int) *Template {
	return &Template{parts: []part{{text: text[:from] + `"`}, {value: appendID}, {text: `"` + text[to:]}}}
}

// Append appends the text for a message to dst.
func (t *Template) Append(dst []byte, m *Message) []byte {
	for i := range t.parts {
		p := &t.parts[i]
		if p.value == nil {
			dst = append(dst, p.text...)
		} else {
			dst = p.value(dst, m, p.salt)
		}
	}
	return dst
}

// Text returns the text for a message.
func (t *Template) Text(m *Message) string {
	if len(t.parts) == 1 && t.parts[0].value == nil { // fast path: most keys are constant
		return t.parts[0].text
	}
	var buf [128]byte
	return string(t.Append(buf[:0], m))
}

// compiler turns parse nodes into parts, and tracks the context of the next value.
type compiler struct {
	format     Format
	state      jsonState
	out        Template
	valueCount uint64
	// pending is the text since the last value. Appending each piece to a part would copy the text
	// repeatedly.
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
	return fmt.Errorf("%s is not a value", node)
}

func (c *compiler) text(s string) {
	c.state.advance(s)
	c.pending.WriteString(s)
}

// flush turns the pending text into a part.
func (c *compiler) flush() {
	if c.pending.Len() > 0 {
		c.out.parts = append(c.out.parts, part{text: c.pending.String()})
		c.pending.Reset()
	}
}

// action adds one {{value}}. A quoted string is a literal: {{"{{"}}.
func (c *compiler) action(args []parse.Node) error {
	if s, ok := args[0].(*parse.StringNode); ok && len(args) == 1 {
		c.text(c.format.escape(s.Text))
		return nil
	}

	name, ok := args[0].(*parse.IdentifierNode)
	if !ok {
		return fmt.Errorf("{{%s}} is not a value. %s", args[0], knownValuesHint())
	}

	k, ok := kinds[name.Ident]
	if !ok {
		return fmt.Errorf("{{%s}} is unknown. %s", name.Ident, knownValuesHint())
	}

	v, err := k.build(args[1:], c.format)
	if err != nil {
		return fmt.Errorf("{{%s}}: %w", name.Ident, err)
	}

	quote := c.format == JSON && !c.state.inString && !k.number
	if quote {
		c.text(`"`)
	}

	c.flush()
	c.valueCount++
	c.out.parts = append(c.out.parts, part{value: v, salt: c.valueCount})

	if quote {
		c.text(`"`)
	}
	return nil
}
