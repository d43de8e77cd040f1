package requests

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/validate/orders"
)

func TestLogin_onceAndAfterABrokenConnection(t *testing.T) {
	t.Parallel()
	var logins atomic.Int64
	c, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/login":
			http.SetCookie(w, &http.Cookie{Name: "s", Value: fmt.Sprint("cookie-", logins.Add(1))})
			fmt.Fprint(w, `{"a": "token-1"}`)
		case "/crash":
			panic(http.ErrAbortHandler)
		default:
			w.WriteHeader(http.StatusTeapot)
			fmt.Fprint(w, r.Header.Get("Cookie"), " ", r.Header.Get("Authorization"))
		}
	})
	c.session.login = profile.Login{URL: server.URL + "/login", Token: "body:/a"}
	bearer := broker.Header{Key: "Authorization", Value: "Bearer " + profile.TokenMark}
	for _, step := range []struct{ path, session string }{{"/", "1"}, {"/", "1"}, {"/crash", ""}, {"/", "2"}} {
		got := send(t, c, server.URL+step.path, "", bearer)
		if step.session != "" && got.detail != "s=cookie-"+step.session+" Bearer token-1" {
			t.Errorf("%+v: %+v", step, got)
		}
	}
	if text := c.secrets.Redact("cookie-1 cookie-2 token-1"); strings.Contains(text, "-") {
		t.Errorf("not masked: %s", text)
	}
}

func TestLogin_afterAResponseThatAsksForOne(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		login, location string
		status          int
		class           orders.Class
		ends            bool
	}{
		{"/login", "", 401, orders.Rejected, true},
		{"/login", "", 403, orders.Rejected, true},
		{"/login", "/login/?next=/checkout", 302, orders.Rejected, true},
		{"/login", "login", 303, orders.Rejected, true},
		{"/login", "/thanks", 302, orders.Accepted, false},
		{"/login", "/login", 201, orders.Accepted, false},
		{"/", "/", 302, orders.Accepted, false},
		{"/checkout?do=login", "/checkout?do=thanks", 302, orders.Accepted, false},
	} {
		c, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", row.location)
			w.WriteHeader(row.status)
		})
		c.profile.Success, c.session.login.URL = []int{302}, server.URL+row.login
		c.session.valid.Store(&credentials{at: time.Now().Add(-time.Hour)})
		got := send(t, c, server.URL+"/checkout", "")
		if ended := c.session.valid.Load() == nil; got.class != row.class || ended != row.ends {
			t.Errorf("%+v: the request is %v, and the session has ended: %v", row, got.class, ended)
		}
	}
}

// The session of an hour ago is refused as the row says, and a new one is accepted.
func TestLogin_repeatsOnlyWhatItsCredentialsSpoiled(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		refusals int64 // of the old cookie
		renews   bool  // a refusal sets a new cookie
		age      time.Duration
		class    orders.Class
		status   string
		logins   int64
	}{
		"expired":                 {refusals: 9, age: time.Hour, class: orders.Accepted, status: "200", logins: 1},
		"replaced by a response":  {refusals: 9, renews: true, age: time.Hour, class: orders.Accepted, status: "200"},
		"valid, and refused once": {refusals: 1, age: time.Hour, class: orders.Unknown, status: "401"},
		"new, and always refused": {refusals: 9, age: -time.Hour, class: orders.Rejected, status: "401"},
	} {
		var logins, refusals, taken atomic.Int64
		c, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/login":
				logins.Add(1)
				w.Header().Set("Set-Cookie", "s=new")
			case r.Header.Get("Cookie") == "s=old" && refusals.Add(1) <= row.refusals:
				if row.renews {
					w.Header().Set("Set-Cookie", "s=new")
				}
				w.WriteHeader(http.StatusUnauthorized)
			default:
				taken.Add(1)
			}
		})
		c.session.login.URL = server.URL + "/login"
		old := &credentials{host: "127.0.0.1", at: time.Now().Add(-row.age)}
		old.store([]cookie{{name: "s", value: "old", path: "/"}})
		c.session.valid.Store(old)
		got := send(t, c, server.URL+"/orders", "")
		if got.class != row.class || got.status != row.status || logins.Load() != row.logins || taken.Load() > 1 || (got.class == orders.Accepted && got.renewal <= 0) {
			t.Errorf("%s: %+v after %d logins, with %d orders", name, got, logins.Load(), taken.Load())
		}
	}
}

// Every response replaces the CSRF cookie, which each POST must repeat in a header, decoded.
func TestLogin_followsTheCookieThatIsTheToken(t *testing.T) {
	t.Parallel()
	var issued atomic.Int64
	c, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, r *http.Request) {
		last := issued.Load()
		if r.Method == http.MethodPost && (r.Header.Get("Cookie") != fmt.Sprintf("csrf=token%%3D%d", last) || r.Header.Get("X-Csrf") != fmt.Sprint("token=", last)) {
			t.Errorf("%s has %v after token %d", r.URL, r.Header, last)
		}
		w.Header().Set("Set-Cookie", fmt.Sprintf("csrf=token%%3D%d; Path=/elsewhere; Secure", issued.Add(1)))
	})
	c.session.login = profile.Login{URL: server.URL + "/login", Token: "cookie:csrf", Headers: map[string]string{"X-Csrf": "{{token}}"}}
	for range 2 {
		send(t, c, server.URL, "", broker.Header{Key: "X-Csrf", Value: profile.TokenMark})
	}
	if text := c.secrets.Redact("token=1 token%3D4"); issued.Load() != 4 || strings.Contains(text, "token") {
		t.Errorf("%d requests, want 4; masked: %s", issued.Load(), text)
	}
}

