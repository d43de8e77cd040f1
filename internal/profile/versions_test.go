package profile

import (
	"strings"
	"testing"
)

const shopProfile = `name: shop
service: {command: [./shop], queue: work}
`

const threeVersions = "message: {routing_key: work, versions: [{body: a.json}, {body: b.json}, {body: c.json, headers: {password: hunter22}}]}\n"

func TestVersions_setTheAggregates(t *testing.T) {
	t.Parallel()
	for load, want := range map[string]Aggregates{
		"{rate: 100, duration: 30s}":                                     {Versions: 3, Open: 100},
		"{rate: 10, duration: 12s}":                                      {Versions: 3, Open: 10},
		"{rate: 10, duration: 12s, aggregates: {versions: 3, open: 60}}": {Versions: 3, Open: 60},
	} {
		p := parseText(t, shopProfile+threeVersions+"load: "+load)
		if p.Load.Aggregates != want || (p.VersionWarnings() != nil) != (want.Open == 60) {
			t.Errorf("%s: %+v with the warnings %q", load, p.Load.Aggregates, p.VersionWarnings())
		}
		saved := string(Marshal(p))
		if again := parseText(t, saved); again.Load.Aggregates != want || again.Message.Versions[1].Body != "b.json" || strings.Contains(saved, "hunter22") {
			t.Errorf("%s is saved as\n%s", load, saved)
		}
	}
}

func TestVersions_refused(t *testing.T) {
	t.Parallel()
	refused(t, shopProfile+threeVersions, map[string]string{
		"load: {rate: 10, aggregates: {versions: 2}}": ":4:41: load.aggregates.versions: is 2, but message.versions lists 3 messages",
	})
	refused(t, shopProfile+"load: {rate: 10, duration: 9s}\nmessage: ", map[string]string{
		"{routing_key: a, versions: [{body: a}]}":                                      "message.versions: has one item",
		"{routing_key: a, versions: [{body: a}, {}]}":                                  "message.versions.1.body: is required",
		"{body: a, versions: [{routing_key: a}, {}]}":                                  "message.versions.1.routing_key: is required",
		"{body: a, routing_key: a, versions: [{}, {properties: {typ: a}}]}":            "message.versions.1.properties.typ: ",
		"{body: a, routing_key: a, id: 'header:x', versions: [{headers: {x: a}}, {}]}": "message.versions.0.headers.x: conflicts with message.id",
	})
	if got := problemsOf(t, shopProfile+"load: {rate: 10, duration: 9s}\nmessage: {body: a, routing_key: a, properties: {typ: a}, versions: [{}, {}]}"); len(got) != 1 {
		t.Errorf("a shared key has the problems\n%v", got)
	}
}
