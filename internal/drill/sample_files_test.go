package drill

import (
	"path/filepath"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result/upload"
	"spillway/internal/sys/fspath"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

func TestWriteTemplates_keepsSamplesOutOfUploads(t *testing.T) {
	t.Parallel()
	references := t.TempDir()
	dir := filepath.Join(references, "sample")
	paths := must.Get(writeTemplates(t.Context(), dir, []string{`{"name": "private"}`}))(t)

	p := &profile.Profile{Message: profile.Message{Body: traffic.PrivateName(paths[0])}}
	kept := must.Get(must.Get(traffic.Files{}.With(paths))(t).Keep(dir, p))(t)

	for _, path := range []string{paths[0], filepath.Join(dir, kept.Message.Body)} {
		if !fspath.Exists(path) || filepath.Base(filepath.Dir(path)) != upload.DirPrivate {
			t.Errorf("%s is missing, or would be uploaded", path)
		}
	}
}
