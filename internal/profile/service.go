package profile

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// UserService is the user's service, which consumes instead of spillway's workers. The zero value
// means that there is none.
type UserService struct {
	Dir        string              `yaml:"dir"`        // working directory, relative to spillway's; "" is that one
	Build      []string            `yaml:"build"`      // program and arguments that build it; may be empty
	Command    []string            `yaml:"command"`    // program and arguments; empty for an already running service
	Also       map[string][]string `yaml:"also"`       // further commands by name; each runs once
	Companions []string            `yaml:"companions"` // names in Also that are servers beside the service
	Count      int                 `yaml:"count"`      // processes
	Env        map[string]string   `yaml:"env"`        // environment variables; the values are templates, see internal/sut/process
	Files      map[string]string   `yaml:"files"`      // configuration files: the file with the template, by the path that the service reads
	Ready      string              `yaml:"ready"`      // readiness check: "consumers", or a URL that must respond with 2xx
	Queue      string              `yaml:"queue"`      // the work queue; required
	Retry      []string            `yaml:"retry"`      // retry queues; if empty, discovered from dead-letter settings
	Parking    string              `yaml:"parking"`    // parking queue; if empty, discovered from dead-letter settings
	Outputs    []string            `yaml:"outputs"`    // topics, streams or SQS queues that hold only its output

	Committed      string        `yaml:"committed"`       // with a request: query for the requests whose order is committed
	Pending        string        `yaml:"pending"`         // with a request: query for those whose event is still in the outbox
	PendingTimeout time.Duration `yaml:"pending_timeout"` // after which such an event counts as lost; 0 for never
	StandardPorts  bool          `yaml:"standard_ports"`  // the servers are also reachable at their standard ports

	Observe string `yaml:"observe"` // how deliveries are seen: "wire" (AMQP proxy), "outside" (queue depths) or "auto"
	Done    Done   `yaml:"done"`

	Dependency Dependency `yaml:"dependency"`
	Writes     Writes     `yaml:"writes"`
	BestEffort []string   `yaml:"best_effort"` // where it publishes events that may be lost

	DiscardsInvalid *bool  `yaml:"discards_invalid"` // it may drop the messages of load.bad; nil: only those that it gives up on purpose
	LateEvents      string `yaml:"late_events"`      // what it must do with an event that a newer one of its order has overtaken

	// Templates has the text of each template of Files, under the same key, once a Check has read
	// them. It is never saved, since a configuration file can hold secrets in any syntax.
	Templates map[string]string `yaml:"-"`
}

// Writes says what the writes of a service mean. Each entry is a table, or a column as table.column.
type Writes struct {
	Effects []string `yaml:"effects"` // business effects
	Ignore  []string `yaml:"ignore"`  // bookkeeping
}

// Configured reports whether any write is listed.
func (w *Writes) Configured() bool {
	isForDrills := func(name string) bool { return !strings.Contains(name, "/") } // a path is only for gates
	return len(w.Effects) > 0 || slices.ContainsFunc(w.Ignore, isForDrills)
}

// ReadsCommits reports whether a run reads the commits of its service, if the server allows it.
func (p *Profile) ReadsCommits() bool { return !p.ServiceAlreadyRunning() && p.Service.UsesDatabase() }

// ComparesWrites reports whether drills compare the writes of the service with those of a reference run.
func (p *Profile) ComparesWrites() bool {
	reliesOnWrites := p.Service.Unchecked() || p.Service.Writes.Configured()
	return p.ReadsCommits() && !p.SendsRequests() && reliesOnWrites
}

// ComparesEffects reports whether drills compare effects outside PostgreSQL with those of a reference run.
func (p *Profile) ComparesEffects() bool { return slices.ContainsFunc(Sources, p.Service.Has) }

// Values of service.late_events.
const (
	LateEventsUnknown = "unknown"
	LateEventsApply   = "apply"
	LateEventsSkip    = "skip"
)

// Values of service.observe.
const (
	ObserveAuto    = "auto"
	ObserveWire    = "wire"
	ObserveOutside = "outside"
)

// Configured reports whether the profile has a user's service.
func (s *UserService) Configured() bool { return s.Queue != "" }

