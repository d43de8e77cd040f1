package profile

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/envelope"
)

// ReadyConsumers is the value of service.ready that waits for a consumer of the work queue.
const ReadyConsumers = "consumers"

// MessageProperties lists the keys that message.properties accepts.
var MessageProperties = []string{"content_type", "content_encoding", "correlation_id", "reply_to", "type", "app_id"}

// builtinCounterparts has the key of the built-in workers that does the job of one for a user's service.
var builtinCounterparts = map[string]string{
	"message.key": "load.hot_key_share", "message.body": "load.size", "message.routing_key": queuesKey, "message.versions": "load.aggregates.versions",
	"service.count": "workers.count", "service.retry": "topology.tiers", "service.dependency": "workers.service",
}

// checkWithoutService rejects keys and faults that need a user's service in a profile without one.
func checkWithoutService(v *validator) {
	if meansService := len(v.Service.Command) > 0 || v.SendsRequests(); meansService {
		v.report("service.queue", "is required for a service of your own: the name of the queue that it consumes")
	} else {
		v.rejectServiceKeys("message", &v.Message, &Message{})
		v.rejectServiceKeys("service", &v.Service, &UserService{})
		v.rejectServiceKeys("setup", &v.Setup, &Setup{})
	}
	for i, f := range v.Faults {
		if strings.HasPrefix(f.Kind, serviceFaultPrefix) {
			v.report(fmt.Sprintf("faults.%d.kind", i), "%s needs a service of your own, but service.queue is not set", f.Kind)
		}
	}
}

// rejectServiceKeys rejects each key of a section that is set. empty points to a zero value of the section's type.
func (v *validator) rejectServiceKeys(path string, section, empty any) {
	setDefaults(empty, path)
	for _, name := range differingKeys(section, empty) {
		key := path + "." + name
		instead := "remove it"
		if counterpart := builtinCounterparts[key]; counterpart != "" {
			instead = "for the built-in workers, use " + counterpart
		}
		v.report(key, "applies only to a service of your own, and service.queue is not set; %s", instead)
	}
}

// checkService reports the missing and invalid settings of a user's service.
func checkService(v *validator) {
	s := &v.Service
	if !s.Configured() {
		checkWithoutService(v)
		return
	}
	v.reject("is required for a service of your own: ", []rejection{
		{"service.command", len(s.Command) == 0 && !v.ServiceAlreadyRunning(), "the program and its arguments, such as [java, -jar, inventory.jar]; for an already running service, set topology.isolation to predeclared"},
	})
	v.checkTypes()
	v.checkSetupCommand()
	checkOutputs(v)
	if s.Ready != ReadyConsumers && !isReadyURL(s.Ready) {
		v.report("service.ready", "want %s, or a URL such as http://127.0.0.1:8080/health", ReadyConsumers)
	}
}

// sensitivePlaceholder matches the service.env placeholders whose values may contain a secret.
var sensitivePlaceholder = regexp.MustCompile(`\{\{\s*(postgres|jdbc|amqp|broker|secret_access_key|session_token|env\b)`)

// checkSetupCommand rejects placeholders for secrets in the arguments of setup.command, because
// their values would show in the process list.
func (v *validator) checkSetupCommand() {
	for i, argument := range v.Setup.Command {
		if sensitivePlaceholder.MatchString(argument) {
			v.report(fmt.Sprintf("setup.command.%d", i), "must not contain a placeholder, because other users can read process arguments; set the variable that the tool reads in service.env instead")
		}
	}
}

// checkMessageID checks that message.id is a valid location and that no other key writes to it.
func (v typeValidator) checkMessageID() {
	place, err := envelope.ParseIDPlace(v.message.ID)
	if err != nil {
		v.report("message.id", "%s is not a valid id location: %v", quoteShort(v.message.ID), err)
		return
	}
	const conflictMessage = "conflicts with message.id, which writes the message id there; remove this key"
	if _, exists := v.message.Headers[place.Header]; exists {
		v.report(join("message.headers", place.Header), conflictMessage)
	}
	if _, exists := v.message.TypedHeaders[place.Header]; exists {
		v.report(join("message.typed_headers", place.Header), conflictMessage)
	}
	if _, exists := v.message.Properties["correlation_id"]; exists && place.Correlation {
		v.report("message.properties.correlation_id", conflictMessage)
	}
}

