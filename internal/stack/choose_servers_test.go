//go:build linux && servers

package stack

import (
	"reflect"
	"testing"

	"spillway/internal/testutil/must"
)

// These tests set the process-wide cache directory, so they cannot run in parallel.

func TestChoose_attachesToRunningStack(t *testing.T) {
	s := newShell(t)
	_, state := s.hold(nil, "--services", "prometheus")
	t.Setenv("XDG_CACHE_HOME", s.cache)
	chosen := must.Get(Choose(t.Context(), Options{Services: []string{Prometheus}, Root: s.root}))(t)
	if !chosen.Attached || !reflect.DeepEqual(chosen.Addresses(), state.Addresses) || chosen.Source != state.Source {
		t.Errorf("chosen %v at %v, want the stack at %v", chosen.Source, chosen.Addresses().Redacted(), state.Addresses.Redacted())
	}
	must.Do(t, chosen.Close(t.Context()))
	if _, ok, err := Attach(t.Context()); !ok || err != nil {
		t.Errorf("after Close the stack is up: %v, %v; want true", ok, err)
	}
}

func TestChoose_startsOwnStackIfServiceMissing(t *testing.T) {
	s := newShell(t)
	s.hold(nil, "--services", "prometheus")
	t.Setenv("XDG_CACHE_HOME", s.cache)
	chosen := must.Get(Choose(t.Context(), Options{Services: []string{PostgreSQL}, Root: s.root}))(t)
	if chosen.Attached || chosen.Versions()[PostgreSQL] == "" {
		t.Errorf("attached %v, versions %v; want a PostgreSQL of its own", chosen.Attached, chosen.Versions())
	}
	must.Do(t, chosen.Close(t.Context()))
}
