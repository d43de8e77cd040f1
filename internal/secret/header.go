package secret

import (
	"regexp"
	"strings"
)

// A login can be in any header of a request, so there the name has to show that it is none.

// requestHeader matches the profile key of a request's header, and captures its name.
var requestHeader = regexp.MustCompile(`^request\.(?:login\.)?headers\.(.+)`)

// plainHeader matches the headers that are known to hold no login.
var plainHeader = regexp.MustCompile(`(?i)^(?:accept(?:-(?:charset|encoding|language|version))?|content-(?:disposition|encoding|language|length|type)|` +
	`cache-control|connection|expect|host|if-(?:none-)?match|origin|prefer|referer|traceparent|user-agent|` +
	`(?:x-)?(?:api-version|correlation-id|idempotency-key|request-id|requested-with|forwarded-(?:for|host|proto)))$`)

// cookies captures the value of each cookie in a Cookie header.
var cookies = position{pattern: regexp.MustCompile(`=\s*"?([^;"]+)`)}

// HeaderName returns the name of the request's header that a profile key sets, if it sets one.
func HeaderName(key string) (name string, found bool) {
	if match := requestHeader.FindStringSubmatch(key); match != nil {
		return match[1], true
	}
	return key, false
}

func isCookie(key string) bool {
	name, _ := HeaderName(key)
	return strings.EqualFold(name, "cookie") || strings.EqualFold(name, "set-cookie")
}

// isSecretHeader reports whether a name is that of a cookie, or the key of a header that may hold a login.
func isSecretHeader(key string) bool {
	name, found := HeaderName(key)
	return isCookie(key) || (found && !plainHeader.MatchString(name))
}
