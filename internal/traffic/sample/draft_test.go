package sample

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

const sampleUUID = "3F2B8C1E-7A44-4D1B-9C55-0E6F1A2B3C4D"

func TestRead_proposesIDAndKey(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ sample, want, idPlace, note string }{
		{`{"id": "UUID", "customer_id": 7}`, `{"id": "{{id}}", "customer_id": 7}`, "body:/id", "the same in every message: /customer_id"},
		{`{"userId":"u1","invoiceId":"INV-0042"}`, `{"userId":"u1","invoiceId":"INV-{{seq 4}}"}`, "", "/invoiceId is now INV-{{seq 4}}"},
		{`{"id": "evt_1a2", "order": {"id": "UUID"}}`, `{"id": "evt_1a{{seq}}", "order": {"id": "{{uuid 4}}"}}`, "", ""},
		{`{"a/b": {"messageId": "UUID"}, "data": {"id": "12"}}`, `{"a/b": {"messageId": "{{id}}"}, "data": {"id": "207{{seq 7}}"}}`, "body:/a~1b/messageId", ""},
		{`{"order_id": 1, "items": [{"id": 1, "order_id": 1}]}`, `{"order_id": 207{{seq 7}}, "items": [{"id": 1, "order_id": 207{{seq 7}}}]}`, "", ""},
		{`[{"sum": 1.50, "shipment_ref": "s"}]`, `[{"sum": 1.50, "shipment_ref": "s{{seq}}"}]`, "", ""},
		{`{"paid": 1, "id": null, "a_id": 1.5, "b_id": "a\"", "c_id": ""}`, "", "", "no field looks like an id"},
		{`{"n": {{seq}}}`, "", "", "copied unchanged"},
		{`{"id": 12.0, "customer_id": 7}`, `{"id": 207{{seq 7}}.0, "customer_id": 7}`, "", ""},
		{`{"email": "a@b.c", "id": "UUID"}`, `{"email": "a@b.c", "id": "{{id}}"}`, "body:/id", "the same in every message: /email"},
		{`{"dataset_id": "EGAD74900000101"}`, `{"dataset_id": "EGAD7490{{seq 7}}"}`, "", ""},
		{`{"invoice_number": "12345678"}`, `{"invoice_number": "207{{seq 5}}"}`, "", ""},
		{`{"id": 990000000000017}`, `{"id": 99000207{{seq 7}}}`, "", ""},
		{`{"id": "01ARZ3NDEKTSV4RRFFQ69G5FAV"}`, `{"id": "01ARZ3NDEKTSV4RRFFQ{{seq 7}}"}`, "", ""},
		{`{"id": "9c1b0e7f3a2d4c58b6e1f0a9d8c7b6a5", "cluster": "UUID"}`, `{"id": "{{uuid hex}}", "cluster": "` + sampleUUID + `"}`, "", "the same in every message: /cluster"},
		{`{"feed_id": 1, "hash": "A94A8FE5CCB19BA61C4C0873D391E987982FBBD3"}`, `{"feed_id": 1, "hash": "A94A8FE5CCB19BA61C4C0873D391E9879{{seq 7}}"}`, "", ""},
		{`{"order_id": "UUID", "lines": [{"parent": "UUID"}]}`, `{"order_id": "3F2B8C1E-7A44-4D1B-9C55-0E6F1{{seq 7}}", "lines": [{"parent": "3F2B8C1E-7A44-4D1B-9C55-0E6F1{{seq 7}}"}]}`, "", ""},
		{`{"customer_id": "c1", "invoice_uid": "b5"}`, `{"customer_id": "c1", "invoice_uid": "b{{seq}}"}`, "", ""},
		{`7`, "", "", "no field looks like an id"},
	} {
		path := filepath.Join(t.TempDir(), "sample.json")
		must.Do(t, os.WriteFile(path, []byte(strings.ReplaceAll(tt.sample, "UUID", sampleUUID)), 0o600))
		if tt.want == "" {
			tt.want = tt.sample
		}
		if s := must.Get(Read(path, Service{Subject: "billing.invoices"}))(t); s.Body != tt.want || s.IDPlace != tt.idPlace || !strings.Contains(strings.Join(s.Notes, "\n"), tt.note) {
			t.Errorf("%s: %+v, want %+v", tt.sample, s, tt)
		}
	}
}

func TestPropose_numberOfRunningServiceDiffersBetweenRuns(t *testing.T) {
	t.Parallel()
	if got := propose(`{"id": 1}`, Service{Running: true}).Body; got != `{"id": {{run}}{{seq}}}` {
		t.Errorf("got %s", got)
	}
}
