// Package address looks at the addresses of servers: at those with credentials before any parser does, and at hosts.
package address

import (
	"net"
	"strings"
)

// Hint says how names and passwords are written in an address.
const Hint = "in user, password and names write / as %2F, ? as %3F, # as %23, @ as %40 and % as %25"

// Torn reports whether a URI would be taken apart in the wrong place, since a reserved character in it is not encoded. Parsers do not
// refuse that: of amqp://user:12/34@host they make the host "user" and the path "34@host", and whoever shows these shows a password.
func Torn(uri string) bool {
	_, rest, _ := strings.Cut(uri, "://")
	end := strings.IndexAny(rest, "/?#")
	if end < 0 {
		return false
	}
	authority, tail := rest[:end], rest[end:]
	path, query, _ := strings.Cut(tail, "?")
	if strings.Contains(tail, "#") || strings.Contains(path, "@") { // no such address has a fragment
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

// IsLoopback reports whether a host is this machine by name or address. Names other than localhost count as foreign:
// what they resolve to may change.
func IsLoopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}
