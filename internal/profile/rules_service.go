package profile

import (
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/envelope"
)

// ReadyConsumers is the value of service.ready that waits for a consumer of the work queue.
const ReadyConsumers = "consumers"

// MessageProperties are the properties that a profile can give to messages.
var MessageProperties = []string{"content_type", "content_encoding", "correlation_id", "reply_to", "type", "app_id"}

// nothingOfAService finds keys and faults that want a service of the user's own, where there is none.
func nothingOfAService(j *ruleContext) {
	if j.hasServiceKeys() {
		j.report("service.queue", "is required for a service of your own: the name of the queue that it consumes")
	}
	for i, f := range j.Faults {
		if strings.HasPrefix(f.Kind, serviceFaults) {
			j.report(fmt.Sprintf("faults.%d.kind", i), "%s breaks a service of your own, but service.queue names none", f.Kind)
		}
	}
}

// userServiceIsWhole names what a service of the user's own lacks.
func userServiceIsWhole(j *ruleContext) {
	s := &j.Service
	if !s.Given() {
		nothingOfAService(j)
		return
	}
	j.refuse("is required for a service of your own: ", []refusal{
		{"service.command", len(s.Command) == 0 && !j.InUse(), "the program and its arguments, such as [java, -jar, inventory.jar]; for one that runs already, set topology.isolation to predeclared"},
		{"message.body", j.Message.Body == "", "a file with the text of a message"},
		{"message.routing_key", j.Message.RoutingKey == "" && j.Message.Exchange == "" && !j.Hosted(), "the name of a queue, since message.exchange is empty"},
	})
	for _, name := range slices.Sorted(maps.Keys(j.Message.Properties)) {
		if !slices.Contains(MessageProperties, name) {
			j.report(join("message.properties", name), "%s", choiceMessage(name, MessageProperties))
		}
	}
	j.idHasItsPlace()
	j.setupCommandIsLiteral()
	if u, err := url.Parse(s.Ready); s.Ready != ReadyConsumers && (err != nil || u.Host == "" || u.Scheme != "http" || u.User != nil) {
		j.report("service.ready", "want %s, or an address such as http://127.0.0.1:8080/health", ReadyConsumers)
	}
}

// envTemplate matches the templates of service.env.
var envTemplate = regexp.MustCompile(`\{\{\s*(postgres|jdbc|amqp|broker|secret_access_key|session_token|env\b)`)

// setupCommandIsLiteral refuses templates in arguments: filled in, they would show a password in the process list.
func (j *ruleContext) setupCommandIsLiteral() {
	for i, argument := range j.Setup.Command {
		if envTemplate.MatchString(argument) {
			j.report(fmt.Sprintf("setup.command.%d", i), "takes no template, since other users can read arguments; put it into the variable of service.env that the tool reads")
		}
	}
}

// idHasItsPlace sees that the message id travels somewhere, and that nothing else is written there.
func (j *ruleContext) idHasItsPlace() {
	place, err := envelope.ParseIDPlace(j.Message.ID)
	if err != nil {
		j.report("message.id", "%s names no place: %v", shown(j.Message.ID), err)
		return
	}
	const taken = "leave it out: message.id writes the message id there"
	if _, given := j.Message.Headers[place.Header]; given {
		j.report(join("message.headers", place.Header), taken)
	}
	if _, given := j.Message.Properties["correlation_id"]; given && place.Correlation {
		j.report("message.properties.correlation_id", taken)
	}
}

// hasServiceKeys reports whether anything is set that only a service of the user's own takes.
func (p *Profile) hasServiceKeys() bool {
	message, usual := Message{}, UserService{}
	defaults(&message, "message")
	defaults(&usual, "service")
	return !reflect.DeepEqual(p.Message, message) || !reflect.DeepEqual(p.Service, usual) || !reflect.DeepEqual(p.Setup, Setup{})
}

