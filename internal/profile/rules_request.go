package profile

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"

	"spillway/internal/envelope"
	"spillway/internal/sys/address"
)

// checkRequest checks a profile whose load is HTTP requests, and rejects their keys in any other.
func checkRequest(v *validator) {
	if !v.SendsRequests() {
		checkWithoutRequest(v)
		return
	}
	s := &v.Service
	def := Message{}
	setDefaults(&def, "message")
	v.rejectOtherKeys(&v.Message, &def, []string{"id", "request_key"}, "message", "does not apply with request, since the service publishes the messages")
	v.reject("", []rejection{
		{"request.url", !IsRequestURL(v.Request.URL), "want an http or https URL without a login, and without a placeholder in its host name, such as http://127.0.0.1:{{port}}/orders"},
		{"request.url", v.Hosted(), "needs RabbitMQ, where the run can see the service's publishes"},
		{"request.url", v.ServiceAlreadyRunning(), "needs a service that the run starts: set service.command"},
		{"service.queue", s.Queue == "auto", "must name the queue that the events have to reach"},
		{"service.observe", s.Observe == ObserveOutside, "must be auto or wire with request, since only the proxy sees the service's publishes"},
		{"service.committed", s.Committed != "" && !s.UsesDatabase(), needsRunDatabase},
		{"service.pending", s.Pending != "" && !s.UsesDatabase(), needsRunDatabase},
		{"service.pending_timeout", s.PendingTimeout > 0 && s.Pending == "", "needs service.pending"},
		{"message.request_key", v.Message.RequestKey != "" && s.Committed == "" && v.Request.Key == "", "needs request.key, or service.committed with that key as its second column"},
		{"load.mode", v.Load.Closed(), "must be open with request"},
		{"load.backlog", v.Load.Backlog > 0, "does not apply with request"},
		{"load.bad", len(v.Load.Bad) > 0, "does not apply with request"},
		{"load.publishers", v.Load.Publishers > 1, "does not apply with request, which opens as many connections as the schedule needs"},
		{"publish.replay", v.Publish.Replay.Share > 0, "does not apply with request; use the fault service.repeated-request"},
		{"load.rate", v.Load.Rate*(v.Load.Warmup+v.Load.Duration).Seconds() > MaxRequests, "exceeds the limit of 10 million requests per run; lower the rate or the duration"},
	})
	if _, err := envelope.ParseIDPlace(v.Message.RequestKey); err != nil {
		v.report("message.request_key", "%s is not a valid location: %v", quoteShort(v.Message.RequestKey), err)
	}
	checkHeaderNames(v, "request.headers", v.Request.Headers)
	checkResponse(v)
	checkLogin(v)
}

func checkHeaderNames(v *validator, key string, headers map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if !headerName.MatchString(name) {
			v.report(join(key, name), "is not the name of an HTTP header")
		}
	}
}

const wantResponsePlace = "want body:/path/to/field or header:NAME"

// isResponsePlace reports whether a text is empty, or a location in an HTTP response.
func isResponsePlace(text string) bool {
	place, err := envelope.ParseIDPlace(text)
	isInResponse := err == nil && (place.Body != nil || place.Header != "")
	return text == "" || isInResponse
}

func checkResponse(v *validator) {
	r := &v.Request
	v.reject("", []rejection{
		{"request.refusal", slices.ContainsFunc(r.Refusal, func(status int) bool { return slices.Contains(r.Success, status) }), "has a status that request.success has too"},
		{"request.key", !isResponsePlace(r.Key), wantResponsePlace},
		{"request.key", r.Key != "" && v.Message.RequestKey == "", "needs message.request_key, which says where the event has that key"},
	})
}

func checkLogin(v *validator) {
	l := &v.Request.Login
	usesToken := hasToken(v.Request.Headers)
	describesRequest := l.URL != "" || l.Body != "" || len(l.Headers) > 0
	hasLogin := describesRequest || l.Token != ""
	v.reject("", []rejection{
		{"request.login.url", hasLogin && !IsRequestURL(l.URL), "want an http or https URL, such as http://127.0.0.1:{{port}}/login"},
		{"request.login.token", !isResponsePlace(l.Token) && !headerName.MatchString(l.TokenCookie()), "want body:/path/to/field, header:NAME or cookie:NAME"},
		{"request.login.token", l.Token != "" && !usesToken && !l.NeedsToken(), "is not used: add a header such as Authorization: 'Bearer {{token}}' to request.headers"},
		{"request.headers", l.Token == "" && usesToken, "has {{token}}, which needs request.login.token"},
		{"request.login.headers", l.Token == "" && l.NeedsToken(), "has {{token}}, which needs request.login.token"},
		{"request.login.body", TokenPlaceholder.MatchString(l.Body), "cannot have {{token}}; send it in request.login.headers, as in X-CSRFToken: '{{token}}'"},
	})
	checkHeaderNames(v, "request.login.headers", l.Headers)
}

// headerName matches a token of RFC 9110, section 5.6.2.
var headerName = regexp.MustCompile("^[\\w!#$%&'*+.^`|~-]+$")

// IsRequestURL reports whether a text is a valid value of request.url.
func IsRequestURL(text string) bool {
	text = EnvPlaceholder.ReplaceAllLiteralString(PortPlaceholder.ReplaceAllLiteralString(text, "1"), "{}")
	u, err := url.Parse(text) // it rejects braces in a host
	isHTTP := err == nil && address.IsHTTP(u)
	return isHTTP && u.Hostname() != "" && u.User == nil
}

func checkWithoutRequest(v *validator) {
	const needsURL = "needs request.url"
	def := Request{}
	setDefaults(&def, "request")
	v.rejectOtherKeys(&v.Request, &def, nil, "request", needsURL)
	v.reject(needsURL, []rejection{
		{"message.request_key", v.Message.RequestKey != "", ""}, {"service.committed", v.Service.Committed != "", ""}, {"service.pending", v.Service.Pending != "", ""},
		{"service.pending_timeout", v.Service.PendingTimeout > 0, ""},
	})
	for i, f := range v.Faults {
		if slices.Contains([]string{FaultCommitFails, FaultCommitDelay, FaultLostConfirm, FaultQueueFull, FaultRepeatedRequest}, f.Kind) {
			v.report(fmt.Sprintf("faults.%d.kind", i), "%s %s", f.Kind, needsURL)
		}
	}
}

// processName is a part of the name of a log file.
var processName = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,31}$`)

// checkProcesses checks service.also, service.companions, and the faults that name a process.
func checkProcesses(v *validator) {
	names := slices.Sorted(maps.Keys(v.Service.Also))
	for _, name := range names {
		if !processName.MatchString(name) || slices.Contains([]string{ProcessMain, ProcessAll, "setup", "build"}, name) {
			v.report(join("service.also", name), "want a name of up to 32 lower-case letters, digits and dashes, other than main, all, setup and build")
		}
	}
	for i, name := range v.Service.Companions {
		if !slices.Contains(names, name) {
			v.report(fmt.Sprintf("service.companions.%d", i), "%s is not a name in service.also; give its command there", quoteShort(name))
		}
	}
	names = append(names, ProcessMain, ProcessAll)
	for i, f := range v.Faults {
		switch path := fmt.Sprintf("faults.%d.process", i); {
		case slices.Contains(v.Service.Companions, f.Process):
			v.report(path, "%s is in service.companions, which get no fault", quoteShort(f.Process))
		case f.Process != "" && !slices.Contains(names, f.Process):
			v.report(path, "%s", choiceMessage(f.Process, names))
		}
	}
}
