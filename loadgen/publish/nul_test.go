package publish

import "testing"

func TestSpoil_nulCharacter(t *testing.T) {
	t.Parallel()
	const body = `{"id": "0194e0a2-1b2c-7000-8000-000000000001", "at": "2027-01-01T00:00:00Z", "n": "12", "sku" : "a\"", "tags": ["x"]}`
	const start = `{"id": "0194e0a2-1b2c-7000-8000-000000000001", "at": "2027-01-01T00:00:00Z", `
	for _, c := range []struct {
		field []string
		seq   int64
		want  string
	}{
		{nil, 0, `"n": "12", "sku" : "a\"\u0000", "tags": ["x"]}`},
		{nil, 1, `"n": "12", "sku" : "a\"", "tags": ["x\u0000"]}`},
		{[]string{"n"}, 1, `"n": "12\u0000", "sku" : "a\"", "tags": ["x"]}`},
	} {
		if got, err := (&Bad{Kind: NULCharacter, Field: c.field}).spoil([]byte(body), c.seq); err != nil || string(got) != start+c.want {
			t.Errorf("field %v of message %d: %s, %v", c.field, c.seq, got, err)
		}
	}
	for _, body := range []string{`{"n": 1}`, `<order a="b"/>`} {
		if _, err := (&Bad{Kind: NULCharacter}).Spoil([]byte(body)); err == nil {
			t.Errorf("%s has no text, but was spoilt", body)
		}
	}
}
