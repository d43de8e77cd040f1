package decoding

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// Op is what a change does to a row.
type Op uint8

// The operations.
const (
	Insert Op = iota
	Update
	Delete
	Truncate
)

// String returns the operation in lower case.
func (o Op) String() string { return [...]string{"insert", "update", "delete", "truncate"}[o] }

// Column is a value of a row, in PostgreSQL's text format.
type Column struct {
	Name, Type, Value string
	Null              bool
	Unchanged         bool // a large value that an update left alone, and the server did not send
}

// Change is one changed row, or one truncated table.
type Change struct {
	Table string // of a partition, its partitioned table; with its schema, unless that is public
	Op    Op
	// Old is the row before an update or a delete, without its null columns. Unless WholeOld is set, it
	// is at most the key. See LogOldRows.
	Old      []Column
	WholeOld bool
	New      []Column
}

// errSyntax never quotes the text, which has the values of rows.
var errSyntax = errors.New("a change is not in the format of test_decoding")

// relation is a table as test_decoding names it.
type relation struct{ schema, name string }

// scanner reads a line of test_decoding (contrib/test_decoding/test_decoding.c). After an error it has
// no text left.
type scanner struct {
	rest   string
	failed bool
}

func (s *scanner) fail() { s.rest, s.failed = "", true }

func (s *scanner) skip(text string) (found bool) {
	s.rest, found = strings.CutPrefix(s.rest, text)
	return found
}

func (s *scanner) expect(text string) {
	if !s.skip(text) {
		s.fail()
	}
}

// until returns the text before the first of the given bytes, or else all of it.
func (s *scanner) until(ends string) (text string) {
	i := strings.IndexAny(s.rest, ends)
	if i < 0 {
		i = len(s.rest)
	}
	text = s.rest[:i]
	s.rest = s.rest[i:]
	return text
}

// quoted returns the text up to a closing quote. A doubled quote stands for one.
func (s *scanner) quoted(quote string) string {
	for end := 0; ; end++ {
		i := strings.Index(s.rest[end:], quote)
		if i < 0 {
			s.fail()
			return ""
		}
		if end += i + 1; !strings.HasPrefix(s.rest[end:], quote) {
			text := s.rest[:end-1]
			s.rest = s.rest[end:]
			return strings.ReplaceAll(text, quote+quote, quote)
		}
	}
}

func (s *scanner) identifier() string {
	if s.skip(`"`) {
		return s.quoted(`"`)
	}
	name := s.until(".:,[ ")
	if name == "" {
		s.fail()
	}
	return name
}

// typeName reads up to "]:". A type can have brackets, as in text[], and quoted parts.
func (s *scanner) typeName() string {
	all := s.rest
	for s.until(`"]`); !s.failed; s.until(`"]`) {
		switch length := len(all) - len(s.rest); {
		case s.skip("]:"):
			return all[:length]
		case s.skip(`"`):
			s.quoted(`"`)
		default:
			s.expect("]")
		}
	}
	return ""
}

const newTuple = " new-tuple:"

// row appends the columns of one row.
func (s *scanner) row(columns []Column) []Column {
	if s.skip(" (no-tuple-data)") {
		return columns
	}
	for s.rest != "" && !strings.HasPrefix(s.rest, newTuple) {
		s.expect(" ")
		c := Column{Name: s.identifier()}
		s.expect("[")
		c.Type = s.typeName()
		if s.skip("'") || s.skip("B'") {
			c.Value = s.quoted("'")
		} else {
			c.Value = s.until(" ")
			c.Null = c.Value == "null"
			c.Unchanged = c.Value == "unchanged-toast-datum"
		}
		if c.Null || c.Unchanged {
			c.Value = ""
		}
		columns = append(columns, c)
	}
	return columns
}

// parseChange parses what follows "table " into c, whose slices it reuses, and returns the tables. Only
// a TRUNCATE has several. WholeOld is set if the line has an old row at all.
func parseChange(text string, c *Change) (tables []relation, err error) {
	s := scanner{rest: text}
	for more := true; more; more = s.skip(", ") {
		schema := s.identifier()
		s.expect(".")
		tables = append(tables, relation{schema, s.identifier()})
	}
	*c = Change{Old: c.Old[:0], New: c.New[:0]}
	switch {
	case s.skip(": INSERT:"):
		c.Op, c.New = Insert, s.row(c.New)
	case s.skip(": UPDATE:"):
		if c.WholeOld = s.skip(" old-key:"); c.WholeOld {
			c.Old = s.row(c.Old)
			s.expect(newTuple)
		}
		c.Op, c.New = Update, s.row(c.New)
	case s.skip(": DELETE:"):
		c.Op, c.Old, c.WholeOld = Delete, s.row(c.Old), true
	case s.skip(": TRUNCATE:"):
		c.Op, s.rest = Truncate, "" // only its options follow
	default:
		s.fail()
	}
	if s.failed || s.rest != "" {
		return nil, errSyntax
	}
	return tables, nil
}

// parseCommit parses what follows "COMMIT ", in a session whose time zone is UTC.
func parseCommit(text string) (Commit, error) {
	id, at, _ := strings.Cut(text, " (at ")
	xid, err := strconv.ParseUint(id, 10, 32)
	if err != nil {
		return Commit{}, errSyntax
	}
	t, err := time.Parse("2006-01-02 15:04:05-07)", at)
	if err != nil {
		return Commit{}, errSyntax
	}
	return Commit{XID: uint32(xid), At: t}, nil
}
