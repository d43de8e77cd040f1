package effect_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"

	"spillway/internal/testutil/porttest"
	"spillway/workers/effect"
)

func TestTheStatusOfAnAnswerIsItsVerdict(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		status, _ := strconv.Atoi(q.URL.Path[1:])
		w.Header().Set("Location", "/200") // where a redirect must not lead
		w.WriteHeader(status)
	}))
	defer server.Close()
	for status, want := range map[int]effect.Outcome{
		200: effect.Done, 202: effect.Done, 204: effect.Done, 302: effect.Permanent, 400: effect.Permanent, 404: effect.Permanent,
		408: effect.Transient, 425: effect.Transient, 429: effect.Transient, 500: effect.Transient, 503: effect.Transient,
	} {
		h := effect.NewHTTP(server.URL+"/"+strconv.Itoa(status), true)
		if got := h.Do(t.Context(), delivery); got.Outcome != want || (got.Err == nil) != (want == effect.Done) {
			t.Errorf("%d is %+v, want verdict %d", status, got, want)
		}
		h.Close()
	}
}

func TestAConflictIsARefusalOnlyWhereNoEarlierCallCanBeMeant(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusConflict) }))
	defer server.Close()
	refusing := effect.NewHTTP(server.URL, true)
	refusing.RefusedByConflict()
	for name, row := range map[string]struct {
		calls *effect.HTTP
		want  effect.Outcome
	}{
		"with a key":                         {effect.NewHTTP(server.URL, true), effect.Transient},
		"without one":                        {effect.NewHTTP(server.URL, false), effect.Refused},
		"with a key, of one that refuses so": {refusing, effect.Refused},
	} {
		if got := row.calls.Do(t.Context(), delivery); got.Outcome != row.want || got.Err == nil {
			t.Errorf("%s: %+v, want verdict %d", name, got, row.want)
		}
		row.calls.Close()
	}
}

func TestACallCarriesItsTraceWhereThereIsOne(t *testing.T) {
	t.Parallel()
	seen := make(chan []string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { seen <- q.Header.Values("traceparent") }))
	defer server.Close()
	const parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	for name, row := range map[string]struct {
		traced bool
		parent string
		want   []string
	}{
		"traced":                     {true, parent, []string{parent}},
		"not traced":                 {false, parent, nil},
		"a message without a parent": {true, "", nil},
	} {
		h := effect.NewHTTP(server.URL, true)
		if row.traced {
			h.Trace()
		}
		h.Do(t.Context(), effect.Call{MessageID: "m-1", Body: delivery.Body, TraceParent: row.parent})
		h.Close()
		if got := <-seen; !slices.Equal(got, row.want) {
			t.Errorf("%s: the service saw %q, want %q", name, got, row.want)
		}
	}
}

func TestACallCarriesTheBodyAndItsKey(t *testing.T) {
	t.Parallel()
	type seen struct{ key, body string }
	calls := make(chan seen, 2)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		calls <- seen{q.Header.Get(effect.KeyHeader), string(body)}
	}))
	defer server.Close()
	for keyed, key := range map[bool]string{true: `"m-1"`, false: ""} {
		h := effect.NewHTTP(server.URL, keyed)
		h.Do(t.Context(), delivery)
		h.Close()
		if got := <-calls; got != (seen{key, string(delivery.Body)}) {
			t.Errorf("keyed %v: the service saw %+v", keyed, got)
		}
	}
}

func TestBareKey(t *testing.T) {
	t.Parallel()
	keys := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { keys <- q.Header.Get(effect.KeyHeader) }))
	defer server.Close()
	h := effect.NewHTTP(server.URL, true)
	defer h.Close()
	h.BareKey()
	h.Do(t.Context(), delivery)
	if got := <-keys; got != "m-1" {
		t.Errorf("key = %s, want m-1", got)
	}
}

func TestAServiceThatIsAwayIsTransient(t *testing.T) {
	t.Parallel()
	h := effect.NewHTTP("http://"+porttest.Closed(t), true)
	defer h.Close()
	if got := h.Do(t.Context(), delivery); got.Outcome != effect.Transient || got.Err == nil {
		t.Errorf("got %+v", got)
	}
}
