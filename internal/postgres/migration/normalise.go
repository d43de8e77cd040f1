package migration

import (
	"regexp"
	"strconv"
	"strings"
)

// value stands for a constant or a parameter until they are numbered. SQL cannot contain it.
const value = "\x00"

// row matches parentheses that nest at most twice.
const row = `\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)`

var (
	// number matches a parameter, or a numeric constant in any of its notations.
	number = regexp.MustCompile(`^(\$\d+|\.?\d(?:[eE][+-]\d|[\w.])*)`)
	// valueList matches the values of IN or ARRAY, and rowList the rows of VALUES. Their first group ends
	// with the first item.
	valueList = regexp.MustCompile(`(?i)((?:\bin ?\(|\barray ?\[) ?-?\x00(?:::[\w ]+)?)(?: ?, ?-?\x00(?:::[\w ]+)?)+`)
	rowList   = regexp.MustCompile(`(?i)(\bvalues ?` + row + `)(?: ?, ?` + row + `)+`)
)

// Normalise returns a statement without comments, and with a parameter such as $1 for each constant. A
// list of values or rows keeps only its first item, so that batches of any size have one text.
//
// pg_stat_statements keeps comments, the constants of many utility statements, and at times those of
// others ("The pg_stat_statements View" in the manual). A utility statement can also have a value as a
// bare word, as SET has, or a generated name, as SAVEPOINT has, so most keep only their first word.
func Normalise(sql string) string {
	var out strings.Builder
	first := true
	spaced := false
	for s := newScanner(strings.ToValidUTF8(sql, "?")); s.pos < len(s.text); {
		text, ok := s.normalToken()
		switch {
		case !ok:
			return withParameters(out.String()) + " …"
		case text == "":
			spaced = !first
			continue
		case first && !(token{text: text}).is(keptWhole...):
			return text + " …"
		case spaced && text != ")" && text != "]": // PostgreSQL 18 ends a list with a comment
			out.WriteByte(' ')
		}
		out.WriteString(text)
		first = false
		spaced = false
	}
	return withParameters(out.String())
}

// keptWhole has the first words of the statements whose other words are keywords, or names in the schema.
var keptWhole = []string{
	"(", "SELECT", "INSERT", "UPDATE", "DELETE", "MERGE", "WITH", "VALUES", "TABLE", "CALL", "COPY", "PREPARE",
	"LOCK", "TRUNCATE", "REFRESH", "BEGIN", "START", "COMMIT", "END",
}

// normalToken consumes a token, and returns it, or value, or "" for a space or a comment. ok is false if
// its end is unknown: it is cut off, or depends on standard_conforming_strings.
func (s *scanner) normalToken() (text string, ok bool) {
	start := s.pos
	if c := s.text[start]; isDigit(c) || c == '$' || c == '.' {
		if s.pos += len(number.FindString(s.text[start:])); s.pos > start {
			return value, true
		}
	}
	isToken, err := s.advance()
	switch text = s.text[start:s.pos]; {
	case err != nil, strings.HasPrefix(text, "'") && strings.Contains(text, `\'`):
		return "", false
	case !isToken:
		return "", true
	case text[0] == '$', text[len(text)-1] == '\'':
		return value, true
	default:
		return text, true
	}
}

// withParameters shortens the lists of a statement, and numbers its values.
func withParameters(sql string) string {
	parts := strings.Split(rowList.ReplaceAllString(valueList.ReplaceAllString(sql, "$1"), "$1"), value)
	for i := 1; i < len(parts); i++ {
		parts[i] = "$" + strconv.Itoa(i) + parts[i]
	}
	return strings.Join(parts, "")
}
