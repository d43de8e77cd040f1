package admin_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
)

// In the records, ID stands for the id of the message, and BODY for a copy of its body.
func TestOutputs_hideOnlyWhatMayBeACopy(t *testing.T) {
	t.Parallel()
	const messages, missing = 20, 99
	body := strings.Repeat("x", 200)
	for name, row := range map[string]struct {
		steady, failed, header string
		records                int64 // in steady load; 0 for one per message
		consumed, declared     bool
		doubt                  bool
	}{
		"a heartbeat":                    {steady: `{"status": "alive"}`, failed: `{"status": "alive"}`},
		"a short text":                   {steady: "alive", failed: "alive"},
		"a notice of the failure":        {steady: `{"id": "ID", "status": "ok"}`, failed: `{"id": "ID", "status": "error"}`},
		"a log of every input":           {steady: `{"id": "ID", "data": "BODY"}`, failed: `{"id": "ID", "data": "BODY"}`},
		"parked among the statuses":      {steady: `{"id": "ID", "status": "ok"}`, failed: `{"id": "ID", "status": "ok", "gz": "H4sI"}`, doubt: true},
		"parked without an id":           {steady: "alive", failed: "BODY", doubt: true},
		"parked in an empty field":       {steady: `{"data": ""}`, failed: `{"data": "ID"}`, doubt: true},
		"parked with another status":     {steady: `{"status": "ok", "data": "BODY"}`, failed: `{"status": "failed", "data": "BODY"}`, doubt: true},
		"parked with another code":       {steady: `{"code": 200, "data": "BODY"}`, failed: `{"code": 500, "data": "BODY"}`, doubt: true},
		"parked with a header":           {steady: `{"data": "BODY"}`, failed: `{"data": "BODY"}`, header: "error", doubt: true},
		"a format that hides the status": {steady: "\x01BODY", failed: "\x02BODY", doubt: true},
		"a retry topic that fills a bit": {steady: `{"id": "ID"}`, failed: `{"id": "ID"}`, records: messages/2 - 1, doubt: true},
		"a second stage of the service":  {steady: `{"id": "ID"}`, failed: `{"id": "ID"}`, consumed: true, doubt: true},
		"declared, whatever is in it":    {steady: "alive", failed: "ID BODY", consumed: true, declared: true},
		"declared, and without any id":   {steady: "alive", failed: "BODY", declared: true},
	} {
		record := func(text string, seq int64) *admin.Record {
			id := envelope.Identity{Run: "run", Seq: seq}.MessageID(time.Now())
			return &admin.Record{Value: []byte(strings.NewReplacer("ID", id, "BODY", body).Replace(text))}
		}
		learnt := admin.Fills{}
		admin.LearnOutputs(t.Context(), admin.ScopeOf("run"), admin.Outputs{Learnt: learnt}, func(_ context.Context, s *admin.Strays) error {
			for seq := range cmp.Or(row.records, messages) {
				s.AddRecord("status", true, record(row.steady, seq))
			}
			return nil
		})
		outputs := admin.Outputs{Steady: learnt.Filled(messages), BodyBytes: len(body)}
		if row.declared {
			outputs.Declared = []string{"status"}
		}
		c, err := admin.FindStrays(t.Context(), admin.ScopeOf("run"), admin.Contents{}, outputs, func(_ context.Context, s *admin.Strays) error {
			if row.consumed {
				s.Consumed("status")
			}
			failed := record(row.failed, missing)
			if row.header != "" {
				failed.Headers = map[string][]byte{row.header: nil}
			}
			s.AddRecord("status", false, failed)
			return nil
		})
		text := fmt.Sprint(err, c.Doubts(func(seq int64) bool { return seq != missing }))
		if strings.Contains(text, "put under service: outputs: [status]") != row.doubt {
			t.Errorf("%s: %s; want a doubt: %v", name, text, row.doubt)
		}
	}
}
