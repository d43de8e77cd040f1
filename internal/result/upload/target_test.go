package upload

import (
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func TestParse_rejectsInvalidURLs(t *testing.T) {
	t.Parallel()
	const s3 = "https://b.s3.test/o?X-Amz-Algorithm=AWS4-HMAC-SHA256"
	for text, want := range map[string]error{
		"":                             errInvalidURL,
		"b.s3.test/secret":             errInvalidURL,
		"s3://bucket/secret":           errInvalidURL,
		"https:///secret":              errInvalidURL,
		"https://b.s3.test/%zz?secret": errInvalidURL,
		"http://b.s3.test/o?secret":    errPlainHTTP,
		s3:                             errNoSignature,
		s3 + "&X-Amz-Signature=secret&X-Amz-SignedHeaders=content-type%3Bhost": errHeaders,
		s3 + "&X-Amz-Signature=secret&X-Amz-SignedHeaders=host":                errInvalidExpiry,
	} {
		if _, err := Parse(text); !errors.Is(err, want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: error %v, want %v", text, err, want)
		}
	}
}

func TestParse_readsExpiry(t *testing.T) {
	t.Parallel()
	end := time.Date(2030, 1, 1, 1, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"https://b.s3.test/o?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Date=20300101T000000Z&X-Amz-Expires=3600&X-Amz-SignedHeaders=host&X-Amz-Signature=0":     end,
		"https://g.test/b/o?X-Goog-Algorithm=GOOG4-RSA-SHA256&X-Goog-Date=20300101T000000Z&X-Goog-Expires=3600&X-Goog-SignedHeaders=host&X-Goog-Signature=0": end,
		"https://g.test/b/o?GoogleAccessId=me@g.test&Expires=1893459600&Signature=0":                                                                         end,
		"https://user:word@files.test/o": {},
		"http://127.0.0.1:9000/b/o":      {},
	} {
		if got := must.Get(Parse(text))(t); !got.Expiry().Equal(want) {
			t.Errorf("%s: until %v, want %v", text, got.Expiry(), want)
		}
	}
}
