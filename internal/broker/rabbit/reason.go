package rabbit

import (
	"regexp"
	"strings"
)

// The management API gives some reasons as Erlang terms, on several lines (4.3.6).
var (
	// erlangResource matches {resource,<<"vhost">>,exchange,<<"name">>}.
	erlangResource = regexp.MustCompile(`\{resource,\s*<<"[^"]*"[^>]*>>,\s*(\w+),\s*(<<"[^"]*"[^>]*>>)\}`)
	// erlangToken matches a binary, a text in quotes, an atom of several words, or punctuation.
	erlangToken = regexp.MustCompile(`<<"[^"]*"(/utf8)?>>|"[^"]*"|\B'[^']*'|\w+_\w+|#?[{}\[\],]|<<|>>`)
)

// plainReason rewrites a reason of the management API as one line of words.
func plainReason(reason string) string {
	if reason == "badarg" || reason == "function_clause" {
		return "a field has a value or a type that the broker does not expect"
	}

	reason = erlangResource.ReplaceAllString(reason, "$1 $2")
	reason = erlangToken.ReplaceAllStringFunc(reason, func(token string) string {
		switch {
		case strings.HasPrefix(token, `<<"`):
			return token[len("<<") : strings.LastIndexByte(token, '"')+1]
		case token[0] == '"' || token[0] == '\'':
			return token
		case token == ",":
			return ", "
		case strings.Contains(token, "_"):
			return strings.ReplaceAll(token, "_", " ")
		default:
			return ""
		}
	})
	return strings.Join(strings.Fields(reason), " ")
}
