package profile

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Request is the HTTP request that a run sends to the user's producer, instead of publishing a message.
type Request struct {
	URL     string            `yaml:"url"` // a template; "" if the load is messages
	Method  string            `yaml:"method"`
	Headers map[string]string `yaml:"headers"` // templates
	Body    string            `yaml:"body"`    // a file with the template of the body; "" for none
	Timeout time.Duration     `yaml:"timeout"`

	Success    []int  `yaml:"success"` // statuses besides 2xx
	Refusal    []int  `yaml:"refusal"`
	Key        string `yaml:"key"`        // where the response has the key of the order; "" for nowhere
	Idempotent bool   `yaml:"idempotent"` // a repeated request must not make a second order
	Login      Login  `yaml:"login"`
}

// Login is the request that precedes the load, and whose cookies and token the load uses.
type Login struct {
	URL     string            `yaml:"url"` // "" for no login
	Headers map[string]string `yaml:"headers"`
	Body    string            `yaml:"body"`
	Token   string            `yaml:"token"` // where the response has it; "" for nowhere
}

// TokenCookie returns the name of the cookie that is the token, or "".
func (l *Login) TokenCookie() string {
	if name, isCookie := strings.CutPrefix(l.Token, "cookie:"); isCookie {
		return name
	}
	return ""
}

// NeedsToken reports whether the login itself must send the token, as CSRF protection demands.
func (l *Login) NeedsToken() bool { return hasToken(l.Headers) }

func hasToken(headers map[string]string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(headers)), TokenPlaceholder.MatchString)
}

// SendsRequests reports whether the load is HTTP requests, whose events the service publishes.
func (p *Profile) SendsRequests() bool { return p.Request.URL != "" }

// EndsAtQueue reports whether a run follows a request only until its event is in the queue.
func (p *Profile) EndsAtQueue() bool { return p.SendsRequests() && !p.Service.Done.Configured() }

// MaxRequests is the number of requests in a run, each of which takes about 250 bytes until the audit.
const MaxRequests = 10_000_000

// Values of faults[].process, besides the names in service.also.
const (
	ProcessMain = "main" // service.command
	ProcessAll  = "all"
)

// TokenMark stands for {{token}} in a rendered request, until the client knows the token.
const TokenMark = "\x00token\x00"

// The placeholders of a request that are the same for the whole run.
var (
	PortPlaceholder  = regexp.MustCompile(`\{\{\s*port\s*\}\}`)
	TokenPlaceholder = regexp.MustCompile(`\{\{\s*token\s*\}\}`)
	EnvPlaceholder   = regexp.MustCompile(`\{\{\s*env\s+"([^"]*)"\s*\}\}`)
)
