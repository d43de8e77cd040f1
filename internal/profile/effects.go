package profile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"spillway/internal/envelope"
)

// The sources that count the effects of a user's service outside PostgreSQL.
const (
	SourceEvent   = "event"
	SourceCommand = "command"
	SourceHTTP    = "http"
	SourceMail    = "mail"
)

// Sources lists the sources in the order in which they are reported.
var Sources = []string{SourceEvent, SourceCommand, SourceHTTP, SourceMail}

// PerMessage is the number of effects that each handled message has, by source; 0 if it is unknown.
type PerMessage struct {
	Event   int `yaml:"event"`
	Command int `yaml:"command"`
	HTTP    int `yaml:"http"`
	Mail    int `yaml:"mail"`
}

// MaxPerMessage is the highest number in PerMessage.
const MaxPerMessage = 256

// Of returns the number for a source.
func (n PerMessage) Of(source string) int {
	return map[string]int{SourceEvent: n.Event, SourceCommand: n.Command, SourceHTTP: n.HTTP, SourceMail: n.Mail}[source]
}

// Dependency configures the stand-in for an HTTP API, which {{dependency}} turns on.
type Dependency struct {
	Response string            `yaml:"response"` // file with the body of every response; "" for {}
	Headers  map[string]string `yaml:"headers"`  // of every response
	Key      string            `yaml:"key"`      // location of a request's idempotency key

	Time  time.Duration `yaml:"time"`  // processing time of a call
	Busy  float64       `yaml:"busy"`  // fraction of calls that get 429 and have no effect
	Down  float64       `yaml:"down"`  // fraction of calls that get 503 and have no effect
	Slots int           `yaml:"slots"` // calls that are processed at once; 0 is no limit
}

// Refused returns the fraction of calls that fail without a fault.
func (d *Dependency) Refused() float64 { return d.Busy + d.Down }

// KeyPlace parses Key, which is the name of a header unless it has a colon.
func (d *Dependency) KeyPlace() (envelope.IDPlace, error) {
	if strings.Contains(d.Key, ":") {
		return envelope.ParseIDPlace(d.Key)
	}
	return envelope.ParseIDPlace("header:" + d.Key)
}

// Has reports whether a run counts effects in a source. Events without service.done.sql are no such source,
// since they tell which messages were handled.
func (s *UserService) Has(source string) bool {
	switch source {
	case SourceEvent:
		return s.Done.Event.Exchange != "" && s.Done.SQL != ""
	case SourceCommand:
		return len(s.Done.Command) > 0
	case SourceHTTP:
		return s.Uses("dependency")
	default:
		return s.Uses("smtp_")
	}
}

// HasSources reports whether a run counts effects in any of Sources.
func (s *UserService) HasSources() bool { return slices.ContainsFunc(Sources, s.Has) }

// MayIgnore reports whether nothing says that the service must leave a trace of every valid message.
func (s *UserService) MayIgnore() bool { return s.Unchecked() && s.Done.PerMessage == PerMessage{} }

// LogPlaceholder stands for the service's logs in service.done.command.
var LogPlaceholder = regexp.MustCompile(`\{\{\s*log\s*\}\}`)

// needsSource says what turns on each source.
var needsSource = map[string]string{
	SourceEvent: "service.done.event and service.done.sql", SourceCommand: "service.done.command",
	SourceHTTP: "{{dependency}} in service.env or service.files", SourceMail: "{{smtp_port}} in service.env or service.files",
}

// checkSources checks the keys of the sources.
func checkSources(v *validator) {
	s := &v.Service
	for i, argument := range s.Done.Command {
		switch path := fmt.Sprintf("service.done.command.%d", i); {
		case sensitivePlaceholder.MatchString(argument):
			v.report(path, "must not contain this placeholder, because other users can read process arguments; the command has the variables of service.env")
		case v.ServiceAlreadyRunning() && LogPlaceholder.MatchString(argument):
			v.report(path, "{{log}} needs a service that the run starts; give the path of its log instead")
		}
	}
	for _, source := range Sources {
		if s.Done.PerMessage.Of(source) > 0 && !s.Has(source) {
			v.report("service.done.per_message."+source, "needs %s", needsSource[source])
		}
	}
}

// checkDependency checks the keys of the stand-in for an HTTP API, and the faults that need it.
func checkDependency(v *validator) {
	s := &v.Service
	d := &v.Service.Dependency
	if _, err := d.KeyPlace(); err != nil {
		v.report("service.dependency.key", "want the name of a header, or body:/path/to/field")
	}
	v.checkShareSum("service.dependency", d.Refused())
	if d.Slots > 0 && d.Time == 0 {
		v.report("service.dependency.slots", "has no effect with a time of 0; set service.dependency.time")
	}
	if s.Has(SourceHTTP) {
		return
	}

	setsResponse := d.Response != "" || len(d.Headers) > 0
	setsBehaviour := d.Time > 0 || d.Refused() > 0
	if s.Configured() && (setsResponse || setsBehaviour) {
		v.report("service.dependency", "needs %s", needsSource[SourceHTTP])
	}
	for i, f := range v.Faults {
		if f.Kind == FaultDependencyDown || (f.Kind == FaultLostResponse && s.Configured()) { // see checkWithoutService
			v.report(fmt.Sprintf("faults.%d.kind", i), "%s needs %s", f.Kind, needsSource[SourceHTTP])
		}
	}
}