func TestCredentials_store(t *testing.T) {
	t.Parallel()
	const past = "; Expires=Thu, 01 Jan 1970 00:00:01 GMT"
	for line, want := range map[string]string{
		"a=3": "a=3; b=2", "c=3": "a=1; b=2; c=3", "a=": "b=2", "a=3; Max-Age=0": "b=2", "a=deleted" + past: "b=2",
		"a=3; Max-Age=9" + past: "a=3; b=2", "c=" + strings.Repeat("x", 20): "a=1; b=2",
		`a={"b":"\054"}`: `a={"b":"\054"}; b=2`, "a = 3,4 5 ; Secure": "a=3,4 5; b=2", `a=""`: "b=2", "a": "a=1; b=2", "=3": "a=1; b=2",
		"a=; Max-Age=0; Path=/old": "a=1; b=2", "a=3; Path=/new": "a=1; b=2; a=3", "a=3; Path=relative": "a=3; b=2",
	} {
		c := &credentials{maxBytes: 20}
		c.store(cookiesOf(http.Header{"Set-Cookie": {"a=1", "b=2"}}, &url.URL{Path: "/login"}))
		c.store(cookiesOf(http.Header{"Set-Cookie": {line}}, &url.URL{Path: "/orders"}))
		if c.current.cookies != want {
			t.Errorf("after %q: %q, want %q", line, c.current.cookies, want)
		}
	}
}

func TestCookies_forPath(t *testing.T) {
	t.Parallel()
	set := cookiesOf(http.Header{"Set-Cookie": {"s=root; Path=/", "s=auth", "gateway=1; Path=/g"}}, &url.URL{Path: "/auth/login"})
	for path, want := range map[string]string{
		"": "gateway=1; s=root", "/authors": "gateway=1; s=root", "/auth": "s=auth; gateway=1; s=root", "/auth/me": "s=auth; gateway=1; s=root",
	} {
		if got := cookies(nil).with(set).forPath(path).header(); got != want {
			t.Errorf("%q gets %q, want %q", path, got, want)
		}
	}
}

func FuzzParseCookie(f *testing.F) {
	f.Add(`a="b\054"; Path=/c; Max-Age=0`, "/d/e")
	f.Fuzz(func(t *testing.T, line, path string) {
		c, ok := parseCookie(line, path, time.Time{})
		if ok && (c.name == "" || c.path == "" || !strings.Contains(line, c.value) || strings.Contains(c.name+c.value, ";")) {
			t.Errorf("%+v", c)
		}
	})
}

func TestLogin_fetchesAClearedTokenAgain(t *testing.T) {
	t.Parallel()
	var issued atomic.Int64
	c, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet:
			w.Header().Set("Set-Cookie", fmt.Sprint("csrf=token-", issued.Add(1)))
		case r.Header.Get("X-Csrf") != fmt.Sprint("token-", issued.Load()):
			w.WriteHeader(http.StatusForbidden)
		case r.URL.Path == "/login":
			w.Header()["Set-Cookie"] = []string{"s=1", "csrf=; Max-Age=0"}
		}
	})
	c.session.login = profile.Login{URL: server.URL + "/login", Token: "cookie:csrf", Headers: map[string]string{"X-Csrf": "{{token}}"}}
	got := send(t, c, server.URL+"/orders", "", broker.Header{Key: "X-Csrf", Value: profile.TokenMark})
	if got.class != orders.Accepted || issued.Load() != 2 {
		t.Errorf("%+v after %d tokens", got, issued.Load())
	}
}

func TestProbe_saysWhatIsWrong(t *testing.T) {
	t.Parallel()
	_, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/denied" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	for want, request := range map[string]profile.Request{
		"the login failed: status 401":  {Login: profile.Login{URL: server.URL + "/denied"}},
		"has no cookie":                 {Login: profile.Login{URL: server.URL}},
		"has no token at body:/a":       {Login: profile.Login{URL: server.URL, Token: "body:/a"}},
		"a GET of its URL has no token": {Login: profile.Login{URL: server.URL, Token: "cookie:a", Headers: map[string]string{"A": "{{token}}"}}},
		"has no key at body:/id":        {Key: "body:/id"},
	} {
		request.Timeout = time.Minute
		tracker := New(Config{Profile: &profile.Profile{Request: request}, Login: request.Login, Redact: func(s string) string { return s }})
		if err := tracker.Probe(t.Context(), emptyRequests{url: server.URL}); !errors.Is(err, ErrRejected) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		tracker.Close()
	}
}

func TestClient_listedStatusesAndKey(t *testing.T) {
	t.Parallel()
	c, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/orders/42/?new=1")
		w.WriteHeader(map[string]int{"/form": http.StatusFound, "/stock": http.StatusConflict}[r.URL.Path])
	})
	c.profile.Success, c.profile.Refusal, c.profile.Key, c.keyAt.Header = []int{302}, []int{409}, "header:location", "location"
	if form, stock := send(t, c, server.URL+"/form", ""), send(t, c, server.URL+"/stock", ""); form.class != orders.Accepted || form.key != "42" || stock.class != orders.Refused {
		t.Errorf("%+v and %+v", form, stock)
	}
}
