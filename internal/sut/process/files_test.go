package process

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestWriteFiles_keepsUsersFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, ".env")
	read := func(path string) string { return string(must.Get(os.ReadFile(path))(t)) }
	p := &profile.UserService{Files: map[string]string{".env": "t"}, Templates: map[string]string{".env": "{{amqp_password}} {{management}}"}}
	servers := &Servers{Broker: url.URL{Scheme: "amqp", User: url.UserPassword("u", "secret")}, Management: "http://u:secret@h:1/"}
	must.Do(t, os.WriteFile(path, []byte("mine"), 0o644))

	files := must.Get(WriteFiles(p, servers, InDir(dir)))(t)
	if mode := must.Get(os.Stat(path))(t).Mode(); read(path) != "secret http://h:1" || mode != 0o600 {
		t.Errorf("rendered %q with mode %v", read(path), mode)
	}
	if _, err := WriteFiles(p, servers, InDir(dir)); err == nil || !strings.Contains(err.Error(), "in use by another run") {
		t.Errorf("a second run: %v", err)
	}
	must.Do(t, files.Remove())
	if left := must.Get(os.ReadDir(dir))(t); read(path) != "mine" || len(left) != 1 {
		t.Errorf("afterwards: %q in %v, want only the user's file", read(path), left)
	}

	files = must.Get(WriteFiles(p, servers, InDir(dir)))(t)
	must.Do(t, os.WriteFile(path, []byte("edited"), 0o644))
	if err := files.Remove(); err == nil || read(path) != "edited" || read(filepath.Join(stashOf(path), "original")) != "mine" {
		t.Errorf("after an edit during the run: %v, %q; want an error, and both versions", err, read(path))
	}
}

func TestCheck_reportsMissingDirectoryAndTemplate(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{Service: profile.UserService{Dir: "no-such-dir", Files: map[string]string{"a.yml": "no-such-file"}}}
	var found []string
	Check(nil)(p, func(path, message string) { found = append(found, path+": "+message) })
	if len(found) != 2 || !strings.HasPrefix(found[0], "service.dir: there is no directory") || !strings.HasPrefix(found[1], "service.files.a.yml: there is no template") {
		t.Errorf("problems %q", found)
	}
}
