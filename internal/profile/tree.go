package profile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// A node is one YAML value with its position. The tree is ours, and not the parser's, because values from the command
// line and from the table of defaults are put into it as well.
type node struct {
	kind    nodeKind
	at      place
	text    string // of scalars, as written, without quotes
	entries []entry
	items   []*node
}

type nodeKind uint8

const (
	nothing nodeKind = iota // null, or no value at all
	scalar
	mapping
	sequence
)

// String names the kind in messages.
func (k nodeKind) String() string {
	return [...]string{"empty", "a single value", "keys with values", "a list"}[k]
}

// place is where a value was written.
type place struct {
	file         string
	line, column int // 0 for values from the command line
}

// entry is one key of a mapping. Keys may repeat; decoding reports that.
type entry struct {
	key   string
	at    place
	value *node
}

// find returns the first entry with a key, or nil.
func (n *node) find(key string) *entry {
	for i := range n.entries {
		if n.entries[i].key == key {
			return &n.entries[i]
		}
	}
	return nil
}

// parseTree turns YAML into a tree. It takes the plain part of YAML only: one document, no anchors, aliases, tags or
// directives, and bounded nesting, so that no text of bounded size can make it slow or deep.
func parseTree(file string, data []byte) (*node, Problems) {
	tokens := lexer.Tokenize(string(data))
	if problems := screen(file, tokens); len(problems) > 0 {
		return nil, problems
	}
	parsed, problem := parseTokens(file, data)
	if problem != nil {
		return nil, Problems{*problem}
	}
	t := &treeMaker{file: file}
	root := &node{at: place{file, 1, 1}}
	for _, doc := range parsed.Docs {
		if made := t.node(doc.Body, root.at); made.kind != nothing {
			root = made
		}
	}
	return root, t.problems
}

// parseTokens runs the parser. A panic of it, on text that nobody has met yet, is a problem of the text like any other.
func parseTokens(file string, data []byte) (parsed *ast.File, problem *Problem) {
	defer func() {
		if r := recover(); r != nil {
			problem = &Problem{File: file, Line: 1, Column: 1, Message: fmt.Sprintf("cannot be read as YAML: %v", r)}
		}
	}()
	parsed, err := parser.ParseBytes(data, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		return nil, syntaxProblem(file, err)
	}
	return parsed, nil
}

// syntaxProblem takes position and words out of a parser's error, without its drawing of the source.
func syntaxProblem(file string, err error) *Problem {
	p := &Problem{File: file, Line: 1, Column: 1, Message: "is not valid YAML"}
	var syntax yaml.Error
	if !errors.As(err, &syntax) {
		return p
	}
	p.Message = "is not valid YAML: " + syntax.GetMessage()
	if strings.Contains(p.Message, "invalid header option") { // it quotes the value, which may be a password
		p.Message = "is not valid YAML: a value that starts with | or > needs quotes"
	}
	if tk := syntax.GetToken(); tk != nil && tk.Position != nil {
		p.Line, p.Column = tk.Position.Line, tk.Position.Column
	}
	return p
}

// treeMaker turns the parser's nodes into ours.
type treeMaker struct {
	file     string
	problems Problems
}

// node converts one value. A value without a token of its own takes the position of its parent.
func (t *treeMaker) node(n ast.Node, parent place) *node {
	if n == nil {
		return &node{at: parent}
	}
	at := t.place(n, parent)
	switch n := n.(type) {
	case *ast.NullNode, *ast.CommentGroupNode:
		return &node{at: at}
	case *ast.MappingNode:
		return t.mapping(n.Values, at)
	case *ast.MappingValueNode:
		return t.mapping([]*ast.MappingValueNode{n}, at)
	case *ast.SequenceNode:
		out := &node{kind: sequence, at: at}
		for _, item := range n.Values {
			out.items = append(out.items, t.node(item, at))
		}
		return out
	case *ast.StringNode:
		return &node{kind: scalar, at: at, text: n.Value}
	case *ast.LiteralNode:
		return &node{kind: scalar, at: at, text: n.Value.Value}
	case *ast.BoolNode, *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		return &node{kind: scalar, at: at, text: strings.TrimSpace(n.GetToken().Value)}
	default:
		t.problems = append(t.problems, Problem{File: at.file, Line: at.line, Column: at.column,
			Message: "uses a part of YAML that a profile has no need of: " + n.Type().String()})
		return &node{at: at}
	}
}

