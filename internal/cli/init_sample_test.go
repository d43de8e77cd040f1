package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

const sampleUUID = "3F2B8C1E-7A44-4D1B-9C55-0E6F1A2B3C4D"

func TestReadSample_proposesIDAndKey(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ sample, want, idPlace, note string }{
		{`{"id": "UUID", "customer_id": 7}`, `{"id": "{{id}}", "customer_id": 7}`, "body:/id", "the same in every message: /customer_id"},
		{`{"userId":"u1","invoiceId":"INV-0042"}`, `{"userId":"u1","invoiceId":"INV-{{seq}}"}`, "", "/invoiceId is now INV-{{seq}}"},
		{`{"id": "evt_1a2", "order": {"id": "UUID"}}`, `{"id": "evt_1a2-{{seq}}", "order": {"id": "{{uuid 4}}"}}`, "", ""},
		{`{"a/b": {"messageId": "UUID"}, "data": {"id": "12"}}`, `{"a/b": {"messageId": "{{id}}"}, "data": {"id": "{{run}}{{seq}}"}}`, "body:/a~1b/messageId", "bigint"},
		{`{"order_id": 1, "items": [{"id": 1, "order_id": 1}]}`, `{"order_id": {{run}}{{seq}}, "items": [{"id": 1, "order_id": {{run}}{{seq}}}]}`, "", ""},
		{`[{"sum": 1.50, "shipment_ref": "s"}]`, `[{"sum": 1.50, "shipment_ref": "s{{seq}}"}]`, "", ""},
		{`{"paid": 1, "id": null, "a_id": 1.5, "b_id": "a\"", "c_id": ""}`, "", "", "no field looks like an id"},
		{`{"n": {{seq}}}`, "", "", "copied unchanged"},
		{`{"id": 12.0, "customer_id": 7}`, `{"id": {{run}}{{seq}}.0, "customer_id": 7}`, "", ""},
		{`{"email": "a@b.c", "id": "UUID"}`, `{"email": "a@b.c", "id": "{{id}}"}`, "body:/id", "the same in every message: /email"},
		{`7`, "", "", "no field looks like an id"},
	} {
		path := filepath.Join(t.TempDir(), "sample.json")
		writeTestFile(t, path, strings.ReplaceAll(tt.sample, "UUID", sampleUUID))
		if tt.want == "" {
			tt.want = tt.sample
		}
		if s := must.Get(readSample(path, "billing.invoices"))(t); s.body != tt.want || s.idPlace != tt.idPlace || !strings.Contains(strings.Join(s.notes, "\n"), tt.note) {
			t.Errorf("%s: %+v, want %+v", tt.sample, s, tt)
		}
	}
}
