package migration

import (
	"slices"
	"strings"
)

// token is a word, a quoted name or string, or a single other character.
type token struct {
	text   string
	offset int // byte offset in its statement
}

func (t token) is(keywords ...string) bool {
	return slices.ContainsFunc(keywords, func(k string) bool { return len(k) == len(t.text) && strings.EqualFold(k, t.text) })
}

func (t token) end() int { return t.offset + len(t.text) }

// name returns the identifier as the server stores it: without its quotes, or else in lower case.
func (t token) name() string {
	if len(t.text) >= 2 && t.text[0] == '"' {
		return strings.ReplaceAll(t.text[1:len(t.text)-1], `""`, `"`)
	}
	return strings.ToLower(t.text)
}

type tokens []token

// at returns the token at an index, or an empty one.
func (ts tokens) at(i int) token {
	if i < 0 || i >= len(ts) {
		return token{}
	}
	return ts[i]
}

// startsWith reports whether the tokens begin with one of the phrases, which are keywords separated
// by spaces.
func (ts tokens) startsWith(phrases ...string) bool {
	const lowerCaseBit = 0x20
	first := ts.at(0).text
	return slices.ContainsFunc(phrases, func(phrase string) bool {
		if first != "" && phrase != "" && first[0]|lowerCaseBit != phrase[0]|lowerCaseBit { // most phrases, cheaply
			return false
		}
		for i := 0; phrase != ""; i++ {
			var keyword string
			if keyword, phrase, _ = strings.Cut(phrase, " "); !ts.at(i).is(keyword) {
				return false
			}
		}
		return true
	})
}

// index returns where the first of the phrases begins, or -1.
func (ts tokens) index(phrases ...string) int {
	for i := range ts {
		if ts[i:].startsWith(phrases...) {
			return i
		}
	}
	return -1
}

func (ts tokens) contains(phrases ...string) bool { return ts.index(phrases...) >= 0 }

// list returns the items of the comma-separated list that begins at an index, each a single token.
func (ts tokens) list(i int) tokens {
	list := tokens{ts.at(i)}
	for ; ts.at(i+1).text == ","; i += 2 {
		list = append(list, ts.at(i+2))
	}
	return list
}

func (ts tokens) names() []string {
	names := make([]string, len(ts))
	for i, t := range ts {
		names[i] = t.name()
	}
	return names
}
