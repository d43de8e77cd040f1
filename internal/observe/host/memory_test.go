package host

import (
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

func TestAvailableBytes_honoursCgroup(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		groups, file, limit string
		want                int64
	}{
		{"0::/\n", "memory.max", "max", 8192},
		{"0::/a\n", "a/memory.max", "1000", 1000},
		{"4:memory:/docker/1\n0::/\n", "memory/memory.limit_in_bytes", "2000", 2000},
		{"4:memory:/\n", "memory/memory.limit_in_bytes", "9223372036854771712", 8192},
	} {
		root := t.TempDir()
		for path, text := range map[string]string{
			"proc/meminfo": "MemTotal: 64 kB\nMemAvailable: 8 kB\n", "proc/self/cgroup": row.groups, "sys/fs/cgroup/" + row.file: row.limit + "\n",
		} {
			must.Do(t, os.MkdirAll(filepath.Dir(filepath.Join(root, path)), 0o700))
			must.Do(t, os.WriteFile(filepath.Join(root, path), []byte(text), 0o600))
		}
		if got := availableBytes(root); got != row.want {
			t.Errorf("%+v: got %d", row, got)
		}
	}
}
