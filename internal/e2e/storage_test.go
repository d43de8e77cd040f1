//go:build linux && servers

package e2e

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// storage receives a run's upload.
type storage struct {
	*httptest.Server
	uploads chan map[string]string // the files of an archive, by their paths in it
}

func newStorage(t *testing.T) *storage {
	t.Helper()
	s := &storage{uploads: make(chan map[string]string, 1)}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		files, err := unpack(r.Body)
		if err != nil || r.Method != http.MethodPut {
			t.Errorf("%s of no archive: %v", r.Method, err)
			w.WriteHeader(http.StatusBadRequest)
		}
		s.uploads <- files
	}))
	t.Cleanup(s.Close)
	return s
}

func unpack(archive io.Reader) (map[string]string, error) {
	zipped, err := gzip.NewReader(archive)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for from := tar.NewReader(zipped); ; {
		head, err := from.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		text, err := io.ReadAll(from)
		if err != nil {
			return nil, err
		}
		files[head.Name] = string(text)
	}
}

// files returns the files that a finished run uploaded.
func (s *storage) files(t *testing.T) map[string]string {
	t.Helper()
	select {
	case files := <-s.uploads:
		return files
	default:
		t.Fatal("nothing was uploaded")
		return nil
	}
}
