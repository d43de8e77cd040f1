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

// A node is one YAML value with its position. The package has its own tree type because
// command-line overrides and defaults are inserted into it.
type node struct {
	kind    nodeKind
	at      position
	text    string // a scalar's text as written, without quotes
	typed   bool   // a scalar is a number or a boolean in YAML
	entries []entry
	items   []*node
}

type nodeKind uint8

const (
	null nodeKind = iota // null, or no value at all
	scalar
	mapping
	sequence
)

// String names the kind in messages.
func (k nodeKind) String() string {
	return [...]string{"empty", "a single value", "a mapping", "a list"}[k]
}

// position is the source location of a value.
type position struct {
	file         string
	line, column int // 0 for values from the command line
}

func (at position) problem(path, message string) Problem {
	return Problem{File: at.file, Line: at.line, Column: at.column, Path: path, Message: message}
}

// entry is one key of a mapping. Keys may repeat; decoding reports that.
type entry struct {
	key   string
	at    position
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

// parseTree parses a subset of YAML: one document with limited nesting, and no anchors, aliases,
// tags or directives. These limits bound the parser's time and recursion depth.
func parseTree(file string, data []byte) (*node, Problems) {
	tokens := lexer.Tokenize(string(data))
	if problems := checkTokens(file, tokens); len(problems) > 0 {
		return nil, problems
	}
	parsed, problem := parseTokens(file, data)
	if problem != nil {
		return nil, Problems{*problem}
	}
	t := &treeBuilder{file: file}
	root := &node{at: position{file, 1, 1}}
	for _, doc := range parsed.Docs {
		if built := t.node(doc.Body, root.at); built.kind != null {
			root = built
		}
	}
	return root, t.problems
}

// parseTokens runs the YAML parser, and converts a panic in it to a Problem.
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

// syntaxProblem extracts the position and message from a parser error, without its source excerpt.
func syntaxProblem(file string, err error) *Problem {
	p := &Problem{File: file, Line: 1, Column: 1, Message: "is not valid YAML"}
	var syntax yaml.Error
	if !errors.As(err, &syntax) {
		return p
	}
	p.Message = "is not valid YAML: " + syntax.GetMessage()
	if strings.Contains(p.Message, "invalid header option") { // that message quotes the value, which may be a password
		p.Message = "is not valid YAML: a value that starts with | or > needs quotes"
	}
	if tk := syntax.GetToken(); tk != nil && tk.Position != nil {
		p.Line = tk.Position.Line
		p.Column = tk.Position.Column
	}
	return p
}

// treeBuilder converts the parser's AST to nodes.
type treeBuilder struct {
	file     string
	problems Problems
}

// node converts one value. A value without a token of its own takes the position of its parent.
func (t *treeBuilder) node(n ast.Node, parent position) *node {
	if n == nil {
		return &node{at: parent}
	}
	at := t.position(n, parent)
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
		return &node{kind: scalar, at: at, text: strings.TrimSpace(n.GetToken().Value), typed: true}
	default:
		t.problems = append(t.problems, Problem{File: at.file, Line: at.line, Column: at.column,
			Message: "uses a YAML feature that profiles do not support: " + n.Type().String()})
		return &node{at: at}
	}
}

func (t *treeBuilder) mapping(values []*ast.MappingValueNode, at position) *node {
	out := &node{kind: mapping, at: at}
	for _, v := range values {
		keyAt := t.position(v.Key, at)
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

func (t *treeBuilder) position(n ast.Node, parent position) position {
	if tk := n.GetToken(); tk != nil && tk.Position != nil {
		return position{t.file, tk.Position.Line, tk.Position.Column}
	}
	return parent
}

const (
	// maxBytes limits the size of a profile. Real ones have a few kilobytes.
	maxBytes = 1 << 20
	// maxNesting limits the depth of a profile, whose structs are five levels deep. The parser's
	// time and memory are quadratic in the depth: 100,000 open brackets take over a minute.
	maxNesting = 32
	// maxIndent limits the indentation, and therefore the depth of block mappings.
	maxIndent = 256
	// maxKeys and maxTokens are needed in addition to maxBytes: 190,000 short keys fit into
	// maxBytes and take the parser two and a half minutes. The largest valid profile has about
	// 1,500 keys.
	maxKeys   = 4000
	maxTokens = 40_000
)

// checkTokens rejects unsupported YAML features and excessive size or nesting before the recursive
// parser runs. The lexer takes linear time.
func checkTokens(file string, tokens token.Tokens) Problems {
	s := tokenChecker{}
	for i, tk := range tokens {
		if tk.Position == nil {
			continue
		}
		message := s.check(tk)
		if i >= maxTokens || s.keys > maxKeys {
			message = "has too many keys or values for a profile"
		}
		if message != "" {
			return Problems{{File: file, Line: tk.Position.Line, Column: tk.Position.Column, Message: message}}
		}
	}
	return nil
}

// tokenChecker tracks the nesting of a token stream.
type tokenChecker struct {
	line       int  // line of the last token
	blockDepth int  // block nesting on that line: "- - - a" nests three deep
	flowDepth  int  // number of unclosed [ and {
	keys       int  // number of keys so far, counted by their colons
	started    bool // the document has content, so a "---" would start a second one
}

// check returns why a token is rejected, or "".
func (c *tokenChecker) check(tk *token.Token) string {
	if tk.Position.Line != c.line {
		c.line = tk.Position.Line
		c.blockDepth = 0
		if tk.Position.Column > maxIndent && c.flowDepth == 0 {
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
		return "explicit keys (?) are not supported in a profile"
	case token.DocumentHeaderType:
		if c.started {
			return "a profile must be a single YAML document; a second one starts here"
		}
		return ""
	case token.CommentType:
		return ""
	}
	c.started = true
	return c.checkNesting(tk)
}

// checkNesting updates the nesting depth, and returns a message if it exceeds the limit.
func (c *tokenChecker) checkNesting(tk *token.Token) string {
	if tk.Type == token.MappingValueType {
		c.keys++
	}
	switch tk.Type {
	case token.SequenceStartType, token.MappingStartType:
		c.flowDepth++
	case token.SequenceEndType, token.MappingEndType:
		c.flowDepth = max(0, c.flowDepth-1)
	case token.SequenceEntryType, token.MappingValueType:
		if c.flowDepth == 0 {
			c.blockDepth++
		}
	}
	if c.flowDepth > maxNesting || c.blockDepth > maxNesting {
		return "is nested too deeply for a profile"
	}
	return ""
}
