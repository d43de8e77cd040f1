package rabbit

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/sys/address"
)

const (
	defaultManagementTimeout = 15 * time.Second
	// vhostTimeoutFactor lengthens the timeout for creating or deleting a virtual host. The broker itself
	// waits up to 45 s for a new one to run.
	vhostTimeoutFactor = 4
	// maxResponseBytes limits the size of a response. A list of 10,000 queues takes about 20 MB.
	maxResponseBytes = 64 << 20
	// httpIdleTimeout is how long an idle HTTP connection is kept. It is below the 5 s after which
	// RabbitMQ (4.3.6) closes one.
	httpIdleTimeout = 3 * time.Second
)

// ErrManagement is wrapped for malformed responses of the management API, and for error responses
// other than 401, 403 and 404.
var ErrManagement = errors.New("the management API failed")

// ManagementConfig configures a Management client.
type ManagementConfig struct {
	URL      string   // http or https, with or without credentials in it
	Others   []string // URLs of the other nodes, for failover; they use the credentials of URL
	Username string   // overrides the user in the URL unless empty
	Password string
	TLS      TLS           // for https
	Timeout  time.Duration // per request; 0 is 15 s
}

// Management is a client of the management API (RabbitMQ 3.10 to 4.3). It is safe for concurrent use.
type Management struct {
	nodes    []managementNode
	current  atomic.Int64 // index of the node that responded last
	username string
	password string
	client   *http.Client
	timeout  time.Duration
}

// NewManagement validates the configuration. It opens no connection.
func NewManagement(c ManagementConfig) (*Management, error) {
	m := &Management{}
	usesTLS := false
	for i, text := range append([]string{c.URL}, c.Others...) {
		u, err := url.Parse(text)
		if err != nil || !address.IsHTTP(u) || address.NeedsEscaping(text) {
			return nil, fmt.Errorf("management address %d: %w", i+1, ErrBadManagementURL) // not wrapped: the parser's error quotes its input
		}
		if i == 0 {
			m.username = u.User.Username()
			m.password, _ = u.User.Password()
		}
		u.User = nil
		usesTLS = usesTLS || u.Scheme == "https"
		m.nodes = append(m.nodes, managementNode{base: strings.TrimRight(u.String(), "/"), host: u.Hostname()})
	}
	override(&m.username, c.Username)
	override(&m.password, c.Password)
	var tlsConfig *tls.Config
	if usesTLS {
		var err error
		if tlsConfig, err = c.TLS.Load(); err != nil {
			return nil, fmt.Errorf("management address: %w", err)
		}
	}
	m.timeout = cmp.Or(c.Timeout, defaultManagementTimeout)
	m.client = &http.Client{
		Transport: &http.Transport{
			TLSClientConfig:     tlsConfig,
			DialContext:         (&net.Dialer{Timeout: m.timeout}).DialContext,
			MaxIdleConnsPerHost: maxConcurrency,
			IdleConnTimeout:     httpIdleTimeout,
		},
	}
	return m, nil
}

// ErrBadManagementURL is returned for a management address that is not an http or https URL. The
// error does not quote the address, which may contain a password.
var ErrBadManagementURL = errors.New("not an http:// or https:// URL; " + address.Hint)

// managementNode is the management API address of one cluster node.
type managementNode struct {
	base string // URL without credentials or trailing slash
	host string
}

// Hosts returns the host names of the addresses, so that the caller can check that a run is allowed
// to use them.
func (m *Management) Hosts() []string {
	var hosts []string
	for _, n := range m.nodes {
		hosts = append(hosts, n.host)
	}
	return hosts
}

// String returns the address that responded last, without credentials.
func (m *Management) String() string { return m.nodes[m.current.Load()].base }

// Username returns the user that the client logs in as.
func (m *Management) Username() string { return m.username }

// Close releases idle connections.
func (m *Management) Close() { m.client.CloseIdleConnections() }

// apiPath joins escaped segments under /api.
func apiPath(segments ...string) string {
	var b strings.Builder
	b.WriteString("/api")
	for _, s := range segments {
		b.WriteByte('/')
		b.WriteString(url.PathEscape(s))
	}
	return b.String()
}

