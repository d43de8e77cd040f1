package traffic

import (
	"errors"
	"fmt"
	"maps"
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
	t, problems := c.Files.requestTemplates(c.Profile, port, func(name string) string {
		value, set := os.LookupEnv(name)
		if !set || strings.Contains(value, "{{") || strings.ContainsAny(value, "\r\n") {
			unset = append(unset, fmt.Errorf("request: $%s is not set, or contains a line break or {{", name))
			return ""
		}
		return value
	})
	t.Factory = factory
	return &t, errors.Join(slices.AppendSeq(unset, maps.Values(problems))...)
}

// requestTemplates is templates for a request. env returns the value of a variable.
func (fs Files) requestTemplates(p *profile.Profile, port string, env func(name string) string) (publish.Templates, map[string]error) {
	fill := func(text string) string {
		return profile.EnvPlaceholder.ReplaceAllStringFunc(profile.PortPlaceholder.ReplaceAllLiteralString(text, port), func(found string) string {
			return env(profile.EnvPlaceholder.FindStringSubmatch(found)[1])
		})
	}
	r, as := &p.Request, *p
	as.Message = profile.Message{Body: r.Body, RoutingKey: fill(r.URL), Headers: map[string]string{}, Properties: map[string]string{}}
	if strings.EqualFold(filepath.Ext(r.Body), ".json") {
		as.Message.Properties["content_type"] = "application/json"
	}
	for name, text := range r.Headers {
		if strings.EqualFold(name, "Content-Type") {
			as.Message.Properties["content_type"] = fill(text)
		} else {
			as.Message.Headers[name] = fill(text)
		}
	}
	t, found := fs.messageTemplates(&as)
	problems := map[string]error{}
	for key, err := range found {
		problems[requestKeys.Replace(key)] = errors.New(requestKeys.Replace(err.Error()))
	}
	if len(problems) == 0 && !namesRequest(&t) {
		problems["request.url"] = errors.New("no part of the request has {{id}}, {{uuid}} or {{seq}}, so the run could not find its order and its event; put {{id}} into a field that the service stores")
	}
	return t, problems
}

var requestKeys = strings.NewReplacer("message.properties.content_type", "request.headers.Content-Type", "message.routing_key", "request.url", "message.", "request.")

// namesRequest reports whether two requests differ by their identity alone.
func namesRequest(t *publish.Templates) bool {
	one, other := testMessage(), testMessage()
	other.ID, other.Seq, other.Order = envelope.Identity{Seq: 2}.MessageID(other.Due), 2, 2
	return render(t, one) != render(t, other)
}

func (ld *Load) requestSink() (map[int]loadgen.Sink, error) {
	messages, err := RequestTemplates(ld.cfg, ld.cfg.Requests.Port())
	if err != nil {
		return nil, err
	}
	ld.messages, ld.published.Mode = messages, modeRequest
	return map[int]loadgen.Sink{0: ld.cfg.Requests.Sink(messages, ld.observer)}, nil
}
