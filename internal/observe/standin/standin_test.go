package standin

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"spillway/internal/envelope"
	"spillway/internal/observe/attribution"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/effects"
)

func watch(t *testing.T, tally *Tally) {
	t.Helper()
	key := must.Get(envelope.ParseKey("order-{{seq}}"))(t)
	tally.Watch(attribution.NewNames("run", []envelope.Key{key}, func() int64 { return 100 }, nil).FindEncoded)
}

func dependency(t *testing.T, cfg DependencyConfig) *Dependency {
	t.Helper()
	d := must.Get(StartDependency(cfg))(t)
	t.Cleanup(func() { _ = d.Close() })
	watch(t, d.Tally)
	return d
}

// call sends a request on a new connection. Its text has the method, the URL, the key and the body, separated by "|".
func call(t *testing.T, d *Dependency, text string, header ...string) (*http.Response, string, error) {
	t.Helper()
	parts := strings.SplitN(text, "|", 4)
	r := must.Get(http.NewRequestWithContext(t.Context(), parts[0], d.URL+parts[1], strings.NewReader(parts[3])))(t)
	r.Close = true
	for pair := range slices.Chunk(append(header, "Key", parts[2]), 2) {
		r.Header.Set(pair[0], pair[1])
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	return response, string(must.Get(io.ReadAll(response.Body))(t)), nil
}

func TestDependency_countsEffects(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		calls string
		want  effects.Count
	}{
		"no key":           {"POST|/a||order-7 POST|/a||order-7", effects.Count{Effects: 2, Repeats: 1}},
		"the same key":     {"POST|/a|k|order-7 POST|/a|k|order-7,retry", effects.Count{Effects: 1, Keyed: true}},
		"a new key":        {"POST|/a|k|order-7 POST|/a|l|order-7 POST|/b||order-7", effects.Count{Effects: 3, Repeats: 1, Keyed: true}},
		"different calls":  {"POST|/a|k|order-7 POST|/b|k|order-7 POST|/a||order-7,b", effects.Count{Effects: 3}},
		"PUT":              {"PUT|/order-7||a PUT|/order-7||b", effects.Count{Effects: 1}},
		"GET":              {"GET|/order-7||", effects.Count{}},
		"only in the key":  {"POST|/a|order-7|", effects.Count{Effects: 1, Keyed: true}},
		"after an escape":  {`POST|/a||x=%22order%2D7%22 POST|/a||"a\norder-7"`, effects.Count{Effects: 2}},
		"in a longer word": {"POST|/a||reorder-7,order-77", effects.Count{}},
	} {
		d := dependency(t, DependencyConfig{Key: envelope.IDPlace{Header: "key"}})
		for text := range strings.FieldsSeq(row.calls) {
			_, _, err := call(t, d, text) //nolint:bodyclose // call does
			must.Do(t, err)
		}
		if got := d.Count(7); got != row.want {
			t.Errorf("%s: %+v, want %+v", name, got, row.want)
		}
	}
}

func TestDependency_respondsAndLimitsUnzippedBody(t *testing.T) {
	t.Parallel()
	d := dependency(t, DependencyConfig{Response: `{"id": "ch_{{seq}}"}`, Headers: map[string]string{"X-Product": "p"}})
	var zipped bytes.Buffer
	w := must.Get(gzip.NewWriterLevel(&zipped, gzip.BestSpeed))(t)
	must.Get(io.WriteString(w, "order-7"+strings.Repeat(" ", MaxBytes)+"order-8"))(t)
	must.Do(t, w.Close())
	response, body, err := call(t, d, "POST|/||"+zipped.String(), "Content-Encoding", "gzip") //nolint:bodyclose // call does
	must.Do(t, err)
	if body != `{"id": "ch_7"}` || response.Header.Get("X-Product") != "p" || response.Header.Get("Content-Type") != "application/json" {
		t.Errorf("response %q with %v", body, response.Header)
	}
	if d.Totals() != (Totals{Named: 1, TooLarge: 1}) || d.Count(8).Effects != 0 || !strings.HasPrefix(d.URL, "http://127.0.0.1:") {
		t.Errorf("totals %+v at %s", d.Totals(), d.URL)
	}
}

