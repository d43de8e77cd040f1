package sample

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// readAll drafts the samples that are separated by " | ".
func readAll(t *testing.T, texts string) ([]Draft, error) {
	t.Helper()
	var paths []string
	for i, text := range strings.Split(strings.ReplaceAll(texts, "UUID", sampleUUID), " | ") {
		paths = append(paths, filepath.Join(t.TempDir(), fmt.Sprintf("%d.json", i)))
		must.Do(t, os.WriteFile(paths[i], []byte(text), 0o600))
	}
	return ReadAll(paths, Service{Subject: "billing.invoices"})
}

func TestReadAll_sharesOneKey(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, samples, want, idPlace string }{
		{
			"different orders", `{"event_id": "UUID", "user_id": 7, "order_id": "o-12"} | {"event_id": "UUID", "user_id": 7, "order": {"id": "o-9"}}`,
			`{"event_id": "{{id}}", "user_id": 7, "order_id": "o-{{order 2}}"} | {"event_id": "{{id}}", "user_id": 7, "order": {"id": "o-{{order 2}}"}}`, "body:/event_id",
		},
		{
			"the first says id", `{"id": 5, "user_id": 7} | {"id": "UUID", "trip_id": 5, "user_id": 7}`,
			`{"id": 207{{order 7}}, "user_id": 7} | {"id": "{{id}}", "trip_id": 207{{order 7}}, "user_id": 7}`, "",
		},
		{
			"a UUID", `{"invoiceId": "UUID"} | {"invoiceId": "UUID"}`,
			`{"invoiceId": "3F2B8C1E-7A44-4D1B-9C55-0E6F1{{order 7}}"} | {"invoiceId": "3F2B8C1E-7A44-4D1B-9C55-0E6F1{{order 7}}"}`, "",
		},
		{
			"events with a payload", `{"id": "e1", "data": {"id": "a1"}} | {"id": "e2", "data": {"id": "a2"}}`,
			`{"id": "e{{seq}}", "data": {"id": "a{{order}}"}} | {"id": "e{{seq}}", "data": {"id": "a{{order}}"}}`, "",
		},
		{
			"later entities", `{"order_id": "o1"} | {"order_id": "o1", "pay_id": "p1"} | {"order_id": "o1", "pay_id": "p1", "shop_id": 3, "refund_id": "r1"}`,
			`{"order_id": "o{{order}}"} | {"order_id": "o{{order}}", "pay_id": "p{{order}}"} | {"order_id": "o{{order}}", "pay_id": "p{{order}}", "shop_id": 3, "refund_id": "r{{seq}}"}`, "",
		},
		{"no common key", `{"a_id": 1} | {"b_id": 2}`, `{"a_id": 1} | {"b_id": 2}`, ""},
		{"templates", `{"a": {{order}}} | {"b": {{order}}}`, `{"a": {{order}}} | {"b": {{order}}}`, ""},
	} {
		drafts := must.Get(readAll(t, tt.samples))(t)
		var bodies []string
		for _, d := range drafts {
			bodies = append(bodies, d.Body)
		}
		if got := strings.Join(bodies, " | "); got != tt.want || SharedIDPlace(drafts) != tt.idPlace {
			t.Errorf("%s: %s with the id at %q", tt.name, got, SharedIDPlace(drafts))
		}
	}
}

func TestReadAll_errorsNameTheirFile(t *testing.T) {
	t.Parallel()
	for samples, want := range map[string]string{`{} | {`: "1.json: line 1", `{} | {"a": {{order}}}`: "1.json: it has placeholders"} {
		if _, err := readAll(t, samples); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", samples, err, want)
		}
	}
}