// Unchecked reports whether there is a user's service without service.done, so that only its commits
// and the stand-ins can show its effects.
func (s *UserService) Unchecked() bool { return s.Configured() && !s.Done.Configured() }

// Unchecked is UserService.Unchecked for a run whose load is messages. A request needs no consumer.
func (p *Profile) Unchecked() bool { return p.Service.Unchecked() && !p.SendsRequests() }

// Done specifies how a run finds out which messages the service has handled: by a query, by events,
// by a command, or else from its commits or the stand-ins.
type Done struct {
	SQL      string    `yaml:"sql"`      // query for the id, and optionally the time, of each message handled since $1
	Effects  string    `yaml:"effects"`  // query for each message's id and number of effects; if empty, the rows of SQL are counted
	Key      string    `yaml:"key"`      // template of a business key that the queries return instead of the id, see envelope.Key
	Versions string    `yaml:"versions"` // query for each order's id and its stored version
	Event    DoneEvent `yaml:"event"`

	Command    []string   `yaml:"command"` // program and arguments that print an id or a key for each effect
	PerMessage PerMessage `yaml:"per_message"`
}

// Configured reports whether a query, an event source or a command is set.
func (d *Done) Configured() bool { return d.SQL != "" || d.Event.Exchange != "" || len(d.Command) > 0 }

// CountsEffects reports whether a second effect of a message would show. A query for the handled
// messages alone usually reads a unique key, which hides it.
func (d *Done) CountsEffects() bool { return d.Effects != "" || d.Event.Exchange != "" }

// UsesDatabase reports whether the service is given the run's PostgreSQL.
func (s *UserService) UsesDatabase() bool { return s.Uses("postgres", "jdbc") }

// UsesBrokerLogin reports whether the service is given the login of a broker other than RabbitMQ.
func (s *UserService) UsesBrokerLogin() bool {
	return s.Uses(`broker\b`, "broker_user", "broker_password")
}

// Uses reports whether a variable or a configuration file of the service has a placeholder whose
// name starts with one of the prefixes. A template that has not been read may have any.
func (s *UserService) Uses(prefixes ...string) bool {
	return len(s.Templates) < len(s.Files) || s.KnownToUse(prefixes...)
}

// KnownToUse is like Uses, but a template that has not been read has no placeholder.
func (s *UserService) KnownToUse(prefixes ...string) bool {
	placeholder := regexp.MustCompile(`\{\{[^}"]*\b(` + strings.Join(prefixes, "|") + `)`)
	return slices.ContainsFunc(slices.Collect(maps.Values(s.Texts())), placeholder.MatchString)
}

// Texts returns the texts that may have placeholders, by profile key.
func (s *UserService) Texts() map[string]string {
	texts := map[string]string{}
	for name, text := range s.Env {
		texts["service.env."+name] = text
	}
	for path, text := range s.Templates {
		texts["service.files."+path] = text
	}
	return texts
}

// DoneEvent selects the events that a service publishes for handled messages. An empty Exchange
// means that there are none.
type DoneEvent struct {
	Exchange   string `yaml:"exchange"`
	RoutingKey string `yaml:"routing_key"` // binding key; "#" matches all
	ID         string `yaml:"id"`          // location of the handled message's id
}

// Setup is what the service needs before it starts.
type Setup struct {
	Definitions string   `yaml:"definitions"` // RabbitMQ definitions file; if empty, the service declares its queues
	SQL         []string `yaml:"sql"`         // files and directories, in the order in which they are run
	Command     []string `yaml:"command"`     // a migration tool and its arguments; runs after SQL
	Seed        []string `yaml:"seed"`        // as SQL, but run after Command
}

// Scripts returns the entries of setup.sql and setup.seed, in the order in which they run.
func (s *Setup) Scripts() []string { return slices.Concat(s.SQL, s.Seed) }

// IsConsumerGroup reports whether the consumers are a Kafka consumer group, in which a partition has one consumer.
func (p *Profile) IsConsumerGroup() bool {
	return p.Broker == BrokerKafka && p.Kafka.Group != GroupShare
}

// Processes returns the number of the service's own processes, without its companions.
func (s *UserService) Processes() int {
	n := s.Count
	for name := range s.Also {
		if !slices.Contains(s.Companions, name) {
			n++
		}
	}
	return n
}
