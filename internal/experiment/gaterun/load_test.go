package gaterun

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/loader"
	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

func TestCheckLoadSize(t *testing.T) {
	t.Parallel()
	for load, want := range map[string]string{
		"rate: 20, duration: 4s":                                         "at most 80 messages, and needs 100; load.duration=6s",
		"rate: 99, duration: 1s":                                         "at most 99 messages, and needs 100; load.duration=2s",
		"rate: 20, duration: 5s":                                         "",
		"rate: 20, duration: 4s, warmup: 10s":                            "at most 80 messages, and needs 100; load.duration=6s",
		"rate: 20, duration: 5s, warmup: 330ms":                          "",
		"rate: 20, duration: 4s, arrivals: poisson":                      "at most 80 messages",
		"rate: 20, duration: 4s, warmup: 10s, arrivals: poisson":         "",
		"rate: 20, duration: 4s, shape: [{kind: flat, level: 2}]":        "",
		"rate: 20, duration: 8s, shape: [{kind: ramp}]":                  "at most 80 messages, and needs 100; load.duration=12s",
		"mode: closed, rate: 1, duration: 1s":                            "",
		"backlog: 100, duration: 1s":                                     "",
		"backlog: 99, duration: 1s":                                      "at most 99 messages, and needs 100; load.backlog=120",
		"backlog: 1000, rate: 20, duration: 4s":                          "at most 80 messages",
		"duration: 3s, shape: [{kind: replay, file: two.csv}]":           "at most 2 messages, and needs 100; load.shape=SHAPE",
		"duration: 3s, rate: 1, shape: [{kind: replay, file: many.csv}]": "",
	} {
		dir := t.TempDir()
		gittest.Repository(dir).Write(t, map[string]string{
			"p.yaml":   "name: mine\nload: {" + load + "}\n",
			"two.csv":  "1\n2\n",
			"many.csv": strings.Repeat("1\n", 99) + "2\n",
		})
		profiles := newLoader()
		p := must.Get(profiles.Load(filepath.Join(dir, "p.yaml"), nil, loader.Overrides{}))(t)
		if err := checkLoadSize(&p.Load, profiles.Files, "%s"); errors.Is(err, errSmallLoad) != (want != "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", load, err, want)
		}
	}
}

func newLoader() *loader.Loader {
	return &loader.Loader{Files: traffic.Files{}, Notify: func(string) {}}
}
