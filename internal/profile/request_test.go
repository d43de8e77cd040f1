package profile

import (
	"strings"
	"testing"
)

const producerProfile = `name: p
load: {rate: 10, duration: 5s}
request: {url: "http://127.0.0.1:{{port}}/orders", headers: {Authorization: Bearer hunter2hunter2}}
service: {command: [api], queue: q, also: {relay: [relay, --password, hunter2hunter2]}, env: {DB: "{{postgres}}"}}
`

func TestRequest_isSavedWithoutItsSecrets(t *testing.T) {
	t.Parallel()
	saved := string(Marshal(parseText(t, producerProfile)))
	if again := parseText(t, saved); strings.Contains(saved, "hunter2") || len(again.Service.Also["relay"]) != 3 || !again.EndsAtQueue() {
		t.Errorf("saved as\n%s", saved)
	}
}

func TestRequest_problems(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]string{
		"request.url=http://{{pick \"a\"}}/x":     "request.url: want an http",
		"request.url=http://me:secret@localhost/": "without a login",
		"request.url=":                        "request.headers: needs request.url",
		"message.body=a.json":                 "does not apply with request",
		"message.request_key=body:/id":        "needs request.key, or service.committed",
		"service.observe=outside":             "only the proxy sees",
		"service.companions=[redis]":          "is not a name in service.also",
		"service.also.all=[x]":                "other than main, all",
		"service.also.relay=x":                "want a list of a program",
		"request.key=id":                      "want body:/path/to/field or header:NAME",
		"request.key=body:/id":                "needs message.request_key",
		"request.refusal=[99]":                "200",
		"request.login.token=cookie:":         "header:NAME or cookie:NAME",
		"request.login.headers.A=x {{token}}": "needs request.login.token",
		"request.login.body=a={{token}}":      "send it in request.login.headers",
		"request.login.body=x":                "want an http or https URL",
		"request.headers.A=x {{token}}":       "needs request.login.token",
		"load.rate=3000000":                   "10 million requests",
		"faults=[{kind: service.kill, process: rely, from: 0s, for: 1s}]": "relay",
	} {
		path, value, _ := strings.Cut(setting, "=")
		if got := problemsOf(t, producerProfile, Set{Path: path, Value: value}); len(got) == 0 || !strings.Contains(got.Error(), want) {
			t.Errorf("%s: want %q in %v", setting, want, got)
		}
	}
}
