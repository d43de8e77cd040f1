package frame

import (
	"reflect"
	"strings"
	"testing"
)

// everyProperty is a content header with all 14 properties, among them an empty one and priority 0.
const everyProperty = "\x00\x3c\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\xff\xfc" + "\x01a\x00" + "\x00\x00\x00\x05\x01ks\x00\x07" + "\x01\x00" +
	"\x01c\x01r\x03500\x01m" + "\x00\x00\x01\x9c\xa9\x7c\x00\x7b" + "\x01t\x04shop\x01p\x02cl"

func TestContent_changesOnlyEditedFields(t *testing.T) {
	t.Parallel()
	c, err := SplitContent(everyProperty)
	if user, _ := c.UserID(); err != nil || c.String() != everyProperty || user != "shop" {
		t.Fatalf("%q, user %q, error %v", c.String(), user, err)
	}
	c.DropUserID()
	c.EditHeaders(func(key string) (string, bool) { return key, true }, func(f *Fields) { f.Value("n", nil) })
	want := strings.NewReplacer("\xff\xfc", "\xff\xec", "\x04shop", "", "\x05\x01ks\x00\x07", "\x08\x01ks\x00\x07\x01nV").Replace(everyProperty)
	if c.String() != want {
		t.Errorf("%q, want %q", c.String(), want)
	}
}

func TestContentDeaths(t *testing.T) {
	t.Parallel()
	c, _ := SplitContent(everyProperty)
	c.EditHeaders(func(string) (string, bool) { return "", false }, func(f *Fields) {
		f.Value("x-death", []any{map[string]any{"count": int64(1), "queue": "work", "routing-keys": []any{"a", int64(1), "b"}}, map[string]any{"queue": true}})
	})
	if got, want := c.Deaths(), []Death{{"work", []string{"a", "b"}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func FuzzSplitContent(f *testing.F) {
	f.Add(everyProperty)
	f.Add(everyProperty[:30])
	f.Fuzz(func(t *testing.T, raw string) {
		c, err := SplitContent(raw)
		if err != nil {
			return
		}
		if !strings.HasPrefix(raw, c.String()) {
			t.Errorf("%q became %q", raw, c.String())
		}
		c.Deaths()
		c.TextsOf("k")
		c.EditHeaders(func(key string) (string, bool) { return key, true }, func(*Fields) {})
		if _, err := SplitContent(c.String()); err != nil {
			t.Errorf("%q after an edit: %v", raw, err)
		}
	})
}