func TestDependency_refusalHasHeaders(t *testing.T) {
	t.Parallel()
	for status, remote := range map[int]profile.Remote{http.StatusTooManyRequests: {Busy: 1}, http.StatusServiceUnavailable: {Down: 1}} {
		d := dependency(t, DependencyConfig{Remote: remote, Headers: map[string]string{"Retry-After": "1", "Content-Encoding": "gzip"}})
		response, _, err := call(t, d, "POST|/||order-7") //nolint:bodyclose // call does
		must.Do(t, err)
		if response.StatusCode != status || response.Header.Get("Retry-After") != "1" {
			t.Errorf("status %d with %v, want %d with Retry-After", response.StatusCode, response.Header, status)
		}
	}
}

func TestDependency_losesResponseAfterTheEffect(t *testing.T) {
	t.Parallel()
	d := dependency(t, DependencyConfig{})
	d.LoseResponses()
	if _, _, err := call(t, d, "POST|/||order-7"); err == nil || d.Count(7).Effects != 1 || d.LostResponses() != 1 { //nolint:bodyclose // call does
		t.Errorf("error %v, effects %+v, %d lost", err, d.Count(7), d.LostResponses())
	}
}

func TestLosses_outlastRetriesOfOneMessagePerEndpoint(t *testing.T) {
	t.Parallel()
	d := &Dependency{}
	d.LoseResponses()
	now := d.losses.since
	lose := func(path string, seq int64, calls int) (lost int) {
		for range calls {
			if d.losses.lose(httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, http.NoBody), seq, now) {
				lost++
			}
		}
		return lost
	}
	if d.EndLosses(now.Add(2 * nextVictimTimeout)) {
		t.Error("it ended before the first call")
	}
	if got := []int{lose("/a/1", 1, 9), lose("/a/2", 2, 9), lose("/b", 1, 9), lose("/b", 2, 2)}; !slices.Equal(got, []int{maxLost, 0, 0, 2}) {
		t.Errorf("lost %v", got)
	}
	if d.EndLosses(now.Add(lossTimeout)) || !d.EndLosses(now.Add(lossTimeout+time.Second)) || lose("/c", 3, 1) > 0 {
		t.Error("it did not end with the time of its last victim")
	}
}

