package host

import (
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

func TestReadThrottling_cgroupVersions(t *testing.T) {
	t.Parallel()
	const (
		limited = "usage_usec 9\nnr_periods 40\nnr_throttled 7\nthrottled_usec 5\n"
		free    = "nr_periods 0\nnr_throttled 0\nthrottled_time 0\n"
		none    = "usage_usec 9\nuser_usec 9\n"
	)
	for name, row := range map[string]struct {
		groups string
		files  map[string]string // below /sys/fs/cgroup
		want   throttling
	}{
		"a container, version 2":                      {"0::/\n", map[string]string{".": limited}, throttling{40, 7}},
		"a service of the machine, version 2":         {"0::/system.slice/a.service\n", map[string]string{"system.slice/a.service": limited, ".": none}, throttling{40, 7}},
		"a container, version 1":                      {"3:memory:/x\n2:cpu,cpuacct:/docker/1\n0::/\n", map[string]string{"cpu": limited}, throttling{40, 7}},
		"a container of a limited machine, version 1": {"2:cpuacct,cpu:/a\n", map[string]string{"cpu/a": free, "cpu": limited}, throttling{40, 7}},
		"no limit":                        {"2:cpu:/\n0::/\n", map[string]string{"cpu": free, ".": none}, throttling{}},
		"a limit of something else alone": {"2:cpuset:/\n3:cpuacct:/\n", map[string]string{"cpu": limited, ".": limited}, throttling{}},
		"no file to read":                 {"0::/\n", nil, throttling{}},
		"another system":                  {"", map[string]string{".": limited}, throttling{}},
	} {
		root := t.TempDir()
		write := func(path, text string) {
			path = filepath.Join(root, path)
			must.Do(t, os.MkdirAll(filepath.Dir(path), 0o700))
			must.Do(t, os.WriteFile(path, []byte(text), 0o600))
		}
		if row.groups != "" {
			write("proc/self/cgroup", row.groups)
		}
		for dir, text := range row.files {
			write(filepath.Join("sys/fs/cgroup", dir, "cpu.stat"), text)
		}
		if got := readThrottling(root); got != row.want {
			t.Errorf("%s: found %+v, want %+v", name, got, row.want)
		}
	}
}

func TestThrottling_since(t *testing.T) {
	t.Parallel()
	if got := (throttling{140, 32}).since(throttling{40, 7}); got == nil || *got != 0.25 {
		t.Errorf("the share is %v, want a quarter", got)
	}
	for _, before := range []throttling{{140, 32}, {150, 0}, {100, 33}} {
		if got := (throttling{140, 32}).since(before); got != nil {
			t.Errorf("since %+v it is %v, want unknown", before, *got)
		}
	}
}
