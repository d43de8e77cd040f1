package requests

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/validate/orders"
)

// session is the state of the login. A restart of the service may end it, so the exit of a process
// or a broken connection leads to a new login, as do credentials that have expired.
type session struct {
	login   profile.Login // without placeholders, but for {{token}}
	turn    chan struct{} // held during a login
	valid   atomic.Pointer[credentials]
	expired atomic.Bool  // the next login replaces credentials that have expired
	masked  atomic.Int64 // see maxMasked
}

// credentials is what a login has returned, and what later responses have made of it.
type credentials struct {
	host        string
	at          time.Time
	afterExpiry bool
	tokenCookie string // the name of the cookie that is the token, or ""
	maxBytes    int    // of the Cookie header; 0 during the login

	mu      sync.Mutex // guards the fields below
	cookies cookies
	current proof
}

// proof is what a request shows of its credentials.
type proof struct{ cookies, token string }

// minSession is the age below which a response does not end a session, so that an API that always
// asks for a login is not flooded with them.
const minSession = time.Second

// do sends the request that traffic.RequestTemplates has rendered as m. If the response asks for a login, it
// tries again with the cookies as they are by then, and after a second refusal with a new login. The second
// attempt tells credentials that have expired from a service that refuses valid ones now and then.
func (c *client) do(ctx context.Context, m *broker.Message) response {
	start := time.Now()
	first := c.attempt(ctx, m)
	if !first.needsLogin || c.session.login.URL == "" {
		return first
	}
	spent := time.Since(start)
	last := c.attempt(ctx, m)
	if last.class == orders.Accepted && first.class == orders.Rejected && last.proof == first.proof {
		first.class = orders.Unknown // a failure of the service, although the order now exists
		first.key = last.key
		return first
	}
	if last.needsLogin && c.session.expire(last.credentials) {
		spent = time.Since(start)
		renewed := c.attempt(ctx, m)
		if renewed.class == orders.Unsent { // the login has failed, but the request was sent before
			return last
		}
		last = renewed
	}
	last.renewal += spent
	return last
}

// expire ends the session of credentials that were refused, and reports whether a request would get others now.
func (s *session) expire(used *credentials) bool {
	if time.Since(used.at) > minSession && s.valid.Load() == used {
		s.expired.Store(true)
		s.end(used)
	}
	return s.valid.Load() != used
}

// end makes the next request log in again, unless another has done so.
func (s *session) end(used *credentials) { s.valid.CompareAndSwap(used, nil) }

// EndSession makes the next request log in again. A process can restart between two requests, so
// that none of them notices.
func (t *Tracker) EndSession() { t.client.session.valid.Store(nil) }

// credentials returns those of the session, after a login if there are none. If that fails, it returns the response
// for the request that needed them.
func (c *client) credentials(ctx context.Context) (*credentials, *response) {
	s := &c.session
	if s.login.URL == "" {
		return &credentials{}, nil
	}
	if valid := s.valid.Load(); valid != nil {
		return valid, nil
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, &response{class: orders.Unsent, status: statusRefused, detail: "the login timed out"}
	}
	if valid := s.valid.Load(); valid != nil {
		return valid, nil
	}
	fresh, denied, err := c.logIn(ctx)
	if err != nil {
		return nil, &response{class: orders.Unsent, status: statusRefused, detail: "the login failed: " + err.Error(), loginDenied: denied}
	}
	fresh.afterExpiry = s.expired.Swap(false)
	s.valid.Store(fresh)
	return fresh, nil
}

// isLoginPage reports whether the target of a redirect has the path of the login. The root and the
// request's own path do not count, since a success may lead there too.
func (s *session) isLoginPage(target, request *url.URL) bool {
	page := func(u *url.URL) string { return strings.Trim(u.Path, "/") }
	login, err := url.Parse(s.login.URL)
	if err != nil {
		return false
	}

	mayFollowSuccess := page(login) == "" || page(login) == page(request)
	return page(target) == page(login) && !mayFollowSuccess
}

// maxMasked is the number of changed cookies in responses to the load that become secrets. Each secret
// is searched for in every line of the service's logs.
const maxMasked = 1000

// keepCookies stores the cookies of a response to the load in the credentials of its request.
func (c *client) keepCookies(used *credentials, request *http.Request, r *http.Response) {
	set := cookiesOf(r.Header, request.URL)
	if len(set) == 0 || used.host != request.URL.Hostname() {
		return
	}

	if used.store(set) && c.session.masked.Add(int64(len(set))) <= maxMasked {
		c.mask(set)
	}
}

func (c *client) mask(set []cookie) {
	for _, one := range set {
		if !one.isDeletion {
			c.secrets.Add(one.unquoted(), decodeCookie(one.unquoted()))
		}
	}
}

// store applies the cookies of a response, and reports whether they have changed any.
func (c *credentials) store(set []cookie) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := c.cookies.with(set)
	header := next.header()
	if slices.Equal(next, c.cookies) || (c.maxBytes > 0 && len(header) > c.maxBytes) {
		return false
	}
	c.cookies = next
	c.current.cookies = header
	if c.tokenCookie != "" {
		c.current.token = next.value(c.tokenCookie)
	}
	return true
}

// addTo puts the credentials into a request, and returns them. Cookies go only to the host that has set them.
func (c *credentials) addTo(r *http.Request) proof {
	c.mu.Lock()
	shown := c.current
	sent := c.cookies.forPath(r.URL.Path)
	c.mu.Unlock()
	shown.cookies = sent.header()
	shown.token = cmp.Or(sent.value(c.tokenCookie), shown.token)
	for _, values := range r.Header {
		values[0] = strings.ReplaceAll(values[0], profile.TokenMark, shown.token)
	}
	if shown.cookies != "" && c.host == r.URL.Hostname() {
		r.Header.Set("Cookie", strings.TrimPrefix(r.Header.Get("Cookie")+"; "+shown.cookies, "; "))
	}
	return shown
}
