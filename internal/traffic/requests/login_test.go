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
