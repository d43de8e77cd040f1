package loader

import (
	"errors"
	"slices"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/testutil/must"
)

func TestParse_precedence(t *testing.T) {
	t.Parallel()
	source := profile.Source{Name: "mine", Data: []byte("name: mine\nload: {rate: 1, duration: 1s}\n")}
	rate := func(value string) []profile.Set { return []profile.Set{{Path: "load.rate", Value: value}} }
	for want, o := range map[float64]Overrides{
		1: {},
		2: {Environment: rate("2")},
		3: {Environment: rate("2"), Sets: []string{"load.rate=3"}},
		4: {Environment: rate("2"), Sets: []string{"load.rate=3"}, Flags: rate("4")},
	} {
		if got := must.Get(Parse(source, o))(t).Load.Rate; got != want {
			t.Errorf("%+v: load.rate = %v, want %v", o, got, want)
		}
	}
}

func TestParse_suggestsFlagsThatWork(t *testing.T) {
	t.Parallel()
	o := Overrides{Sets: []string{"workers.prefetch=4", "workers.concurrency=8"}, Shortcuts: map[string]string{"workers.prefetch": "prefetch"}}
	_, err := Parse(must.Get(Resolve("outage", nil))(t), o)
	refused, ok := errors.AsType[*RefusedError](err)
	if want := []string{"--prefetch 8", "--set workers.concurrency=4"}; !ok || !slices.Equal(refused.Flags, want) || exit.Code(err) != result.ExitUsage {
		t.Errorf("exit %d with %v, want the flags %q", exit.Code(err), err, want)
	}
}
