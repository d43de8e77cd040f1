package requests

import (
	"cmp"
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

// cookie is one as a response has set it. Unlike net/http, spillway keeps every byte of its value, as a browser does
// (RFC 6265, section 5.2).
type cookie struct {
	name, value, path string
	isDeletion        bool // it is empty, or has expired
}

// cookiesOf returns the cookies that a response to a request sets.
func cookiesOf(response http.Header, request *url.URL) (set []cookie) {
	for _, line := range response.Values("Set-Cookie") {
		if c, ok := parseCookie(line, request.Path, time.Now()); ok {
			set = append(set, c)
		}
	}
	return set
}

func parseCookie(line, requestPath string, now time.Time) (c cookie, ok bool) {
	const space = " \t"
	pair, rest, _ := strings.Cut(line, ";")
	name, value, hasValue := strings.Cut(pair, "=")
	attributes, err := http.ParseSetCookie("name=value;" + rest)
	c.name = strings.Trim(name, space)
	c.value = strings.Trim(value, space)
	if err != nil || !hasValue || c.name == "" {
		return c, false
	}
	c.path = attributes.Path
	if !strings.HasPrefix(c.path, "/") {
		c.path = defaultPath(requestPath)
	}
	c.isDeletion = c.unquoted() == "" || hasExpired(attributes, now)
	return c, true
}

// defaultPath returns the directory of a request's path (RFC 6265, section 5.1.4).
func defaultPath(requestPath string) string {
	if i := strings.LastIndex(requestPath, "/"); i > 0 {
		return requestPath[:i]
	}
	return "/"
}

// hasExpired lets Max-Age override Expires (RFC 6265, section 5.3).
func hasExpired(attributes *http.Cookie, now time.Time) bool {
	if attributes.MaxAge != 0 {
		return attributes.MaxAge < 0
	}
	return !attributes.Expires.IsZero() && attributes.Expires.Before(now)
}

func (c cookie) unquoted() string { return strings.Trim(c.value, `"`) }

// isFor reports whether a browser would send the cookie to a path (RFC 6265, section 5.1.4).
func (c cookie) isFor(path string) bool {
	return path == c.path || strings.HasPrefix(cmp.Or(path, "/"), strings.TrimSuffix(c.path, "/")+"/")
}

// cookies are those of one host, in the order in which it first set them. A value is never modified.
type cookies []cookie

// with returns the cookies after a response that has set or deleted some. Each replaces the one with its name and path.
func (c cookies) with(set []cookie) cookies {
	next := slices.Clone(c)
	for _, fresh := range set {
		isReplaced := func(old cookie) bool { return old.name == fresh.name && old.path == fresh.path }
		switch i := slices.IndexFunc(next, isReplaced); {
		case fresh.isDeletion:
			next = slices.DeleteFunc(next, isReplaced)
		case i >= 0:
			next[i] = fresh
		default:
			next = append(next, fresh)
		}
	}
	return next
}

// forPath returns the cookies of a request, those with longer paths first (RFC 6265, section 5.4). A run reaches the
// service without the gateway that Path and Secure are meant for. So a path only chooses among cookies with one name.
func (c cookies) forPath(path string) cookies {
	sent := slices.DeleteFunc(slices.Clone(c), func(one cookie) bool {
		return !one.isFor(path) && slices.ContainsFunc(c, func(other cookie) bool { return other.name == one.name && other.isFor(path) })
	})
	slices.SortStableFunc(sent, func(a, b cookie) int { return len(b.path) - len(a.path) })
	return sent
}

// header returns the value of the Cookie header.
func (c cookies) header() string {
	pairs := make([]string, len(c))
	for i := range c {
		pairs[i] = c[i].name + "=" + c[i].value
	}
	return strings.Join(pairs, "; ")
}

// value returns the decoded value of the first cookie with a name, or "".
func (c cookies) value(name string) string {
	if i := slices.IndexFunc(c, func(one cookie) bool { return one.name == name }); i >= 0 {
		return decodeCookie(c[i].unquoted())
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
