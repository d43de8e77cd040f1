package requests

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// maxCookieGrowth is how many bytes the responses to the load may add to the cookies of the login. It is
// what a browser must store of one cookie (RFC 6265, section 6.1). Flash messages that nobody reads would
// otherwise grow until the server refuses the header.
const maxCookieGrowth = 4096

// cookies are those of one host, in the order in which it first set them. Unlike net/http/cookiejar, they
// ignore Path and Secure, since a run reaches the service without the gateway that those are meant for.
// A value is never modified.
type cookies []http.Cookie

// with returns the cookies after a response that has set or deleted some.
func (c cookies) with(set []*http.Cookie, now time.Time) cookies {
	next := slices.Clone(c)
	for _, cookie := range set {
		kept := http.Cookie{Name: cookie.Name, Value: cookie.Value, Quoted: cookie.Quoted}
		switch i := next.index(cookie.Name); {
		case isDeletion(cookie, now):
			next = slices.DeleteFunc(next, func(old http.Cookie) bool { return old.Name == cookie.Name })
		case i >= 0:
			next[i] = kept
		default:
			next = append(next, kept)
		}
	}
	return next
}

// isDeletion reports whether a cookie is empty or has expired. Max-Age overrides Expires (RFC 6265, section 5.3).
func isDeletion(cookie *http.Cookie, now time.Time) bool {
	expired := cookie.MaxAge == 0 && !cookie.Expires.IsZero() && cookie.Expires.Before(now)
	return cookie.Value == "" || cookie.MaxAge < 0 || expired
}

func (c cookies) index(name string) int {
	return slices.IndexFunc(c, func(cookie http.Cookie) bool { return cookie.Name == name })
}

// header returns the value of the Cookie header.
func (c cookies) header() string {
	pairs := make([]string, len(c))
	for i := range c {
		pairs[i] = c[i].String()
	}
	return strings.Join(pairs, "; ")
}

// value returns the decoded value of a cookie, or "".
func (c cookies) value(name string) string {
	if i := c.index(name); i >= 0 {
		return decodeCookie(c[i].Value)
	}
	return ""
}

// decodeCookie removes percent-encoding, as a script does that copies a cookie into a header.
func decodeCookie(value string) string {
	if decoded, err := url.PathUnescape(value); err == nil {
		return decoded
	}
	return value
}