// do sends a request to the node that responded last, and fails over to the others in order if that
// node is unreachable. body is sent as JSON and the response is decoded into out; either may be
// nil.
func (m *Management) do(ctx context.Context, method, path string, body, out any) error {
	first := m.current.Load()
	var firstErr error
	for i := range int64(len(m.nodes)) {
		index := (first + i) % int64(len(m.nodes))
		err := m.send(ctx, m.nodes[index].base, method, path, body, out)
		if !errors.Is(err, broker.ErrUnreachable) {
			m.current.Store(index)
			return err
		}
		if firstErr == nil {
			firstErr = err
		}
		if ctx.Err() != nil {
			break
		}
	}
	return firstErr
}

func (m *Management) timeoutOf(method, path string) time.Duration {
	if method != http.MethodGet && strings.HasPrefix(path, apiPath("vhosts")) {
		return vhostTimeoutFactor * m.timeout
	}
	return m.timeout
}

func (m *Management) send(ctx context.Context, base, method, path string, body, out any) error {
	timeout := m.timeoutOf(method, path)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no response within %v", timeout))
	defer cancel()
	request, err := m.request(ctx, method, base+path, body)
	if err != nil {
		return err
	}
	response, err := m.client.Do(request)
	if err != nil {
		return fmt.Errorf("%w: management API at %s (%w): enable the rabbitmq_management plugin, or give its address with --management, "+
			"which is often https://HOST on a managed broker",
			broker.ErrUnreachable, base, causeOf(err))
	}
	defer response.Body.Close()
	data, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if err != nil {
		return fmt.Errorf("%w: management API at %s: %w", broker.ErrUnreachable, base, err)
	}
	if response.StatusCode >= 300 {
		return m.statusError(base, method, path, response.StatusCode, data)
	}
	if out == nil || len(data) == 0 {
		return nil
	}
	if err := json.Unmarshal(data, out); err != nil {
		return fmt.Errorf("%w: %s %s: %w", ErrManagement, method, path, err)
	}
	return nil
}

// causeOf strips the request from an HTTP client's error: it would repeat method and address.
func causeOf(err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		return wrapped.Err
	}
	return err
}

func (m *Management) request(ctx context.Context, method, address string, body any) (*http.Request, error) {
	var content io.Reader
	if body != nil {
		encoded, err := json.Marshal(body)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", method, address, err)
		}
		content = bytes.NewReader(encoded)
	}
	request, err := http.NewRequestWithContext(ctx, method, address, content)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, address, err)
	}
	request.SetBasicAuth(m.username, m.password)
	// All requests here are idempotent. A nil Idempotency-Key is not sent, but makes net/http retry
	// any method when a reused connection turns out to be closed.
	request.Header["Idempotency-Key"] = nil
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	return request, nil
}

// statusError maps an error response to a sentinel. RabbitMQ returns 401 both for a wrong password
// and for a user without the required tag, so the error includes the reason from the body.
func (m *Management) statusError(base, method, path string, status int, body []byte) error {
	var reply struct {
		Reason any `json:"reason"`
	}
	_ = json.Unmarshal(body, &reply) // a body in another format has no reason
	if reply.Reason == nil {
		reply.Reason = "no reason given"
	}
	switch status {
	case http.StatusUnauthorized:
		fix := "check the password, and that the user has the management tag"
		if reply.Reason == "Not administrator user" { // the login itself has passed
			fix = "this needs the administrator tag"
		}
		return fmt.Errorf("%w: management API at %s, user %q (%v): %s", broker.ErrLoginRefused, base, m.username, reply.Reason, fix)
	case http.StatusForbidden:
		return fmt.Errorf("%w: %s %s, user %q (%v)", broker.ErrPermissionDenied, method, path, m.username, reply.Reason)
	case http.StatusNotFound:
		return fmt.Errorf("%w: %s %s", admin.ErrNotFound, method, path)
	default:
		return fmt.Errorf("%w: %s %s: status %d: %v", ErrManagement, method, path, status, plainReason(fmt.Sprint(reply.Reason)))
	}
}
