package attribution

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"slices"
	"testing"

	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

func deflated(data []byte) string {
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	_, _ = w.Write(data)
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(b.Bytes())
}

func orderNames(tb testing.TB) *Names {
	tb.Helper()
	return NewNames("run", []envelope.Key{must.Get(envelope.ParseKey("order-{{seq}}"))(tb)}, func() int64 { return 100 }, nil)
}

func TestFindEncoded(t *testing.T) {
	t.Parallel()
	names := orderNames(t)
	for _, text := range []string{
		"order-7", "?next=%2Forders%2Forder-7", `"a\norder-7"`, `{"data": "` + base64.StdEncoding.EncodeToString([]byte("???>>> order-7")) + `"}`,
		base64.RawURLEncoding.EncodeToString([]byte("???>>> order-7")), `"Pz8\/IG9yZGVyLTc\u003d"`, "x " + deflated([]byte("order-7")),
	} {
		if got, tooLarge := names.FindEncoded(text); !slices.Equal(got, []int64{7}) || tooLarge {
			t.Errorf("%s names %v, too large %v", text, got, tooLarge)
		}
	}
	half := deflated(make([]byte, MaxExpanded/2+1))
	if _, tooLarge := names.FindEncoded(half + " " + half); !tooLarge {
		t.Error("the parts together have no limit")
	}
}

func FuzzFindEncoded(f *testing.F) {
	f.Add("x^%2F\\u00" + deflated([]byte("order-7")))
	names := orderNames(f)
	f.Fuzz(func(t *testing.T, text string) {
		if got, _ := names.FindEncoded(text); len(got) < len(names.Find(text)) && len(got) == 0 {
			t.Errorf("decoding %q has lost its names", text)
		}
	})
}
