package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/profile"
)

// statusPageExpired is Laravel's response to a request without a valid CSRF token.
const statusPageExpired = 419

// errBadLoginURL replaces an error that would have the URL, which may have a secret.
var errBadLoginURL = errors.New("its URL is not valid")

// logIn sends the login. denied means that the service has responded, and another attempt is pointless.
func (c *client) logIn(ctx context.Context) (fresh *credentials, denied bool, err error) {
	login := &c.session.login
	fresh = &credentials{tokenCookie: login.TokenCookie()}
	if login.NeedsToken() {
		status, err := c.sendLogin(ctx, http.MethodGet, "", fresh)
		if err != nil {
			return nil, errors.Is(err, errBadLoginURL), err
		}
		if fresh.current.token == "" {
			return nil, status < http.StatusInternalServerError, fmt.Errorf("the response (%d) to a GET of its URL has no token at %s", status, login.Token)
		}
	}
	status, err := c.sendLogin(ctx, http.MethodPost, login.Body, fresh)
	lacksTokenCookie := fresh.tokenCookie != "" && fresh.current.token == ""
	if err == nil && status < http.StatusBadRequest && lacksTokenCookie { // Spring Security clears it, and sets it with the next page
		_, err = c.sendLogin(ctx, http.MethodGet, "", fresh)
	}
	switch {
	case err != nil:
		return nil, errors.Is(err, errBadLoginURL), err
	case status >= http.StatusBadRequest:
		return nil, status < http.StatusInternalServerError, loginRefusal(status, login)
	case login.Token != "" && fresh.current.token == "":
		return nil, true, fmt.Errorf("its response (%d) has no token at %s", status, login.Token)
	case fresh.current == proof{}:
		return nil, true, fmt.Errorf("its response (%d) has no cookie, and request.login.token is not set", status)
	}
	fresh.at = time.Now()
	fresh.maxBytes = len(fresh.current.cookies) + maxCookieGrowth
	return fresh, false, nil
}

func loginRefusal(status int, login *profile.Login) error {
	if (status == http.StatusForbidden || status == statusPageExpired) && !login.NeedsToken() {
		return fmt.Errorf("status %d (for CSRF protection, see docs/reference/effects.md#logins)", status)
	}
	return fmt.Errorf("status %d", status)
}

// sendLogin sends a request to the login's URL, and adds the cookies and the token of the response to
// credentials that no other goroutine has yet.
func (c *client) sendLogin(ctx context.Context, method, body string, fresh *credentials) (status int, err error) {
	login := &c.session.login
	request, err := http.NewRequestWithContext(ctx, method, login.URL, strings.NewReader(body))
	if err != nil {
		return 0, errBadLoginURL
	}
	for name, value := range login.Headers {
		if method == http.MethodPost || (name != "Content-Type" && !profile.TokenPlaceholder.MatchString(value)) {
			request.Header.Set(name, profile.TokenPlaceholder.ReplaceAllLiteralString(value, profile.TokenMark))
		}
	}
	request.Close = true
	fresh.host = request.URL.Hostname()
	fresh.addTo(request)
	r, err := c.transport.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer func() { _ = r.Body.Close() }() // it was read
	content, _ := io.ReadAll(io.LimitReader(r.Body, maxBody))
	set := cookiesOf(r.Header, request.URL)
	c.mask(set)
	fresh.store(set)
	if login.Token != "" && fresh.tokenCookie == "" {
		place, _ := envelope.ParseIDPlace(login.Token) // validated with the profile
		token := valueAt(&place, r.Header, content)
		c.secrets.Add(token, strings.TrimPrefix(token, "Bearer "))
		fresh.current.token = cmp.Or(token, fresh.current.token)
	}
	return r.StatusCode, nil
}

// valueAt returns the string or the number at a location in a response, or "".
func valueAt(place *envelope.IDPlace, header http.Header, body []byte) string {
	if place.Header != "" {
		return header.Get(place.Header)
	}
	return (&envelope.Content{Body: body}).At(place)
}
