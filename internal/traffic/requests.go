package traffic

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/textproto"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/loadgen"
	"spillway/loadgen/publish"
)

// modeRequest is result.Publish.Mode if the user's service publishes.
const modeRequest = "request"

// Requests sends the load of a profile with a request.
type Requests interface {
	// Port is the value of {{port}}.
	Port() string
	// Sink returns the sink for messages that RequestTemplates describes.
	Sink(messages publish.Messages, observer event.LoadObserver) loadgen.Sink
}

// RequestTemplates returns the source of a profile's requests. It renders each as a message whose routing key
// is the URL. Of c it needs the profile, the run, the files and the clock.
func RequestTemplates(c Config, port string) (publish.Messages, error) {
	c.Plan = &topology.Plan{}
	factory, err := (&Load{cfg: c}).newFactory()
	if err != nil {
		return nil, err
	}
	var unset []error
	t, problems := c.Files.requestTemplates(c.Profile, port, lookUp(&unset))
	t.Factory = factory
	return &t, errors.Join(slices.AppendSeq(unset, maps.Values(problems))...)
}

// lookUp returns a function that returns the value of a variable, or adds an error.
func lookUp(problems *[]error) func(name string) string {
	return func(name string) string {
		value, set := os.LookupEnv(name)
		if !set || strings.Contains(value, "{{") || strings.ContainsAny(value, "\r\n") {
			*problems = append(*problems, fmt.Errorf("{{env}}: $%s is not set, or contains a line break or {{", name))
			return ""
		}
		return value
	}
}

// noEnv stands in for the environment where a message is not sent, so that no error quotes a secret.
func noEnv(string) string { return "" }

// fillRun fills in the placeholders that are the same for the whole run. env returns the value of a variable.
func fillRun(text, port string, env func(name string) string) string {
	return fillEnv(profile.PortPlaceholder.ReplaceAllLiteralString(text, port), env)
}

func fillEnv(text string, env func(name string) string) string {
	return profile.EnvPlaceholder.ReplaceAllStringFunc(text, func(found string) string {
		return env(profile.EnvPlaceholder.FindStringSubmatch(found)[1])
	})
}

// Login returns a profile's login with its placeholders filled in, and with a Content-Type.
func Login(p *profile.Profile, port string) (profile.Login, error) {
	var unset []error
	from := &p.Request.Login
	env := lookUp(&unset)
	l := profile.Login{URL: fillRun(from.URL, port, env), Token: from.Token, Headers: map[string]string{"Content-Type": "application/x-www-form-urlencoded"}}
	escape := url.QueryEscape
	if body := strings.TrimSpace(from.Body); strings.HasPrefix(body, "{") && !strings.HasPrefix(body, "{{") {
		l.Headers["Content-Type"] = "application/json"
		escape = func(value string) string {
			quoted, _ := json.Marshal(value) // every string has a JSON form
			return string(quoted[1 : len(quoted)-1])
		}
	}
	l.Body = fillRun(from.Body, port, func(name string) string { return escape(env(name)) })
	for name, text := range from.Headers {
		l.Headers[textproto.CanonicalMIMEHeaderKey(name)] = fillRun(text, port, env)
	}
	return l, errors.Join(unset...)
}

// requestTemplates is templates for a request. env returns the value of a variable.
func (fs Files) requestTemplates(p *profile.Profile, port string, env func(name string) string) (publish.Templates, map[string]error) {
	fill := func(text string) string { return fillRun(text, port, env) }
	r := &p.Request
	as := *p
	as.Message = profile.Message{Body: r.Body, RoutingKey: fill(r.URL), Headers: map[string]string{}, Properties: map[string]string{}}
	if strings.EqualFold(filepath.Ext(r.Body), ".json") {
		as.Message.Properties["content_type"] = "application/json"
	}
	for name, text := range r.Headers {
		if strings.EqualFold(name, "Content-Type") {
			as.Message.Properties["content_type"] = fill(text)
		} else {
			as.Message.Headers[name] = fill(profile.TokenPlaceholder.ReplaceAllLiteralString(text, profile.TokenMark))
		}
	}
	t, found := fs.messageTemplates(&as, env)
	problems := map[string]error{}
	for key, err := range found {
		problems[requestKeys.Replace(key)] = errors.New(requestKeys.Replace(err.Error()))
	}
	if len(problems) == 0 && r.Key == "" && !namesRequest(&t) {
		problems["request.url"] = errors.New("no part of the request has {{id}}, {{uuid}} or {{seq}}, so the run could not find its order and its event; put {{id}} into a field that the service stores, or set request.key")
	}
	return t, problems
}

var requestKeys = strings.NewReplacer("message.properties.content_type", "request.headers.Content-Type", "message.routing_key", "request.url", "message.", "request.")

// namesRequest reports whether two requests differ by their identity alone.
func namesRequest(t *publish.Templates) bool {
	one := testMessage()
	other := testMessage()
	other.ID = envelope.Identity{Seq: 2}.MessageID(other.Due)
	other.Seq = 2
	other.Order = 2
	return render(t, one) != render(t, other)
}

func (ld *Load) requestSink() (map[int]loadgen.Sink, error) {
	messages, err := RequestTemplates(ld.cfg, ld.cfg.Requests.Port())
	if err != nil {
		return nil, err
	}
	ld.messages = messages
	ld.published.Mode = modeRequest
	return map[int]loadgen.Sink{0: ld.cfg.Requests.Sink(messages, ld.observer)}, nil
}
