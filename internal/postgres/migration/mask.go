package migration

import (
	"regexp"
	"strings"

	"spillway/internal/secret"
)

const maskedPassword = secret.Placeholder

// Patterns for passwords in SQL. The first group is the text before the password, except in
// connectionString, which finds the strings that keywordPassword applies to.
var (
	// rolePassword matches the password of a role or a user mapping, also within a string that a DO
	// block executes.
	rolePassword = regexp.MustCompile(`(?i)((?:\b(?:create|alter)\s+(?:role|user|group)\b|\boptions\s*\()[^;]*?\b(?:ssl)?password"?\s+)` +
		`(''[^']+''|e'(?:[^'\\]|''|\\.)+'|'(?:[^']|'')+'|\$\w*\$[^$]+\$\w*\$)`)
	// connectionString matches psql's \connect, and a string such as 'host=db password=secret'.
	connectionString = regexp.MustCompile(`(?im)^\\c.*|'[^'\n]*\b(?:host|hostaddr|dbname)=(?:[^'\n]|'')*'`)
	keywordPassword  = regexp.MustCompile(`(?i)(\bpassword=)(?:''[^']+''|[^\s'"&]+)`)
	urlPassword      = regexp.MustCompile(`(://[^\s:/@'"]*:)[^\s/'"]+@`)
)

// MaskPasswords returns SQL without the passwords of roles, user mappings and connection strings,
// or nil if it has none. Comments and Down parts are masked, too. Rows of COPY, INSERT and UPDATE
// never change.
func MaskPasswords(data []byte) []byte {
	text := decode(data)
	var out strings.Builder
	copied := 0
	// Each statement with rows is copied as it is, and the text before it is masked.
	for s := newScanner(text); ; {
		it, err := s.next()
		if err != nil || it.kind == itemEOF {
			break
		}
		if !it.tokens.startsWith("COPY", "INSERT", "UPDATE", "DELETE", "MERGE", "WITH") {
			continue
		}
		if it.tokens.startsWith("COPY") && it.tokens.contains("FROM STDIN") {
			_, _ = s.copyData() // Read reports malformed data
		}
		out.WriteString(mask(text[copied:it.offset]))
		out.WriteString(text[it.offset:s.pos])
		copied = s.pos
	}
	out.WriteString(mask(text[copied:]))
	if out.String() == text {
		return nil
	}
	return []byte(out.String())
}

func mask(sql string) string {
	if strings.Contains(sql, "://") {
		sql = urlPassword.ReplaceAllString(sql, "${1}"+maskedPassword+"@")
	}
	if !strings.Contains(strings.ToLower(sql), "password") {
		return sql
	}
	sql = connectionString.ReplaceAllStringFunc(sql, func(text string) string {
		return keywordPassword.ReplaceAllString(text, "${1}"+maskedPassword)
	})
	return rolePassword.ReplaceAllStringFunc(sql, func(text string) string {
		m := rolePassword.FindStringSubmatch(text)
		switch before, literal := m[1], m[2]; {
		case strings.Contains(literal, " || "), literal == "''%s''": // not a password, but code that builds the statement
			return text
		case strings.HasPrefix(literal, "''") && !strings.HasPrefix(literal, "'''"): // within another string, where quotes are doubled
			return before + "''" + maskedPassword + "''"
		case literal[0] == '$': // $tag$secret$tag$
			tag := literal[:strings.IndexByte(literal[1:], '$')+2]
			return before + tag + maskedPassword + tag
		default:
			return before + "'" + maskedPassword + "'"
		}
	})
}