// checkBuiltinOnlyKeys rejects the settings of spillway's workers, queues, retries and inbox in a
// run of a user's service, which has its own.
func checkBuiltinOnlyKeys(v *validator) {
	if !v.Service.Configured() {
		return
	}
	const (
		workersOnly  = "applies only to spillway's own workers; configure your service through service.env"
		messagesOnly = "applies only to spillway's built-in messages; define those for your service under message"
	)
	def := &Profile{}
	allowedTopologyKeys := []string{"nodes", "management", "time_scale", "tiers", "memory_limit"}
	if v.ServiceAlreadyRunning() {
		allowedTopologyKeys = append(allowedTopologyKeys, "isolation", "declare")
	}
	if v.SQS.RedrivePolicy {
		allowedTopologyKeys = append(allowedTopologyKeys, "delivery_limit")
	}
	for _, s := range []struct {
		path    string
		allowed []string
		message string
	}{
		{"workers", nil, workersOnly}, {"inbox", nil, workersOnly}, {"retry", v.serviceRetryKeys(), workersOnly}, {"order", nil, workersOnly}, {"effect", nil, workersOnly},
		{"redrive", nil, "is not possible in a run of your own service; run with --keep, and use `spillway redrive` after it"},
		{"topology", allowedTopologyKeys, "applies only to spillway's built-in queues; your service declares its own, or they come from setup.definitions"},
		{"publish", []string{"replay"}, "applies only to orders in spillway's own tables; messages for your service are published directly"},
		{"load", []string{"mode", "rate", "duration", "warmup", "backlog", "arrivals", "shape", "catch_up", "publishers", "confirm_window", "shed_after", "skus", "sku_draw", "aggregates", "bad", "classes"}, messagesOnly},
	} {
		if !v.valid(s.path) {
			continue
		}
		sectionDefaults := structFieldAt(def, s.path).Addr().Interface()
		setDefaults(sectionDefaults, s.path)
		v.rejectOtherKeys(structFieldAt(v.Profile, s.path).Addr().Interface(), sectionDefaults, s.allowed, s.path, s.message)
	}
	v.checkRetryPlaceholders()
	for i, f := range v.Faults {
		if reason := v.unsupportedWithService(f); reason != "" {
			v.report(fmt.Sprintf("faults.%d.kind", i), "%s %s", f.Kind, reason)
		}
	}
}

// checkServiceDone checks that service.done has the sources that its other keys need.
func checkServiceDone(v *validator) {
	d := &v.Service.Done
	def := DoneEvent{}
	setDefaults(&def, "service.done.event")
	seesKeys := d.SQL != "" || v.ReadsCommits() || v.Service.HasSources()
	switch {
	case d.Event != def && d.Event.Exchange == "":
		v.report("service.done.event.exchange", "is required: the exchange to which the service publishes an event for each handled message")
	case d.Effects != "" && d.SQL == "":
		v.report("service.done.effects", "requires service.done.sql")
	case d.Versions != "" && d.SQL == "":
		v.report("service.done.versions", "requires service.done.sql")
	case d.Key != "" && !seesKeys:
		v.report("service.done.key", "requires service.done.sql or service.done.command, or a service that the run starts on its database or a mock server")
	}
	if _, err := envelope.ParseIDPlace(d.Event.ID); err != nil {
		v.report("service.done.event.id", "%s is not a valid id location: %v", quoteShort(d.Event.ID), err)
	}
}

const needsRunDatabase = "needs a service that the run starts on its database: set service.command, and {{postgres}} or {{jdbc}} in service.env"

func isReadyURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	return u.Scheme == "http" && u.Host != "" && u.User == nil
}

// checkServiceWrites checks service.writes.
func checkServiceWrites(v *validator) {
	w := &v.Service.Writes
	startsService := v.Service.Configured() && !v.ServiceAlreadyRunning()
	if w.Configured() && startsService && !v.ReadsCommits() { // other rules cover the other cases
		v.report("service.writes", needsRunDatabase)
	}
	for i, name := range w.Ignore {
		if slices.ContainsFunc(w.Effects, func(effect string) bool { return strings.EqualFold(effect, name) }) {
			v.report(fmt.Sprintf("service.writes.ignore.%d", i), "%s is also in service.writes.effects; remove one of them", quoteShort(name))
		}
	}
}

