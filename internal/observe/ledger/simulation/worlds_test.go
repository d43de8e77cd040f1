package simulation_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// step encodes an action, its target and its variant. The first step of a world holds its rules.
type step [3]byte

// play runs a world, and returns an error if the ledger disagrees with it.
func play(steps []step, story func(string, ...any)) error {
	w := newWorld(steps[0])
	w.story = story
	for _, s := range steps[1:] {
		w.pass(time.Duration(s[1]) * time.Duration(s[2]) / 16 * time.Millisecond)
		if s[0]%16 < 14 { // these steps usually change something
			w.moved = w.now
		}
		switch s[0] % 16 {
		case 0, 1, 2:
			w.arrive(s[2])
		case 3, 4, 5, 6:
			w.publish(s[1], s[2])
		case 7, 8, 9:
			w.deliver(s[1], s[2])
		case 10, 11, 12:
			w.handle(s[1], s[2])
		case 13:
			w.kill(s[1], s[2])
		case 14:
			if s[2]%4 > 0 {
				w.redrive(s[1])
			} else if err := w.redriveAll(uint32(s[1]) << 24); err != nil {
				return err
			}
		default:
			w.refusing = !w.refusing
			w.relay(s[2])
		}
		if err := w.checkView(); err != nil {
			return err
		}
	}
	return w.audit()
}

func draw(r *rand.Rand) []step {
	steps := make([]step, 2+r.IntN(40))
	for i := range steps {
		x := r.Uint32()
		steps[i] = step{byte(x), byte(x >> 8), byte(x >> 16)}
	}
	return steps
}

// shrink removes and simplifies steps for as long as the world still fails.
func shrink(steps []step) []step {
	fails := func(s []step) bool { return len(s) > 0 && play(s, nil) != nil }
	for again := true; again; {
		again = false
		for i := len(steps) - 1; i > 0; i-- {
			if less := append(append([]step{}, steps[:i]...), steps[i+1:]...); fails(less) {
				steps, again = less, true
			}
		}
		for i := range steps {
			for k := range steps[i] {
				for _, plain := range []byte{0, steps[i][k] / 2} {
					less := append([]step{}, steps...)
					less[i][k] = plain
					if plain < steps[i][k] && fails(less) {
						steps, again = less, true
					}
				}
			}
		}
	}
	return steps
}

// TestLedger_randomWorlds plays random worlds. $WORLDS sets their number, and $WORLDS_SEED the
// seed.
func TestLedger_randomWorlds(t *testing.T) {
	t.Parallel()
	worlds, seed := setting(t, "WORLDS", 2_000), setting(t, "WORLDS_SEED", 1)
	const parts = 4
	for part := range uint64(parts) {
		t.Run(strconv.FormatUint(part, 10), func(t *testing.T) {
			t.Parallel()
			for i := part; i < worlds; i += parts {
				playOne(t, seed, i)
			}
		})
	}
}

func playOne(t *testing.T, seed, i uint64) {
	t.Helper()
	steps := draw(rand.New(rand.NewPCG(seed, i)))
	if play(steps, nil) == nil {
		return
	}
	var story strings.Builder
	err := play(shrink(steps), func(format string, args ...any) { fmt.Fprintf(&story, format+"\n", args...) })
	t.Fatalf("world %d of seed %d: %v\nThe smallest world that shows it:\n%s", i, seed, err, story.String())
}

func setting(t *testing.T, name string, fallback uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return fallback
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}