// userServiceIsAlone refuses what is spillway's own where the user's service works: that has workers, queues, retries and an inbox itself.
func userServiceIsAlone(j *ruleContext) {
	if !j.Service.Given() {
		return
	}
	const (
		ofWorkers  = "is for spillway's own workers; settings of your service go into service.env"
		ofMessages = "is for the messages that spillway makes up; those of your service are what message says"
	)
	usual, taken := &Profile{}, []string{"nodes", "management"}
	if j.InUse() {
		taken = append(taken, "isolation", "declare")
	}
	for _, s := range []struct {
		path  string
		takes []string
		why   string
	}{
		{"workers", nil, ofWorkers}, {"inbox", nil, ofWorkers}, {"retry", nil, ofWorkers}, {"order", nil, ofWorkers}, {"effect", nil, ofWorkers},
		{"redrive", nil, "is not possible in a run of your own service; run with --keep, and use `spillway redrive` after it"},
		{"topology", taken, "is for the queues that spillway makes up; your service declares its own, or they come from setup.definitions"},
		{"publish", []string{"replay"}, "is for orders in spillway's own tables; messages for your service are published directly"},
		{"load", []string{"mode", "rate", "duration", "warmup", "backlog", "arrivals", "shape", "catch_up", "publishers", "confirm_window", "shed_after", "skus", "sku_draw", "aggregates", "bad"}, ofMessages},
	} {
		if !j.sound(s.path) {
			continue
		}
		without := at(usual, s.path).Addr().Interface()
		defaults(without, s.path)
		j.keysFit(at(j.Profile, s.path).Addr().Interface(), without, s.takes, s.path, s.why)
	}
	for i, f := range j.Faults {
		if why := notForAUserService(f); why != "" {
			j.report(fmt.Sprintf("faults.%d.kind", i), "%s %s", f.Kind, why)
		}
	}
}

// oneTellsWhatIsDone sees that one source decides what the service has done, or none.
func oneTellsWhatIsDone(j *ruleContext) {
	d, usual := &j.Service.Done, DoneEvent{}
	defaults(&usual, "service.done.event")
	switch {
	case d.Event != usual && d.SQL != "":
		j.report("service.done.event", "leave out this or service.done.sql: one of them decides the account")
	case d.Event != usual && d.Event.Exchange == "":
		j.report("service.done.event.exchange", "is required: the exchange to which the service publishes what it has done")
	case d.Effects != "" && d.SQL == "":
		j.report("service.done.effects", "has no meaning without service.done.sql")
	case d.Versions != "" && d.SQL == "":
		j.report("service.done.versions", "has no meaning without service.done.sql")
	case d.Key != "" && d.SQL == "":
		j.report("service.done.key", "has no meaning without service.done.sql")
	}
	if _, err := envelope.ParseIDPlace(d.Event.ID); err != nil {
		j.report("service.done.event.id", "%s names no place: %v", shown(d.Event.ID), err)
	}
}

// businessKeyIsUnique refuses a key that two messages may share, in one run or in two.
func businessKeyIsUnique(j *ruleContext) {
	const path = "service.done.key"
	switch key, err := envelope.ParseKey(j.Service.Done.Key); {
	case err != nil:
		j.report(path, "%v", err)
	case key.Value == envelope.KeyOrder && j.Load.Aggregates.Versions > 1:
		j.report(path, "{{order}} is the same for %d messages (load.aggregates.versions); use a key with {{seq}}", j.Load.Aggregates.Versions)
	case j.InUse() && !key.UniqueToRun():
		j.report(path, "is the same in every run, so a service that runs already may have rows with it; start it with {{run}}, here and in the message, as in {{run}}{{seq}}")
	}
}

// serviceInUseIsLeftAlone refuses what would start, change or break anything of a service that runs already.
func serviceInUseIsLeftAlone(j *ruleContext) {
	if !j.InUse() {
		return
	}
	const running = "has no meaning for a service that runs already; set service.command for one that the run starts"
	usual := UserService{}
	defaults(&usual, "service")
	j.keysFit(&j.Service, &usual, []string{"ready", "queue", "retry", "parking", "observe", "done"}, "service", running)
	j.keysFit(&j.Setup, &Setup{}, nil, "setup", running)
	if j.Service.Done.Versions != "" {
		j.report("service.done.versions", "needs a database of the run's own, since {{order}} is the same in every run; set service.command")
	}
	j.keysFit(&j.Network, &Network{}, nil, "network", "does not reach a service that runs already, by addresses of its own; set service.command for one that the run starts")
	for i, f := range j.Faults {
		if f.Kind != FaultCloseConnections || f.Side != SideProducer {
			j.report(fmt.Sprintf("faults.%d.kind", i), "%s would break what the run has not started, and others may use; "+
				"set service.command for a service of the run's own, or choose %s with side: %s", f.Kind, FaultCloseConnections, SideProducer)
		}
	}
}
