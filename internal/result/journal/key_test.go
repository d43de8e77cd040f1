package journal

import (
	"testing"
	"time"

	"spillway/internal/envelope"
)

func TestKeyTemplate_matchesDoneQuery(t *testing.T) {
	t.Parallel()
	id := envelope.Identity{Run: "run", Seq: 42}.MessageID(time.Now())
	for _, template := range []KeyTemplate{"{{seq}}", "order-{{ order }}", "{{run}}{{seq}}", "{{run}}/{{id}}"} {
		if key := template.Format("run", 42, id); template.sequence("run", key) != 42 {
			t.Errorf("%s gives %q, which does not match message 42", template, key)
		}
	}
}

func TestIndexWord(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]int{
		"50": 0, "order=50.": 6, `{"id":50}`: 6, "150 500 x50 50ms 50": 17, "order-50: failed": 6,
		"04:05:50 0.50 50.1 10.50.0.1": -1, "": -1,
	} {
		if got := indexWord([]byte(line), []byte("50")); got != want {
			t.Errorf("%q: %d, want %d", line, got, want)
		}
	}
}
