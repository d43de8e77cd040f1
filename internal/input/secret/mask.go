// Package secret keeps passwords and tokens out of everything that spillway stores, prints or
// uploads.
//
// It finds a secret in two ways. Mask recognises one by its position, such as the password of a
// URL, and needs no state. A Set knows the values that a command was given, and finds them
// anywhere, also URL-encoded or escaped.
package secret

import (
	"regexp"
	"strings"
)

// Placeholder replaces a secret. It is what url.URL.Redacted uses, and is valid in URLs, JSON and
// YAML.
const Placeholder = "xxxxx"

// secretSuffixes are the endings that mark a variable, header or flag as holding a secret.
var secretSuffixes = strings.Fields(`password passwd passphrase secret token signature authorization apikey api_key api-key
	accesskey access_key access-key secretkey secret_key secret-key privatekey private_key private-key accountkey account_key account-key`)

// anySecretSuffix is a pattern that matches any of secretSuffixes.
var anySecretSuffix = strings.Join(secretSuffixes, "|")

// secretName matches the name of a variable, header or flag that holds a secret.
var secretName = regexp.MustCompile(`(?i)^[\w.-]*(?:` + anySecretSuffix + `|[_.-]pass|[_.-]pwd)$`)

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
	// name=value in a query, a connection string or a flag.
	{append([]string{"sig=", "pwd="}, secretSuffixes...), regexp.MustCompile(`(?i)(?:` + anySecretSuffix + `|\bsig|;pwd)=(?:'([^'\n]+)'|"([^"\n]+)"|([^\s&;"']+))`)},
	// --name value in a command line that is a single string, as after sh -c.
	{secretSuffixes, regexp.MustCompile(`(?i)(?:^|\s)--[\w.-]*(?:` + anySecretSuffix + `) +(?:'([^'\n]+)'|"([^"\n]+)"|([^\s;"'-][^\s;"']*))`)},
	// An HTTP header as curl -H takes it: at the start of the text, or after a quote.
	{secretSuffixes, regexp.MustCompile(`(?i)(?:^|["'])(?:authorization|api-key|\w[\w-]*-(?:` + anySecretSuffix + `)): *([^\s"'][^"'\r\n]*)`)},
	// "name": "value" in JSON.
	{secretSuffixes, regexp.MustCompile(`(?i)(?:` + anySecretSuffix + `)"\s*:\s*"((?:[^"\\\n]|\\.)+)"`)},
	// {NAME: value} in YAML, as after --set or --vary.
	{[]string{"{"}, regexp.MustCompile(`(?i)[{,]\s*[\w.-]*(?:` + anySecretSuffix + `|[_.-]pass|[_.-]pwd): +(?:'([^'\n]+)'|"([^"\n]+)"|([^\s,{}"']+))`)},
	// PASSWORD 'value' in SQL.
	{[]string{"password"}, regexp.MustCompile(`(?i)\bpassword\s+E?'((?:[^'\n]|'')+)'`)},
}

// Mask replaces the secrets in text that are recognisable by position. name is the variable, header
// or flag whose value text is, or "". Templates such as {{postgres_password}} are kept.
func Mask(name, text string) string {
	return replace(name, text, func(string) string { return Placeholder })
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
	if text != "" && !isHarmless(text) && secretName.MatchString(name) {
		return with(text)
	}
	lower := strings.ToLower(text)
	for _, p := range positions {
		if containsAny(lower, p.hints) {
			text = p.replace(text, with)
		}
	}
	return text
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
	for _, part := range parts {
		if strings.Contains(text, part) {
			return true
		}
	}
	return false
}