func (t *treeMaker) mapping(values []*ast.MappingValueNode, at place) *node {
	out := &node{kind: mapping, at: at}
	for _, v := range values {
		keyAt := t.place(v.Key, at)
		out.entries = append(out.entries, entry{key: keyText(v.Key), at: keyAt, value: t.node(v.Value, keyAt)})
	}
	if len(out.entries) > 0 {
		out.at = out.entries[0].at // the parser's own position of a mapping is its first colon
	}
	return out
}

// keyText returns a key as written.
func keyText(k ast.MapKeyNode) string {
	if s, ok := k.(*ast.StringNode); ok {
		return s.Value
	}
	if tk := k.GetToken(); tk != nil {
		return strings.TrimSpace(tk.Value)
	}
	return ""
}

func (t *treeMaker) place(n ast.Node, parent place) place {
	if tk := n.GetToken(); tk != nil && tk.Position != nil {
		return place{t.file, tk.Position.Line, tk.Position.Column}
	}
	return parent
}

const (
	// maxBytes bounds a profile. The largest sensible one has a few kilobytes.
	maxBytes = 1 << 20
	// maxNesting bounds the depth of a profile, whose structs are five deep. The parser recurses, and its time and
	// memory grow with the square of the depth: 100,000 open brackets took it over a minute.
	maxNesting = 32
	// maxIndent bounds the indentation, and by it the depth of block mappings.
	maxIndent = 256
	// maxKeys and maxTokens bound the size beyond bytes: 190,000 short keys, which fit into maxBytes, took the parser two
	// and a half minutes. The largest profile that its own bounds allow has about 1,500 keys.
	maxKeys   = 4000
	maxTokens = 40_000
)

// screen looks over the tokens before the parser, which recurses, gets them, and refuses what a profile has no need of.
// The lexer's time is linear.
func screen(file string, tokens token.Tokens) Problems {
	s := depthLimit{}
	for i, tk := range tokens {
		if tk.Position == nil {
			continue
		}
		message := s.refuses(tk)
		if i >= maxTokens || s.keys > maxKeys {
			message = "has more to it than any profile can have"
		}
		if message != "" {
			return Problems{{File: file, Line: tk.Position.Line, Column: tk.Position.Column, Message: message}}
		}
	}
	return nil
}

// depthLimit keeps the nesting so far.
type depthLimit struct {
	line   int // of the last token
	onLine int // block markers on that line: "- - - a" nests three deep
	open   int // flow brackets
	keys   int // colons
	begun  bool
}

// refuses returns why a token is refused, or "".
func (s *depthLimit) refuses(tk *token.Token) string {
	if tk.Position.Line != s.line {
		s.line, s.onLine = tk.Position.Line, 0
		if tk.Position.Column > maxIndent && s.open == 0 {
			return "is indented too far"
		}
	}
	switch tk.Type {
	case token.AnchorType, token.AliasType, token.MergeKeyType:
		return "anchors and aliases are not supported in a profile: write the value out"
	case token.TagType:
		return "tags are not supported in a profile"
	case token.DirectiveType:
		return "directives are not supported in a profile"
	case token.MappingKeyType:
		return "keys with a question mark are not supported in a profile"
	case token.DocumentHeaderType:
		if s.begun {
			return "a profile is one document; a second one begins here"
		}
		return ""
	case token.CommentType:
		return ""
	}
	s.begun = true
	return s.nests(tk)
}

// nests counts a token's nesting, and returns why it is too deep, or "".
func (s *depthLimit) nests(tk *token.Token) string {
	if tk.Type == token.MappingValueType {
		s.keys++
	}
	switch tk.Type {
	case token.SequenceStartType, token.MappingStartType:
		s.open++
	case token.SequenceEndType, token.MappingEndType:
		s.open = max(0, s.open-1)
	case token.SequenceEntryType, token.MappingValueType:
		if s.open == 0 {
			s.onLine++
		}
	}
	if s.open > maxNesting || s.onLine > maxNesting {
		return "is nested too deep for a profile"
	}
	return ""
}
