// Package address checks server addresses: whether a URI with credentials is safe to parse, whether
// it is one for HTTP, and whether a host is local.
package address

import (
	"net"
	"net/url"
	"slices"
	"strings"
)

// Hint explains how to percent-encode names and passwords in a URI.
const Hint = "in user, password and names write / as %2F, ? as %3F, # as %23, @ as %40 and % as %25"

// NeedsEscaping reports whether a URI would be split in the wrong place because it contains an
// unencoded reserved character. Parsers accept such a URI: amqp://user:12/34@host yields the host
// "user" and the path "34@host", so printing those leaks the password.
func NeedsEscaping(uri string) bool {
	_, rest, _ := strings.Cut(uri, "://")
	end := strings.IndexAny(rest, "/?#")
	if end < 0 {
		return false
	}
	authority := rest[:end]
	tail := rest[end:]
	path, query, _ := strings.Cut(tail, "?")
	if strings.Contains(tail, "#") || strings.Contains(path, "@") { // a server address never has a fragment
		return true
	}
	if !strings.Contains(authority, "@") {
		return strings.Contains(query, "@")
	}
	for parameter := range strings.SplitSeq(query, "&") {
		if name, _, _ := strings.Cut(parameter, "="); strings.Contains(name, "@") {
			return true
		}
	}
	return false
}

// ParseServer parses an address that has one of the schemes, a host, and no path. It returns no error, since that of
// the parser quotes its input.
func ParseServer(uri string, schemes ...string) (_ *url.URL, ok bool) {
	u, err := url.Parse(uri)
	if err != nil || NeedsEscaping(uri) {
		return nil, false
	}
	hasPath := u.Path != "" && u.Path != "/"
	return u, slices.Contains(schemes, u.Scheme) && u.Hostname() != "" && !hasPath
}

// IsHTTP reports whether u is an http or https URL whose Host is not empty.
func IsHTTP(u *url.URL) bool {
	return (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
}

// IsLoopback reports whether host is localhost or a loopback IP. Other names count as remote,
// because what they resolve to may change.
func IsLoopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}