// checkCommitFaults checks the faults that strike at a commit.
func checkCommitFaults(v *validator) {
	for i, f := range v.Faults {
		holds := f.Kind == FaultCrashAfterCommit || f.Kind == FaultLostCommitResponse
		overlaps := func(other Fault) bool {
			kind, _ := faultKind(other.Kind)
			return other.Kind != f.Kind && kind.Server == "postgres" && f.overlaps(&other)
		}
		hitsCommits := holds || slices.Contains([]string{FaultSerializationFailure, FaultDeadlock, FaultCommitFails, FaultCommitDelay}, f.Kind)
		switch {
		case hitsCommits && len(v.Service.Command) > 0 && !v.ReadsCommits():
			v.report(fmt.Sprintf("faults.%d.kind", i), "%s %s", f.Kind, needsRunDatabase)
		case holds && slices.ContainsFunc(v.Faults, overlaps):
			v.report(fmt.Sprintf("faults.%d.from", i), "overlaps with another fault that needs PostgreSQL to itself")
		}
	}
}

// checkBusinessKey rejects a service.done.key whose value two messages could share, within a run or
// across runs.
func checkBusinessKey(v *validator) {
	const path = "service.done.key"
	switch key, err := envelope.ParseKey(v.Service.Done.Key); {
	case err != nil:
		v.report(path, "%v", err)
	case key.Value == envelope.KeyOrder && v.Load.Aggregates.Versions > 1:
		v.report(path, "{{order}} is the same for %d messages (load.aggregates.versions); use a key with {{seq}}", v.Load.Aggregates.Versions)
	case v.ServiceAlreadyRunning() && !key.UniqueToRun():
		v.report(path, "is the same in every run, so an already running service may have rows with it; start it with {{run}}, here and in the message, as in {{run}}{{seq}}")
	}
}

// checkRunningService rejects settings that would start, change or disrupt an already running
// service.
func checkRunningService(v *validator) {
	if !v.ServiceAlreadyRunning() {
		return
	}
	const alreadyRunningMessage = "does not apply to an already running service; set service.command to let the run start the service"
	def := UserService{}
	setDefaults(&def, "service")
	v.rejectOtherKeys(&v.Service, &def, []string{"ready", "queue", "retry", "parking", "observe", "done"}, "service", alreadyRunningMessage)
	v.rejectOtherKeys(&v.Setup, &Setup{}, nil, "setup", alreadyRunningMessage)
	if v.Service.Done.Versions != "" {
		v.report("service.done.versions", "needs a database of the run's own, since {{order}} is the same in every run; set service.command")
	}
	v.rejectOtherKeys(&v.Network, &Network{}, nil, "network", "does not affect an already running service, which uses its own addresses; set service.command to let the run start the service")
	for i, f := range v.Faults {
		if f.Kind != FaultCloseConnections || f.Side != SideProducer {
			v.report(fmt.Sprintf("faults.%d.kind", i), "%s would disrupt a system that the run did not start and that others may use; "+
				"set service.command to let the run start the service, or use %s with side: %s", f.Kind, FaultCloseConnections, SideProducer)
		}
	}
}

// checkObserveWire rejects service.observe wire for an already running service. Observing the wire
// needs a proxy, and the run cannot give such a service the proxy's address.
func checkObserveWire(v *validator) {
	if v.Service.Observe == ObserveWire && v.ServiceAlreadyRunning() {
		v.report("service.observe", "%s needs a service that the run starts, to give it the proxy's address; set service.command, or set this to %s",
			ObserveWire, ObserveOutside)
	}
}

// unsupportedWithService returns why a fault is unsupported with a user's service and what to use
// instead, or "" if it is supported.
func (p *Profile) unsupportedWithService(f Fault) string {
	kind := f.Kind
	family, _, _ := strings.Cut(kind, ".")
	switch {
	case family == "workers":
		return "applies only to spillway's own workers; for your service, use service.kill, service.freeze or service.stop"
	case kind == FaultServiceLostAck && f.Point == PointBeforeCommit:
		return "does not support point before-commit, because the proxy cannot see commits; use after-commit or after-retry"
	case kind == FaultBindingRemoved && f.Binding != BindingRetry && !p.SendsRequests():
		return "needs binding: retry for a service of your own; without the binding of its work queue, the service would not notice the fault"
	case kind == FaultPolicyRemoved:
		return "applies only to spillway's built-in queues; to run your service without a policy, remove it from setup.definitions"
	case kind == FaultPoolSqueeze:
		return "applies only to the pool of spillway's own workers; give your service a smaller pool through service.env"
	case kind == FaultRowLock:
		return "locks a row in spillway's own tables; to block your service, use postgres.freeze"
	default:
		return ""
	}
}
