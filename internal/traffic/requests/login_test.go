package requests

import (
	"errors"
	"fmt"
	"net/http"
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

func TestProbe_saysWhatIsWrong(t *testing.T) {
	t.Parallel()
	_, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/denied" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	for want, request := range map[string]profile.Request{
		"the login failed: status 401": {Login: profile.Login{URL: server.URL + "/denied"}},
		"has no cookie":                {Login: profile.Login{URL: server.URL}},
		"has no token at body:/a":      {Login: profile.Login{URL: server.URL, Token: "body:/a"}},
		"has no key at body:/id":       {Key: "body:/id"},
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
