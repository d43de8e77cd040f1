package secret

import (
	"regexp"
	"slices"
	"strings"
)

// A variable or a URL can hold a secret under any name, so there the value has to show that it is none.

// Role is what a text of a profile is used for.
type Role int

// The roles, from the most lenient to the strictest.
const (
	Text     Role = iota // may have URLs
	Argument             // of a command; may also set variables, as NAME=value
	Variable             // the value of one
)

const (
	template = `\{\{.*?\}\}`
	amount   = `(?:\d{1,15}(?:[nuµm]?s|[mhd]))+|\d{1,15}(?i:[kmgt]i?b?|b|min|%)?`
	word     = `@?\p{Ll}{1,15}|\p{Lu}{1,15}|(?:\p{Lu}\p{Ll}{2,14}){1,4}|[a-z]{1,3}\d{1,3}` // the last as in v2 or utf8
)

var (
	templates  = regexp.MustCompile(template)
	separators = regexp.MustCompile(`[\s,;:=/._?&<>()\[\]{}"'-]+`)
	plainPart  = regexp.MustCompile(`^(?:` + amount + `|` + word + `|.?)$`)
	filePath   = regexp.MustCompile(`^(?:\.\.?|~|/[A-Z]?[a-z]+)/(?:[\w./@+-]|` + template + `)*$`)
	// address captures a URL's scheme, its user, its host with the next delimiter, and the rest.
	address = regexp.MustCompile(`([\w+.:-]+://)(?:((?:` + template + `|[^\s/?#"'])*)(@))?((?:` + template + `|[\w.:\[\]-])*[/?#;,]?)((?:` + template + `|[^\s"'\\])*)`)
	// assignment captures NAME= with what precedes it, and the value as a shell would delimit it.
	assignment = regexp.MustCompile(`((?:^|[\s"'=;\[])[A-Z_][A-Z0-9_]*=)("[^"]*"|'[^']*'|(?:` + template + `|\S)+)`)
	// shortOption captures an option whose letter often stands for a password, a key, a token or a login, and its value.
	shortOption = regexp.MustCompile(`((?:^|\s)(?:-[akpPtuw] +|-p))("[^"]*"|'[^']*'|[^\s-](?:` + template + `|\S)*)`)
	// soleAssignment is the same for an argument that no shell splits, as after env or docker run -e.
	soleAssignment = regexp.MustCompile(`(?s)^((?:--env=|-e)?[A-Za-z_]\w*=)(.+)`)
)

// Conceal returns a text of a profile as it may be stored. It masks what Mask does, and each variable or
// URL that is not known to be harmless. Placeholders such as {{amqp}} are kept, and each mask has a tag.
func Conceal(role Role, name, text string) string { return conceal(role, name, text, Tag) }

// ScanConcealed adds the secrets that Conceal masks.
func (s *Set) ScanConcealed(role Role, name, text string) {
	s.Scan(name, text)
	conceal(role, name, text, func(value string) string {
		value = Untagged(value)
		for _, part := range append(separators.Split(value, -1), value) { // a program may log only the token of a URL
			if isLong := len(part) >= minWord; isLong || !isPlain(part) {
				s.add(part, isLong || role == Text) // a short variable is often a name that spillway prints, too
			}
		}
		return Placeholder
	})
}

func conceal(role Role, name, text string, hide hider) string {
	if IsLocation(name) || HasTag(text) {
		return text
	}

	text = replace(name, text, Tag)
	switch role {
	case Variable:
		return hide.variable(text)
	case Argument:
		text = hide.options(name, hide.assignments(name, text))
	default:
	}

	if !strings.Contains(text, "://") { // most texts thus skip the regexp
		return text
	}
	return address.ReplaceAllStringFunc(text, func(url string) string { return hide.url(url, hide.literals) })
}

// hider returns the replacement for a value that may be a secret.
type hider func(value string) string

// assignments masks the variables in an argument that follows flag.
func (hide hider) assignments(flag, argument string) string {
	pattern := assignment
	if isScript := strings.HasSuffix(flag, "c"); !isScript && soleAssignment.MatchString(argument) { // as after sh -c
		pattern = soleAssignment
	}
	return pattern.ReplaceAllStringFunc(argument, func(match string) string {
		parts := pattern.FindStringSubmatch(match)
		return parts[1] + hide.variable(parts[2])
	})
}

// options masks the values of shortOption in an argument that follows flag.
func (hide hider) options(flag, argument string) string {
	if isValue := len(flag) == 2 && shortOption.MatchString(flag+" x"); isValue && !HasTag(argument) {
		return hide.variable(argument)
	}
	return shortOption.ReplaceAllStringFunc(argument, func(match string) string {
		parts := shortOption.FindStringSubmatch(match)
		return parts[1] + hide.variable(parts[2])
	})
}

func (hide hider) variable(value string) string {
	isURL := value != "" && address.FindString(value) == value
	switch {
	case isURL && !templates.MatchString(value): // even a word in its path may be a password
		return hide.url(value, hide)
	case isURL:
		return hide.url(value, hide.literals)
	case filePath.MatchString(value):
		return value
	default:
		return hide.literals(value)
	}
}

// url keeps the scheme and the host of a URL, and passes its path and query to hideRest.
func (hide hider) url(url string, hideRest hider) string {
	parts := address.FindStringSubmatch(url)
	rest := parts[5]
	if rest != "" {
		rest = hideRest(rest)
	}
	return parts[1] + hide.literals(parts[2]) + parts[3] + parts[4] + rest
}

// literals masks each text between placeholders that is not plain.
func (hide hider) literals(text string) string {
	var out strings.Builder
	placeholders := append(templates.FindAllString(text, -1), "")
	for i, literal := range templates.Split(text, -1) {
		if !isPlain(literal) {
			literal = hide(literal)
		}
		out.WriteString(literal + placeholders[i])
	}
	return out.String()
}

// isPlain reports whether a text consists of numbers, amounts and words.
func isPlain(text string) bool {
	return !slices.ContainsFunc(separators.Split(Untagged(text), -1), func(part string) bool { return !plainPart.MatchString(part) })
}