func TestMail_countsEffects(t *testing.T) {
	t.Parallel()
	const plain = "Subject: a\n\norder-7"
	encoded := base64.StdEncoding.EncodeToString([]byte("your order-7"))
	multipart := func(boundary string) string {
		return strings.ReplaceAll("Content-Type: multipart/mixed; boundary=@\n\n--@\n\nhello\n--@\nContent-Transfer-Encoding: base64\n"+
			"Content-Type: text/html; charset=koi8-r\n\n"+encoded+"\n--@--", "@", boundary)
	}
	for name, row := range map[string]struct {
		mails  []string
		want   effects.Count
		totals Totals
	}{
		"twice":             {[]string{"Message-ID: <1@a>\n" + plain, "Message-ID: <2@a>\n" + plain}, effects.Count{Effects: 2, Repeats: 1, Keyed: true}, Totals{Named: 2}},
		"same Message-ID":   {[]string{"Message-ID: <1@a>\n" + plain, "Message-ID: <1@a>\n" + plain}, effects.Count{Effects: 1, Keyed: true}, Totals{Named: 2, Absorbed: 1}},
		"different mails":   {[]string{plain, "Subject: b\n\norder-7", "Subject: c\n\nnothing"}, effects.Count{Effects: 2}, Totals{Named: 2, Unnamed: 1}},
		"quoted-printable":  {[]string{"Content-Transfer-Encoding: quoted-printable\n\nord=\ner=2D7"}, effects.Count{Effects: 1}, Totals{Named: 1}},
		"multipart, base64": {[]string{multipart("x"), multipart("y")}, effects.Count{Effects: 2, Repeats: 1}, Totals{Named: 2}},
		"encoded header":    {[]string{"Subject: =?koi8-r?Q?ord?=\n =?UTF-8?B?ZXItNw==?=\n\n"}, effects.Count{Effects: 1}, Totals{Named: 1}},
		"no header":         {[]string{"your order-7"}, effects.Count{Effects: 1}, Totals{Named: 1}},
		"huge":              {[]string{plain + strings.Repeat("\n"+strings.Repeat("x", 1<<16), MaxBytes>>16)}, effects.Count{Effects: 1}, Totals{Named: 1, TooLarge: 1}},
	} {
		m := must.Get(StartMail())(t)
		watch(t, m.Tally)
		for i, mail := range row.mails {
			c := must.Get(smtp.Dial(net.JoinHostPort(m.Host, m.Port)))(t)
			must.Do(t, c.Auth([]sasl.Client{sasl.NewPlainClient("", "u", "p"), sasl.NewLoginClient("u", "p")}[i%2]))
			must.Do(t, c.SendMail("a@example.com", []string{"b@example.com"}, strings.NewReader(mail)))
			must.Do(t, c.Quit())
		}
		if got := m.Count(7); got != row.want || m.Totals() != row.totals || m.Host != "127.0.0.1" {
			t.Errorf("%s: %+v of %+v at %s, want %+v of %+v", name, got, m.Totals(), m.Host, row.want, row.totals)
		}
		must.Do(t, m.Close())
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Transfer-Encoding: base64\r\n\r\nYQ==\r\n--b--"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if mail := decode(data); len(mail.body) > 2*len(data)+1 {
			t.Errorf("%d bytes became %d", len(data), len(mail.body))
		}
	})
}

func TestDependency_keyOfAnotherMessage(t *testing.T) {
	t.Parallel()
	d := dependency(t, DependencyConfig{Key: envelope.IDPlace{Header: "Key"}, Response: "{{seq}}"})
	for _, text := range []string{"POST|/charges|k|order-1", "POST|/charges|k|order-2", "POST|/orders/order-3/charge|k|"} {
		if _, body, err := call(t, d, text); err != nil || body != "1" { //nolint:bodyclose // call does
			t.Errorf("%s gets %q, %v; want the first response", text, body, err)
		}
	}
	taken := effects.Count{KeyTaken: true}
	if d.Count(1).Effects != 1 || d.Count(2) != taken || d.Count(3) != taken || d.Totals().Absorbed != 2 {
		t.Errorf("%+v, %+v, %+v; %+v", d.Count(1), d.Count(2), d.Count(3), d.Totals())
	}
}

func TestDependency_deflate(t *testing.T) {
	t.Parallel()
	d := dependency(t, DependencyConfig{})
	var raw, wrapped bytes.Buffer
	for _, w := range []io.WriteCloser{must.Get(flate.NewWriter(&raw, flate.BestCompression))(t), zlib.NewWriter(&wrapped)} {
		must.Get(io.WriteString(w, strings.Repeat("order-1 ", 50)))(t)
		must.Do(t, w.Close())
	}
	for _, text := range []string{"POST|/a||" + raw.String(), "POST|/b||" + wrapped.String()} {
		_, _, err := call(t, d, text, "Content-Encoding", "deflate") //nolint:bodyclose // call does
		must.Do(t, err)
	}
	if _, _, err := call(t, d, "POST|/token||grant_type=client_credentials"); err != nil || d.Count(1).Effects != 2 || d.Totals().Unnamed != 0 { //nolint:bodyclose // call does
		t.Errorf("%+v, %+v, %v", d.Count(1), d.Totals(), err)
	}
	if _, _, err := call(t, d, `POST|/awards||{"grant_type": "scholarship"}`); err != nil || d.Totals().Unnamed != 1 { //nolint:bodyclose // call does
		t.Errorf("a field that is only named like that of OAuth: %+v, %v", d.Totals(), err)
	}
}
