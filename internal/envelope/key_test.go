package envelope

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// render writes a key as a message template does.
func render(template, run string, seq int64) string {
	id, number := Identity{Run: run, Seq: seq}.UUID(time.Now()), strconv.FormatInt(seq, 10)
	values := map[string]string{"id": id.String(), "seq": number, "order": number, "run": strconv.FormatInt(id.RunNumber(), 10)}
	return placeholderPattern.ReplaceAllStringFunc(template, func(value string) string { return values[placeholderPattern.FindStringSubmatch(value)[1]] })
}

func TestKey_matchesOnlyItsTemplate(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		template, key string
		want          int64
	}{
		{"{{seq}}", "0", 0}, {"{{seq}}", "41", 41}, {"order-{{ order }}/a", "order-7/a", 7}, {"9{{seq}}", "90", 0},
		{"{{seq}}", "007", NoSeq}, {"{{seq}}", "-1", NoSeq}, {"{{seq}}", "+1", NoSeq}, {"{{seq}}", "", NoSeq}, {"{{seq}}", "1.0", NoSeq},
		{"{{seq}}", "9999999999999", NoSeq}, {"order-{{seq}}", "7", NoSeq}, {"{{seq}}/a", "7", NoSeq},
		{"a1{{seq 3}}", "a1000", 0}, {"a1{{seq 3}}", "a1070", 70}, {"a1{{seq 3}}", "a11234", 1234}, {"a1{{seq 3}}", "a170", NoSeq}, {"a1{{seq 3}}", "a10123", NoSeq},
		{"", render("{{id}}", "r", 5), 5}, {"a-{{id}}", render("a-{{id}}", "r", 5), 5}, {"a-{{id}}", render("a-{{id}}", "earlier", 5), NoSeq},
		{"{{run}}{{seq}}", render("{{run}}{{seq}}", "r", 5), 5}, {"{{run}}{{seq}}", render("{{run}}{{seq}}", "earlier", 5), NoSeq},
	} {
		if got := must.Get(ParseKey(row.template))(t).Matcher("r")(row.key); got != row.want {
			t.Errorf("%q with %q: %d, want %d", row.template, row.key, got, row.want)
		}
	}
}

func TestParseKey_rejectsNonUniqueTemplates(t *testing.T) {
	t.Parallel()
	for _, template := range []string{"order", "{{run}}", "{{sku}}", "{{int 1 1000}}", "{{uuid}}", "{{seq}}-{{sku}}", "{{seq}}{{order}}", "{{seq 0}}", "{{seq 13}}", "{{id 3}}", "{{seq}", "{{seq}}{{run"} {
		if _, err := ParseKey(template); !errors.Is(err, ErrBadKey) {
			t.Errorf("%q: %v", template, err)
		}
	}
}

func FuzzKey(f *testing.F) {
	f.Add("order-{{seq}}", uint32(7))
	f.Add("{{ run }}{{order}}0{{run}}", uint32(0))
	f.Add("207{{seq 7}}", uint32(10))
	f.Add("{a}{{id}}}", uint32(1))
	f.Fuzz(func(t *testing.T, template string, seq uint32) {
		k, err := ParseKey(template)
		if err != nil || strings.TrimSpace(template) == "" {
			return
		}
		if key := k.Format("r", int64(seq), render("{{id}}", "r", int64(seq))); k.Matcher("r")(key) != int64(seq) {
			t.Errorf("%q gives %q for %d, which matches %d", template, key, seq, k.Matcher("r")(key))
		}
	})
}
