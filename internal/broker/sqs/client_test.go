package sqs_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/sqs"
)

// service is a fake server that gives one response to every request, for any host, and records the
// requests.
type service struct {
	status int
	header http.Header
	body   string

	mu      sync.Mutex // guards the fields below
	dialled []string
	asked   []*http.Request
}

// open returns a broker whose connections all go to the fake.
func (s *service) open(t *testing.T, uri string) *sqs.Broker {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.asked = append(s.asked, r)
		for key, values := range s.header {
			w.Header()[key] = values
		}
		w.Header().Set("Content-Type", "application/x-amz-json-1.0")
		w.WriteHeader(s.status)
		_, _ = w.Write([]byte(s.body))
	}))
	t.Cleanup(server.Close)
	b, err := sqs.Open(sqs.Config{URIs: []string{uri}, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		s.mu.Lock()
		s.dialled = append(s.dialled, address)
		s.mu.Unlock()
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}}, sqs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

func TestClient_ignoresEnvironment(t *testing.T) {
	t.Setenv("HTTP_PROXY", "http://proxy.test:1")
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL": "http://elsewhere.test", "AWS_ENDPOINT_URL_SQS": "http://elsewhere.test",
		"AWS_ACCESS_KEY_ID": "FOREIGN", "AWS_SECRET_ACCESS_KEY": "foreign", "AWS_REGION": "elsewhere-1", "AWS_PROFILE": "foreign",
	} {
		t.Setenv(name, value)
	}
	for uri, want := range map[string]string{
		"sqs+http://queues.test":                             "",
		"sqs+http://KEY:secret@queues.test?region=north-1":   "Credential=KEY/DAY/north-1/sqs/aws4_request",
		"sqs+http://KEY:secret@sqs.south-1.queues.test:8080": "Credential=KEY/DAY/south-1/sqs/aws4_request",
	} {
		s := &service{status: http.StatusOK, body: "{}"}
		if _, _, err := s.open(t, uri).ServerInfo(t.Context()); err != nil {
			t.Errorf("%s: %v", uri, err)
			continue
		}
		host := strings.TrimPrefix(s.dialled[0], "sqs.south-1.")
		if len(s.dialled) != 1 || (host != "queues.test:80" && host != "queues.test:8080") {
			t.Errorf("%s: dialled were %v", uri, s.dialled)
		}
		words := strings.Fields(strings.ReplaceAll(s.asked[0].Header.Get("Authorization"), ",", " "))
		signed := slices.IndexFunc(words, func(word string) bool {
			parts := strings.Split(word, "/")
			if len(parts) == 5 {
				parts[1] = "DAY"
			}
			return strings.Join(parts, "/") == want
		})
		if (want == "" && len(words) > 0) || (want != "" && signed < 0) {
			t.Errorf("%s: signed as %q, want %q", uri, words, want)
		}
	}
}

func TestProductOf(t *testing.T) {
	t.Parallel()
	for server, want := range map[string]string{
		"": sqs.OtherEmulator, "Werkzeug/3.1.3 Python/3.11.2": sqs.OtherEmulator, "amazon.com": sqs.OtherEmulator, // the last two are moto's
		"ElasticMQ/spillway": sqs.ElasticMQ, "pekko-http/1.3.0": sqs.ElasticMQ,
	} {
		s := &service{status: http.StatusOK, header: http.Header{"Server": {server}}, body: "{}"}
		b := s.open(t, "sqs+http://queues.test")
		product, _, err := b.ServerInfo(t.Context())
		if err != nil || product != want || b.Emulates(product) != sqs.Product {
			t.Errorf("%q is %q in place of %q, %v; want %q", server, product, b.Emulates(product), err, want)
		}
	}
	for host, amazon := range map[string]bool{"sqs.eu-west-1.amazonaws.com": true, "SQS.us-east-1.api.aws.": true, "amazonaws.com.test": false} {
		if got := sqs.ProductOf(host, ""); (got == sqs.Product) != amazon {
			t.Errorf("%s is %q", host, got)
		}
	}
}

func TestClient_doesNotFollowRedirects(t *testing.T) {
	t.Parallel()
	s := &service{status: http.StatusTemporaryRedirect, header: http.Header{"Location": {"http://elsewhere.test/"}}}
	_, _, err := s.open(t, "sqs+http://queues.test").ServerInfo(t.Context())
	if err == nil || strings.Contains(err.Error(), "elsewhere") || !slices.Equal(s.dialled, []string{"queues.test:80"}) {
		t.Errorf("%v, and dialled were %v", err, s.dialled)
	}
}

func TestClient_errorsIncludeRemedy(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		status int
		code   string
		want   error
		says   string
	}{
		"an unknown key":       {http.StatusForbidden, "InvalidClientTokenId", broker.ErrLoginRefused, "check key id, secret and region"},
		"a wrong secret":       {http.StatusForbidden, "SignatureDoesNotMatch", broker.ErrLoginRefused, "check key id, secret and region"},
		"an expired token":     {http.StatusBadRequest, "ExpiredToken", broker.ErrLoginRefused, "write new credentials"},
		"a right that is away": {http.StatusForbidden, "AccessDeniedException", broker.ErrPermissionDenied, "not for you"},
	} {
		s := &service{status: row.status, body: `{"__type":"com.amazon.coral.service#` + row.code + `","message":"not for you"}`}
		_, _, err := s.open(t, "sqs+http://KEY:hush@queues.test").ServerInfo(t.Context())
		if !errors.Is(err, row.want) || !strings.Contains(err.Error(), row.says) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v, want %v that says %q", name, err, row.want, row.says)
		}
		if len(s.asked) != 1 {
			t.Errorf("%s: asked %d times", name, len(s.asked))
		}
	}
}

func TestClient_retriesTransientErrors(t *testing.T) {
	t.Parallel()
	for code, row := range map[string]struct {
		status    int
		throttled bool
		says      string
	}{
		"RequestThrottled":   {http.StatusForbidden, true, "throttles requests: RequestThrottled: later"},
		"KmsThrottled":       {http.StatusBadRequest, true, "throttles requests: KmsThrottled: later"},
		"ServiceUnavailable": {http.StatusServiceUnavailable, false, "server error: ServiceUnavailable: later"},
	} {
		s := &service{status: row.status, body: `{"__type":"com.amazonaws.sqs#` + code + `","message":"later"}`}
		b := s.open(t, "sqs+http://KEY:hush@queues.test")
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // it ends the retries, and must not hide their reason
		_, _, err := b.ServerInfo(ctx)
		cancel()
		if err == nil || errors.Is(err, broker.ErrLoginRefused) || !strings.Contains(err.Error(), row.says) {
			t.Errorf("%s: %v, want %q", code, err, row.says)
		}
		if got := b.Retries(); len(got) != 1 || got[0].Cause != code+": later" || got[0].Throttled != row.throttled || got[0].Count == 0 {
			t.Errorf("%s: retries %+v", code, got)
		}
	}
}
