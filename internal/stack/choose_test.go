//go:build linux

package stack

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestChoose_prometheusIsOptional(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		asked  []string
		nodes  int
		needed []string
	}{
		{[]string{RabbitMQ, PostgreSQL, Prometheus}, 0, []string{RabbitMQ, PostgreSQL}},
		{[]string{Prometheus}, 0, []string{Prometheus}},
		{[]string{JetStream, PostgreSQL}, 2, []string{JetStream, "jetstream-2", PostgreSQL}},
	} {
		if got := (Options{Services: row.asked, Nodes: row.nodes}).requiredServices(); !slices.Equal(got, row.needed) {
			t.Errorf("of %v %v are needed, want %v", row.asked, got, row.needed)
		}
	}
}

func TestChoose_noUsableSource(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", openTempDir(t))
	t.Setenv("PATH", t.TempDir()) // no apt, no servers, no docker
	defer func(before string) { sharedDir = before }(sharedDir)
	sharedDir = t.TempDir()
	_, err := Choose(t.Context(), Options{})
	for _, part := range []string{"apt-get is not on PATH", "rabbitmq-server is not on PATH", "docker", Remedy} {
		if !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want %v with %q", err, ErrUnavailable, part)
		}
	}
}

func TestChoose_composeHasNoCluster(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	o := Options{Source: SourceCompose, Nodes: 3}
	t.Setenv("PATH", t.TempDir())
	if _, err := Choose(t.Context(), o); errors.Is(err, ErrNoCluster) || !errors.Is(err, errNoDocker) {
		t.Errorf("without an engine: %v, want %v", err, errNoDocker)
	}
	path := t.TempDir()
	t.Setenv("PATH", path)
	writeProgram(t, filepath.Join(path, "docker"), "#!/bin/sh\n") // a responsive engine
	if _, err := Choose(t.Context(), o); !errors.Is(err, ErrNoCluster) || !errors.Is(err, ErrUnavailable) || strings.Contains(err.Error(), "\n") {
		t.Errorf("with one: %v, want %v in one line", err, ErrNoCluster)
	}
}

func TestChoose_composeWithJetStream(t *testing.T) {
	path := t.TempDir()
	t.Setenv("PATH", path)
	writeProgram(t, filepath.Join(path, "docker"), "#!/bin/sh\n") // a responsive engine
	picked, err := Pick(t.Context(), Options{Source: SourceCompose, Services: []string{JetStream, PostgreSQL}})
	if err != nil || picked.Source != SourceCompose {
		t.Errorf("got %v, %v; want containers", picked, err)
	}
}

func TestAttach_staleSocket(t *testing.T) {
	cache := shortTempDir(t)
	t.Setenv("XDG_CACHE_HOME", cache)
	if _, ok, err := Attach(t.Context()); ok || err != nil {
		t.Errorf("with no socket: %v, %v; want no stack and no error", ok, err)
	}
	listener := must.Get(listenPrivately(t.Context(), must.Get(socketPath(""))(t)))(t)
	listener.Close()
	if _, ok, err := Attach(t.Context()); ok || err != nil {
		t.Errorf("with a dead socket: %v, %v; want no stack and no error", ok, err)
	}
	t.Setenv("XDG_CACHE_HOME", filepath.Join(cache, strings.Repeat("long", 30)))
	if _, ok, err := Attach(t.Context()); ok || err != nil {
		t.Errorf("with a long path: %v, %v; want no stack and no error, since a run needs no socket", ok, err)
	}
	if _, err := socketPath(""); err == nil {
		t.Error("a socket path over the limit is taken")
	}
}
