package upload

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/testutil/leaktest"
	"spillway/internal/testutil/must"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// signed is an object name with an S3 presigned query. The name has an escape that must be
// preserved.
const signed = "/runs%2F1.tar.gz?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=ID%2F20300101&X-Amz-Date=20300101T000000Z&X-Amz-Expires=60" +
	"&X-Amz-SignedHeaders=host&X-Amz-Signature=secret"

// files is the content of a directory, by path.
var files = map[string]string{"result.json": "{}\n", "latency/confirm.hlog": strings.Repeat("a,b\n", 50_000), "stack-logs/empty.log": ""}

func folder(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		must.Do(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

// storage is a fake S3 that accepts a valid PUT, and responds to anything else with 501.
type storage struct {
	*httptest.Server
	asked atomic.Int64
	last  atomic.Pointer[[]byte] // the last complete body received
}

func newStorage(t *testing.T, answer func(w http.ResponseWriter, r *http.Request, try int64)) *storage {
	t.Helper()
	s := &storage{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		try := s.asked.Add(1)
		names := slices.Sorted(maps.Keys(r.Header))
		if r.Method != http.MethodPut || r.RequestURI != signed || r.ContentLength <= 0 || !slices.Equal(names, []string{"Content-Length", "Expect", "User-Agent"}) {
			t.Errorf("the request is %s %s with %d bytes and the headers %q", r.Method, r.RequestURI, r.ContentLength, names)
			w.WriteHeader(http.StatusNotImplemented)
			return
		}
		answer(w, r, try)
	}))
	t.Cleanup(s.Close)
	return s
}

// take reads the body and responds with an empty success.
func (s *storage) take(_ http.ResponseWriter, r *http.Request, _ int64) {
	if text, err := io.ReadAll(r.Body); err == nil {
		s.last.Store(&text)
	}
}

func (s *storage) target(t *testing.T) *Target {
	t.Helper()
	to := must.Get(Parse(s.URL + signed))(t)
	to.backoff = time.Millisecond
	return to
}

// unpack returns the contents of an archive.
func unpack(t *testing.T, archive []byte) map[string]string {
	t.Helper()
	all := map[string]string{}
	for from := tar.NewReader(must.Get(gzip.NewReader(bytes.NewReader(archive)))(t)); ; {
		head, err := from.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		must.Do(t, err)
		all[head.Name] = string(must.Get(io.ReadAll(from))(t))
	}
}

func TestSend_uploadsDirectoryAsArchive(t *testing.T) {
	t.Parallel()
	var s *storage
	s = newStorage(t, func(w http.ResponseWriter, r *http.Request, try int64) { s.take(w, r, try) })
	dir := folder(t)
	must.Do(t, os.Mkdir(filepath.Join(dir, DirPrivate), 0o755))
	must.Do(t, os.WriteFile(filepath.Join(dir, DirPrivate, "seed.sql"), nil, 0o600))
	must.Do(t, s.target(t).Send(t.Context(), dir, "run-1"))
	want := map[string]string{}
	for name, text := range files {
		want["run-1/"+name] = text
	}
	if got := unpack(t, *s.last.Load()); !maps.Equal(got, want) {
		t.Errorf("the archive holds %q", slices.Sorted(maps.Keys(got)))
	}
	if left := must.Get(os.ReadDir(dir))(t); len(left) != len(files)+1 {
		t.Errorf("the folder has %v, want what was there before", left)
	}
}

func TestSend_retriesBusyStorage(t *testing.T) {
	t.Parallel()
	var s *storage
	s = newStorage(t, func(w http.ResponseWriter, r *http.Request, try int64) {
		switch try {
		case 1:
			w.WriteHeader(http.StatusServiceUnavailable)
		case 2:
			_, _ = io.CopyN(io.Discard, r.Body, 10)
			panic(http.ErrAbortHandler) // the connection drops midway
		default:
			s.take(w, r, try)
		}
	})
	must.Do(t, s.target(t).Send(t.Context(), folder(t), "run-1"))
	if got := unpack(t, *s.last.Load()); s.asked.Load() != 3 || len(got) != len(files) {
		t.Errorf("after %d tries the archive holds %d files, want 3 and all", s.asked.Load(), len(got))
	}
}

func TestSend_errorHasReasonButNoURL(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		status int
		code   string
		tries  int64
		want   string
	}{
		"another signature":       {http.StatusForbidden, "SignatureDoesNotMatch", 1, "the server responded 403 Forbidden (SignatureDoesNotMatch); check that the URL was presigned for PUT"},
		"another region":          {http.StatusTemporaryRedirect, "TemporaryRedirect", 1, "the server responded 307 Temporary Redirect (TemporaryRedirect); presign a URL for the host"},
		"another host":            {http.StatusFound, "", 1, "the server responded 302 Found; presign a URL for the host"},
		"something else":          {http.StatusBadRequest, "", 1, "the server responded 400 Bad Request"},
		"S3's timeout":            {http.StatusBadRequest, "RequestTimeout", maxAttempts, "the server responded 400 Bad Request (RequestTimeout)"},
		"a storage that is down":  {http.StatusInternalServerError, "InternalError", maxAttempts, "the server responded 500 Internal Server Error (InternalError)"},
		"a storage that is asked": {http.StatusTooManyRequests, "SlowDown", maxAttempts, "the server responded 429 Too Many Requests (SlowDown)"},
	} {
		s := newStorage(t, func(w http.ResponseWriter, _ *http.Request, _ int64) {
			w.Header().Set("Location", "/elsewhere") // a path that the storage would reject
			w.WriteHeader(row.status)
			if row.code != "" {
				_, _ = io.WriteString(w, "<Error><Code>"+row.code+"</Code><SignatureProvided>secret</SignatureProvided></Error>")
			}
		})
		err := s.target(t).Send(t.Context(), folder(t), "run-1")
		if err == nil || !strings.HasPrefix(err.Error(), row.want) || strings.Contains(err.Error(), "secret") || s.asked.Load() != row.tries {
			t.Errorf("%s: after %d tries %v, want %d and %q", name, s.asked.Load(), err, row.tries, row.want)
		}
	}
}

func TestSend_unreachableErrorNamesOnlyHost(t *testing.T) {
	t.Parallel()
	s := newStorage(t, nil)
	to := s.target(t)
	s.Close()
	if err := to.Send(t.Context(), folder(t), "run-1"); err == nil || strings.Contains(err.Error(), "X-Amz") || strings.Contains(err.Error(), "tar.gz") {
		t.Errorf("error %v", err)
	}
}

func TestSend_stopsOnCancel(t *testing.T) {
	t.Parallel()
	ctx, end := context.WithCancelCause(t.Context())
	stopped := errors.New("stopped")
	s := newStorage(t, func(_ http.ResponseWriter, r *http.Request, _ int64) {
		_, _ = io.Copy(io.Discard, r.Body) // the server notices a closed connection only after reading the body
		end(stopped)
		<-r.Context().Done()
	})
	if err := s.target(t).Send(ctx, folder(t), "run-1"); !errors.Is(err, stopped) || s.asked.Load() != 1 {
		t.Errorf("after %d tries error %v, want 1 and %v", s.asked.Load(), err, stopped)
	}
}
