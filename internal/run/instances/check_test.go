package instances

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	const plain = "name: a\nload: {rate: 100, duration: 20s}\n"
	for text, want := range map[string]string{
		plain:                                  "",
		plain + "publish: {mode: outbox}":      "publish.mode: outbox writes to the database from one process",
		plain + "network: {broker_delay: 1ms}": "network: network delays and faults do not apply",
		plain + "workers: {processes: 1}\nfaults: [{kind: workers.freeze, from: 1s, for: 1s}]": "faults.0.kind: workers.freeze applies only to processes",
		plain + "effect: {kind: http}":                                                      "effect.url: this service is local to the lead's machine",
		plain + "effect: {kind: http, url: 'http://127.0.0.1:1/'}":                          "effect.url: this service is local to the lead's machine",
		plain + "effect: {kind: http, url: 'http://orders.test/'}":                          "",
		"name: a\nload: {mode: closed, duration: 20s, bad: [{kind: bad-json, share: 0.1}]}": "load.bad: supports at most one load instance",
	} {
		_, err := profile.Parse(profile.Source{Data: []byte(text)}, nil, Check(2, 2))
		if (err == nil && want != "") || (err != nil && (want == "" || !strings.Contains(err.Error(), want))) {
			t.Errorf("%s\n%v, want %q", text, err, want)
		}
	}
}

func TestPack_roundTrip(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(home, "days"), 0o700))
	must.Do(t, os.WriteFile(filepath.Join(home, "days", "mon.csv"), []byte("time_s\n1\n2.5\n"), 0o600))
	for _, text := range []string{
		"name: a\nload: {rate: 100, duration: 20s}\n", "name: a\nload: {duration: 10s, shape: [{kind: replay, file: days/mon.csv}]}\n",
	} {
		files := traffic.Files{}
		sent := must.Get(profile.Parse(profile.Source{Data: []byte(text)}, nil, files.Reader(home)))(t)
		packed, named, err := Pack(sent, files)
		must.Do(t, err)
		got, there, err := unpack(packed, named)
		if err != nil || !bytes.Equal(profile.Marshal(got), profile.Marshal(sent)) || !reflect.DeepEqual(there.UsedBy(got), files.UsedBy(sent)) {
			t.Errorf("%v: got\n%+v with %+v, want\n%+v with %+v", err, got, there.UsedBy(got), sent, files.UsedBy(sent))
		}
	}
}
