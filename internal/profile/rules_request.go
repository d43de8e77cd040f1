package profile

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"

	"spillway/internal/envelope"
)

// checkRequest checks a profile whose load is HTTP requests, and rejects their keys in any other.
func checkRequest(v *validator) {
	if !v.SendsRequests() {
		checkWithoutRequest(v)
		return
	}
	s, def := &v.Service, Message{}
	setDefaults(&def, "message")
	v.rejectOtherKeys(&v.Message, &def, []string{"id", "request_key"}, "message", "does not apply with request, since the service publishes the messages")
	v.reject("", []rejection{
		{"request.url", !isRequestURL(v.Request.URL), "want an http or https URL without a login, and without a placeholder in its host name, such as http://127.0.0.1:{{port}}/orders"},
		{"request.url", v.Hosted(), "needs RabbitMQ, where the run can see the service's publishes"},
		{"request.url", v.ServiceAlreadyRunning(), "needs a service that the run starts: set service.command"},
		{"service.queue", s.Queue == "auto", "must name the queue that the events have to reach"},
		{"service.observe", s.Observe == ObserveOutside, "must be auto or wire with request, since only the proxy sees the service's publishes"},
		{"service.committed", s.Committed != "" && !s.UsesDatabase(), needsRunDatabase},
		{"service.pending", s.Pending != "" && !s.UsesDatabase(), needsRunDatabase},
		{"service.writes", s.Writes.Configured(), "does not apply with request; set service.done.sql and service.done.effects"},
		{"message.request_key", v.Message.RequestKey != "" && s.Committed == "", "needs service.committed, with that key as its second column"},
		{"load.mode", v.Load.Closed(), "must be open with request"},
		{"load.backlog", v.Load.Backlog > 0, "does not apply with request"},
		{"load.bad", len(v.Load.Bad) > 0, "does not apply with request"},
		{"load.publishers", v.Load.Publishers > 1, "does not apply with request, which opens as many connections as the schedule needs"},
		{"publish.replay", v.Publish.Replay.Share > 0, "does not apply with request: no request is repeated"},
		{"load.rate", v.Load.Rate*(v.Load.Warmup+v.Load.Duration).Seconds() > MaxRequests, "exceeds the limit of 10 million requests per run; lower the rate or the duration"},
	})
	if _, err := envelope.ParseIDPlace(v.Message.RequestKey); err != nil {
		v.report("message.request_key", "%s is not a valid location: %v", quoteShort(v.Message.RequestKey), err)
	}
	for _, name := range slices.Sorted(maps.Keys(v.Request.Headers)) {
		if !headerName.MatchString(name) {
			v.report(join("request.headers", name), "is not the name of an HTTP header")
		}
	}
}

// headerName matches a token of RFC 9110, section 5.6.2.
var headerName = regexp.MustCompile("^[\\w!#$%&'*+.^`|~-]+$")

func isRequestURL(text string) bool {
	text = EnvPlaceholder.ReplaceAllLiteralString(PortPlaceholder.ReplaceAllLiteralString(text, "1"), "{}")
	u, err := url.Parse(text) // it rejects braces in a host
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" && u.User == nil
}

func checkWithoutRequest(v *validator) {
	const needsURL = "needs request.url"
	def := Request{}
	setDefaults(&def, "request")
	v.rejectOtherKeys(&v.Request, &def, nil, "request", needsURL)
	v.reject(needsURL, []rejection{
		{"message.request_key", v.Message.RequestKey != "", ""}, {"service.committed", v.Service.Committed != "", ""}, {"service.pending", v.Service.Pending != "", ""},
	})
	for i, f := range v.Faults {
		if slices.Contains([]string{FaultCommitFails, FaultCommitDelay, FaultLostConfirm, FaultQueueFull}, f.Kind) {
			v.report(fmt.Sprintf("faults.%d.kind", i), "%s %s", f.Kind, needsURL)
		}
	}
}

// processName is a part of the name of a log file.
var processName = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,31}$`)

// checkProcesses checks service.also, and the faults that name a process.
func checkProcesses(v *validator) {
	names := slices.Sorted(maps.Keys(v.Service.Also))
	for _, name := range names {
		if !processName.MatchString(name) || slices.Contains([]string{ProcessMain, ProcessAll, "setup", "build"}, name) {
			v.report(join("service.also", name), "want a name of up to 32 lower-case letters, digits and dashes, other than main, all, setup and build")
		}
	}
	names = append(names, ProcessMain, ProcessAll)
	for i, f := range v.Faults {
		if f.Process != "" && !slices.Contains(names, f.Process) {
			v.report(fmt.Sprintf("faults.%d.process", i), "%s", choiceMessage(f.Process, names))
		}
	}
}
