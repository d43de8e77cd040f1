package broker_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/testutil/must"
)

func TestDialFirst_rotatesAddresses(t *testing.T) {
	t.Parallel()
	var turn atomic.Uint64
	var got []string
	for range 4 {
		one, err := broker.DialFirst(t.Context(), []string{"a", "away", "c"}, &turn, func(address string) (string, error) {
			if address == "away" {
				return "", errors.New(address)
			}
			return address, nil
		})
		must.Do(t, err)
		got = append(got, one)
	}
	if want := []string{"a", "c", "c", "a"}; !slices.Equal(got, want) {
		t.Errorf("connected to %v, want %v", got, want)
	}
}

func TestDialFirst_joinsErrorsUntilCancelled(t *testing.T) {
	t.Parallel()
	var turn atomic.Uint64
	all := []error{errors.New("one"), errors.New("two"), errors.New("three")}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := broker.DialFirst(ctx, all, &turn, func(why error) (int, error) {
		if errors.Is(why, all[1]) {
			cancel()
		}
		return 0, why
	})
	if !errors.Is(err, all[0]) || !errors.Is(err, all[1]) || err.Error() != "one; two" {
		t.Errorf("got %v", err)
	}
}
