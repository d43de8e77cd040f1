package traffic

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// checkShop is checkExample with the types created, paid and shipped.
func checkShop(t *testing.T, moreFiles, moreSets map[string]string) (*profile.Profile, Files, string) {
	t.Helper()
	files := map[string]string{
		"order.json":   `{"order": {{order}}, "total": 5}`,
		"paid.json":    `{"order": {{order}}, "payment": "pay-{{seq}}"}`,
		"shipped.json": `{"order": {{order}}, "version": {{version}}}`,
	}
	sets := map[string]string{
		"load.aggregates.open": "2",
		"message.headers":      "{tenant: a}",
		"message.versions": `[{}, {routing_key: order.paid, body: paid.json, properties: {type: paid}},
			{routing_key: "order.v{{version}}", body: shipped.json, headers: {tenant: b, carrier: dhl}}]`,
	}
	maps.Copy(files, moreFiles)
	maps.Copy(sets, moreSets)
	return checkExample(t, files, sets)
}

func TestVersions_sendEachTypeInTurn(t *testing.T) {
	t.Parallel()
	p, files, problems := checkShop(t, nil, nil)
	if problems != "" {
		t.Fatal(problems)
	}
	contents := []int64{0, 1, 2, 3, 4, 5, 6, 3} // as in a reference run
	ld := &Load{cfg: Config{Profile: p, Files: files, Base: event.ClockAt(time.Unix(1e9, 0)), Plan: &topology.Plan{}, Contents: contents}}
	messages := must.Get(ld.buildMessages())(t)
	for seq, want := range map[int64]string{
		1: `0 order.created order.created application/json [tenant=a] {"order": 1, "total": 5}`,
		2: `1 order.paid paid application/json [tenant=a] {"order": 0, "payment": "pay-2"}`,
		5: `2 order.v3 order.created application/json [carrier=dhl tenant=b] {"order": 1, "version": 3}`,
		6: `0 order.created order.created application/json [tenant=a] {"order": 2, "total": 5}`,
		7: `1 order.paid paid application/json [tenant=a] {"order": 1, "payment": "pay-3"}`,
	} {
		var m broker.Message
		body := messages.Make(&m, nil, seq, 0, 0)
		var headers []string
		for _, h := range m.Extras.Headers {
			headers = append(headers, h.Key+"="+h.Value)
		}
		if got := fmt.Sprintln(ld.TypeOf(seq), m.RoutingKey, m.Type, m.ContentType, headers, string(body)); got != want+"\n" {
			t.Errorf("message %d: %swant %s", seq, got, want)
		}
	}
	if got := files.RoutingKeys(p); !slices.Equal(got, []string{"order.created", "order.paid", "order.v3"}) {
		t.Errorf("routing keys %q", got)
	}
	if got := fmt.Sprint(files.BusinessKeys(p)); !strings.Contains(got, "pay-") {
		t.Errorf("business keys %s", got)
	}
}

func TestVersions_problemsNameTheirItem(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ paid, key, value, want string }{
		"an invalid body":       {`{"a": {{sequence}}}`, "name", "a", "message.versions.1.body: paid.json:1:8: {{sequence}} is unknown"},
		"captured messages":     {"{}", "message.versions", "[{}, {body: a.jsonl}]", "message.versions.1.body: a.jsonl: captured messages have no {{order}}"},
		"a header":              {"{}", "message.versions", `[{}, {headers: {a: "{{b}}"}}]`, "message.versions.1.headers.a: "},
		"no order":              {"{}", "service.done", "{sql: a, versions: b}", "service.done.versions: message.versions.1: needs {{order}}"},
		"an order is enough":    {`{"order": {{order}}}`, "service.done", "{sql: a, versions: b}", ""},
		"a field of one type":   {"{}", "load.bad", "[{kind: missing-field, field: /total, share: 0.1}]", ""},
		"a field of no type":    {"{}", "load.bad", "[{kind: missing-field, field: /sku, share: 0.1}]", "load.bad.0.kind: it fits no item of message.versions: there is no field /sku"},
		"a type is not spoiled": {"12", "load.bad", "[{kind: missing-field, field: /total, share: 0.1}]", "load.bad.0.kind: message.versions.1: there is no field /total"},
	} {
		_, _, got := checkShop(t, map[string]string{"paid.json": row.paid, "a.jsonl": "{}"}, map[string]string{row.key: row.value})
		if !strings.HasPrefix(got, row.want) || (got == "") != (row.want == "") {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestVersions_keptWithoutChangingTheProfile(t *testing.T) {
	t.Parallel()
	p, files, _ := checkShop(t, nil, nil)
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "paid.json"), []byte("another"), 0o600))
	kept := must.Get(files.Keep(dir, p))(t)
	text := must.Get(os.ReadFile(filepath.Join(dir, kept.Message.Versions[1].Body)))(t)
	if !strings.Contains(string(text), "pay-") || p.Message.Versions[1].Body != "paid.json" {
		t.Errorf("kept %q, and the profile now names %s", text, p.Message.Versions[1].Body)
	}
}
