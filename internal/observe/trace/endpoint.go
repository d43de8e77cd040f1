package trace

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"spillway/internal/sys/address"
)

// Endpoint is the address of an OTLP receiver. The zero value means none.
type Endpoint struct {
	url     string      // contains no secrets
	headers http.Header // may contain secrets
}

// String returns the address, which holds no secret.
func (e Endpoint) String() string { return e.url }

// headerVariables are defined by OpenTelemetry's OTLP exporter configuration. The first that is set
// is used.
var headerVariables = []string{"OTEL_EXPORTER_OTLP_TRACES_HEADERS", "OTEL_EXPORTER_OTLP_HEADERS"}

// tracesPath is appended to the base address (OTLP 1.0, OTLP/HTTP request).
const tracesPath = "/v1/traces"

// These errors never quote the input, which may contain a secret.
var (
	errAddress     = errors.New("invalid address; want a URL such as http://127.0.0.1:4318")
	errScheme      = errors.New("the address must begin with http:// or https://")
	errHost        = errors.New("the address has no host; want a URL such as http://127.0.0.1:4318")
	errPort        = errors.New("the port must be a number from 1 to 65535; OTLP/HTTP receivers usually listen on 4318")
	errCredentials = errors.New("the address must not contain a user, a password or a query, because other users can read it; " +
		"pass secrets as headers in $OTEL_EXPORTER_OTLP_HEADERS, such as authorization=Bearer%20TOKEN")
	errHeaders = errors.New("want key=value, with spaces and commas percent-encoded, such as authorization=Bearer%20TOKEN")
)

// ParseEndpoint parses an address, and reads its headers from the environment.
func ParseEndpoint(text string, getenv func(string) string) (Endpoint, error) {
	u, err := parse(text)
	if err != nil {
		return Endpoint{}, err
	}
	if !strings.HasSuffix(u.Path, tracesPath) {
		u = u.JoinPath(tracesPath)
	}
	e := Endpoint{url: u.String(), headers: http.Header{}}
	for _, name := range headerVariables {
		if text := getenv(name); text != "" {
			if err := e.readHeaders(text); err != nil {
				return Endpoint{}, fmt.Errorf("$%s: %w", name, err)
			}
			break
		}
	}
	return e, nil
}

func parse(text string) (*url.URL, error) {
	if address.NeedsEscaping(text) || strings.ContainsAny(text, "@?#") {
		return nil, errCredentials
	}
	scheme, _, _ := strings.Cut(text, "://")
	u, err := url.Parse(text)
	switch {
	case !strings.EqualFold(scheme, "http") && !strings.EqualFold(scheme, "https"):
		return nil, errScheme
	case err != nil:
		return nil, errAddress
	case u.Hostname() == "":
		return nil, errHost
	}
	if port := u.Port(); port != "" || strings.HasSuffix(u.Host, ":") {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return nil, errPort
		}
	}
	return u, nil
}

// readHeaders parses a list of headers. An error gives the position of the invalid header, but not
// its content.
func (e *Endpoint) readHeaders(list string) error {
	for i, text := range strings.Split(list, ",") {
		if strings.TrimSpace(text) == "" {
			continue
		}
		name, value, _ := strings.Cut(text, "=")
		name = strings.TrimSpace(name)
		value, err := url.PathUnescape(strings.TrimSpace(value))
		isValidValue := err == nil && value != "" && !strings.ContainsFunc(value, isControl)
		if !isToken(name) || !isValidValue {
			return fmt.Errorf("header %d: %w", i+1, errHeaders)
		}
		e.headers.Set(name, value)
	}
	return nil
}

// isToken reports whether name is a valid header name (RFC 9110, section 5.6.2).
func isToken(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r)
	})
}

func isControl(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f }
