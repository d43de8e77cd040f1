// Package secret keeps passwords and tokens out of everything that spillway stores, prints or
// uploads.
//
// It finds a secret in three ways. Mask recognises one by its position, such as the password of a
// URL, and needs no state. Conceal is for the texts of a profile, and also masks variables and URLs
// unless they are known to be harmless. A Set knows the values that a command was given, and finds
// them anywhere, also URL-encoded or escaped.
package secret

import (
	"regexp"
	"slices"
	"strings"
)

// Placeholder replaces a secret. It is what url.URL.Redacted uses, and is valid in URLs, JSON and
// YAML.
const Placeholder = "xxxxx"

// position is a syntactic position that holds a secret, captured by the groups of pattern.
type position struct {
	hints   []string // lower-case strings, one of which a match must contain; most log lines thus skip the regexp
	pattern *regexp.Regexp
}

var positions = []position{
	// scheme://user:password@host. A password may have a raw @ or /, but host:8080/a@b is a port
	// and a path.
	{[]string{"@"}, regexp.MustCompile(`://[^\s:/@"'\[]*:(?:\d+[/?#]|([^\s"@]+(?:@[^\s"'/,;?&@]*)*)@)`)},
	// nats://token@host
	{[]string{"nats://", "tls://"}, regexp.MustCompile(`(?i)(?:^|[^\w+])(?:nats|tls)://([^\s:/@"']+)@`)},
	// user:password@tcp(host), the DSN format of Go's MySQL driver.
	{[]string{"@tcp("}, regexp.MustCompile(`\w:([^\s"']+)@tcp\(`)},
	// The key of a DSN, as in https://key@host/1 (Sentry) and sendgrid://key@default (Symfony), and a token
	// in place of a user's name.
	{[]string{"@"}, regexp.MustCompile(`https?://(?:([^\s:/@"']{16,}|` + Placeholder + `)@|([^\s:/@"']+)@[^\s"'@]+/\d+(?:[\s"'?,}]|$))|://([^\s:/@"']+)@default(?:[\s"'?,}]|$)`)},
	// The signature of an Azure URL, and the password of an ODBC connection string.
	{[]string{"sig=", "pwd="}, regexp.MustCompile(`(?i)(?:\bsig|;pwd)=` + parameterValue)},
	// PASSWORD 'value' in SQL.
	{[]string{"password"}, regexp.MustCompile(`(?i)\bpassword\s+E?'((?:[^'\n]|'')+)'`)},
}

const (
	quotedValue    = `'([^'\n]+)'|"([^"\n]+)"`
	parameterValue = `(?:` + quotedValue + `|([^\s&;"']+))`
)

// namedValue is a syntax for a name with its value.
type namedValue struct {
	name  *regexp.Regexp // captures the name, and ends where the value starts
	value *regexp.Regexp // captures the value in one of its groups
}

func newNamedValue(name, value string) namedValue {
	return namedValue{regexp.MustCompile(name), regexp.MustCompile(`^(?:` + value + `)`)}
}

var namedValues = []namedValue{
	// name=value in a query, a connection string or a flag.
	newNamedValue(`([\w.-]+)=`, parameterValue),
	// --name value in a command line that is a single string, as after sh -c.
	newNamedValue(`\B--([\w.-]+) +`, quotedValue+`|([^\s;"'-][^\s;"']*)`),
	// An HTTP header as curl -H takes it: at the start of the text, or after a quote.
	newNamedValue(`(?i)(?:^|["'])(authorization|cookie|\w[\w-]*-(?:\w*key|password|passwd|passphrase|secret|token|signature|authorization)): *`, `([^\s"'][^"'\r\n]*)`),
	// "name": "value" in JSON.
	newNamedValue(`([\w.-]+)"\s*:\s*`, `"((?:[^"\\\n]|\\.)+)"`),
	// {NAME: value} in YAML, as after --set or --vary.
	newNamedValue(`[{,]\s*([\w.-]+): +`, quotedValue+`|([^\s,{}"']+)`),
}

// Mask replaces the secrets in text that are recognisable by position. name is the variable, header
// or flag whose value text is, or "". Templates such as {{postgres_password}} are kept.
func Mask(name, text string) string {
	return replace(name, text, func(value string) string {
		if HasTag(value) && strings.Trim(tag.ReplaceAllString(value, ""), ",") == "" { // masked already, also as a list of --vary
			return value
		}
		return Placeholder
	})
}

// Find returns the secrets that Mask would replace.
func Find(name, text string) (values []string) {
	replace(name, text, func(value string) string {
		values = append(values, value)
		return value
	})
	return values
}

func replace(name, text string, with func(value string) string) string {
	if IsLocation(name) {
		return text
	}
	if isCookie(name) && strings.Contains(text, "=") { // a service may log one cookie, and another may be a template
		return cookies.replace(text, with)
	}
	if isSecret(name, text) {
		return with(text)
	}
	lower := strings.ToLower(text)
	for _, p := range positions {
		if containsAny(lower, p.hints) {
			text = p.replace(text, with)
		}
	}
	if containsAny(lower, stems) && hasSecretName(text) {
		for _, n := range namedValues {
			text = n.replace(text, with)
		}
	}
	return text
}

// replace replaces the values that are secrets by their names. It also searches the other values, as
// in --set=service.env.TOKEN=value.
func (n namedValue) replace(text string, with func(value string) string) string {
	var out strings.Builder
	copied := 0
	for _, match := range n.name.FindAllStringSubmatchIndex(text, -1) {
		name := text[match[2]:match[3]]
		start := match[1]
		if match[2] < copied || likelihoodOf(name) == never {
			continue
		}
		value := n.value.FindStringSubmatchIndex(text[start:])
		for group := 2; group < len(value); group += 2 {
			if from, to := start+value[group], start+value[group+1]; from >= start && isSecret(name, text[from:to]) {
				out.WriteString(text[copied:from] + with(text[from:to]))
				copied = to
			}
		}
	}
	return out.String() + text[copied:]
}

func (p position) replace(text string, with func(value string) string) string {
	var out strings.Builder
	copied := 0
	for _, match := range p.pattern.FindAllStringSubmatchIndex(text, -1) {
		for group := 2; group < len(match); group += 2 {
			if from, to := match[group], match[group+1]; from >= 0 && !isHarmless(text[from:to]) {
				out.WriteString(text[copied:from] + with(text[from:to]))
				copied = to
			}
		}
	}
	return out.String() + text[copied:]
}

// isHarmless reports whether a value is a template, or a boolean as in VERIFY_SIGNATURE=false.
func isHarmless(text string) bool {
	return strings.Contains(text, "{{") || strings.EqualFold(text, "true") || strings.EqualFold(text, "false")
}

func containsAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
