package requests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/profile"
	"spillway/internal/validate/orders"
)

// session is the state of the login. A restart of the service may end it, so the exit of a process
// or a broken connection leads to a new login, as does a response that asks for one.
type session struct {
	login profile.Login // without placeholders
	turn  chan struct{} // held during a login
	valid atomic.Pointer[credentials]
}

// credentials is what a login has returned.
type credentials struct {
	host, cookies, token string
	at                   time.Time
}

// minSession is the age below which a response does not end a session, so that an API that always
// asks for a login is not flooded with them.
const minSession = time.Second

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
	s.valid.Store(fresh)
	return fresh, nil
}

// check ends the session if a response suggests that its credentials no longer hold.
func (s *session) check(used *credentials, r *response) {
	if r.status == statusBroken || r.status == statusRefused || r.needsLogin && time.Since(used.at) > minSession {
		s.valid.CompareAndSwap(used, nil)
	}
}

// EndSession makes the next request log in again. A process can restart between two requests, so
// that none of them notices.
func (t *Tracker) EndSession() { t.client.session.valid.Store(nil) }

// isLoginPage reports whether the target of a redirect has the path of the login. The root and the
// request's own path do not count, since a success may lead there too.
func (s *session) isLoginPage(target, request *url.URL) bool {
	page := func(u *url.URL) string { return strings.Trim(u.Path, "/") }
	login, err := url.Parse(s.login.URL)
	return err == nil && page(target) == page(login) && page(login) != "" && page(login) != page(request)
}

// logIn sends the login. denied means that the service has responded, and another attempt is pointless.
func (c *client) logIn(ctx context.Context) (fresh *credentials, denied bool, err error) {
	login := &c.session.login
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, login.URL, strings.NewReader(login.Body))
	if err != nil {
		return nil, true, errors.New("its URL is not valid") // the error would have the URL, which may have a secret
	}
	for name, value := range login.Headers {
		request.Header.Set(name, value)
	}
	request.Close = true
	r, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, false, err
	}
	defer func() { _ = r.Body.Close() }() // it was read
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxBody))
	fresh = &credentials{host: request.URL.Hostname(), at: time.Now()}
	if place, _ := envelope.ParseIDPlace(login.Token); login.Token != "" { // validated with the profile
		fresh.token = valueAt(&place, r.Header, body)
		c.secrets.Add(fresh.token, strings.TrimPrefix(fresh.token, "Bearer "))
	}
	fresh.cookies = c.cookiesOf(r)
	switch {
	case r.StatusCode >= http.StatusBadRequest:
		return nil, r.StatusCode < http.StatusInternalServerError, fmt.Errorf("status %d", r.StatusCode)
	case login.Token != "" && fresh.token == "":
		return nil, true, fmt.Errorf("its response (%d) has no token at %s", r.StatusCode, login.Token)
	case fresh.token == "" && fresh.cookies == "":
		return nil, true, fmt.Errorf("its response (%d) has no cookie, and request.login.token is not set", r.StatusCode)
	default:
		return fresh, false, nil
	}
}

// cookiesOf returns the Cookie header for what a response has set.
func (c *client) cookiesOf(r *http.Response) string {
	var pairs []string
	for _, cookie := range r.Cookies() {
		if cookie.Value != "" && cookie.MaxAge >= 0 {
			decoded, _ := url.PathUnescape(cookie.Value) // "" if it is not escaped that way
			c.secrets.Add(cookie.Value, decoded)
			pairs = append(pairs, (&http.Cookie{Name: cookie.Name, Value: cookie.Value, Quoted: cookie.Quoted}).String())
		}
	}
	return strings.Join(pairs, "; ")
}

// addTo puts the credentials into a request. Cookies go only to the host that has set them.
func (c *credentials) addTo(r *http.Request) {
	for _, values := range r.Header {
		values[0] = strings.ReplaceAll(values[0], profile.TokenMark, c.token)
	}
	if c.cookies != "" && c.host == r.URL.Hostname() {
		r.Header.Set("Cookie", strings.TrimPrefix(r.Header.Get("Cookie")+"; "+c.cookies, "; "))
	}
}

// valueAt returns the string or the number at a location in a response, or "".
func valueAt(place *envelope.IDPlace, header http.Header, body []byte) string {
	if place.Header != "" {
		return header.Get(place.Header)
	}
	return (&envelope.Content{Body: body}).At(place)
}
