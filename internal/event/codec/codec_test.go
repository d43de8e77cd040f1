package codec_test

import (
	"errors"
	"fmt"
	"math/rand"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/quick"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/event/codec"
	"spillway/internal/event/eventtest"
	"spillway/internal/testutil/must"
)

// anything returns a random value of a type. For an enum, the value is a valid member.
func anything(t *testing.T, of reflect.Type, chance *rand.Rand) reflect.Value {
	t.Helper()
	switch {
	case of == reflect.TypeFor[broker.Outcome]():
		return reflect.ValueOf(broker.Outcomes[chance.Intn(len(broker.Outcomes))])
	case of == reflect.TypeFor[event.Result]():
		return reflect.ValueOf(event.Results[chance.Intn(len(event.Results))])
	case of.Kind() == reflect.Struct:
		all := reflect.New(of).Elem()
		for i := range of.NumField() {
			all.Field(i).Set(anything(t, of.Field(i).Type, chance))
		}
		return all
	}
	v, ok := quick.Value(of, chance)
	if !ok {
		t.Fatalf("no random %v", of)
	}
	return v
}

// tellAll sends each observer the same random event of every kind.
func tellAll(t *testing.T, chance *rand.Rand, to ...eventtest.Observer) {
	t.Helper()
	kinds := reflect.TypeFor[eventtest.Observer]()
	for i := range kinds.NumMethod() {
		m := kinds.Method(i)
		var args []reflect.Value
		for arg := range m.Type.Ins() {
			args = append(args, anything(t, arg, chance))
		}
		for _, o := range to {
			reflect.ValueOf(o).MethodByName(m.Name).Call(args)
		}
	}
}

func readerTo(o eventtest.Observer) *codec.Reader {
	return codec.NewReader(codec.Observers{Load: event.Load{o}, Work: event.Work{o}, Links: event.Links{o}, Breakers: event.Breakers{o}})
}

func TestRoundTrip(t *testing.T) {
	t.Parallel()
	var told, heard []string
	w, r := codec.NewWriter(), readerTo(eventtest.Tape{Calls: &heard})
	chance := rand.New(rand.NewSource(1))
	var scratch []byte
	for round := range 200 {
		tellAll(t, chance, w, eventtest.Tape{Calls: &told})
		if round%3 == 0 {
			continue // these events join the next batch
		}
		scratch, _ = w.Take(scratch)
		must.Do(t, r.Read(scratch))
		if !slices.Equal(heard, told) {
			t.Fatalf("round %d: heard\n%q\nof\n%q", round, heard, told)
		}
	}
}

func TestWriter_batches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, done := codec.NewWriter(), make(chan struct{})
		var passed []string
		go w.Run(done, func() {
			batch, first := w.Take(nil)
			var heard []string
			if err := readerTo(eventtest.Tape{Calls: &heard}).Read(batch); err != nil {
				t.Error(err)
			}
			passed = append(passed, fmt.Sprint(len(heard), " after ", time.Since(first)))
		})
		time.Sleep(time.Second)
		for range 3 {
			w.Acked(1, time.Second)
			time.Sleep(time.Millisecond / 2)
		}
		time.Sleep(time.Second)
		w.Acked(1, time.Second)
		time.Sleep(time.Second)
		close(done)
		synctest.Wait()
		if want := []string{"3 after 2ms", "1 after 2ms"}; !slices.Equal(passed, want) {
			t.Errorf("passed on %q, want %q", passed, want)
		}
	})
}

func TestWriter_blocksWhenFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const all, size = 10, 1 << 20
		w, told := codec.NewWriter(), 0
		go func() {
			for ; told < all; told++ {
				w.BreakerChanged(strings.Repeat("x", size), time.Second)
			}
		}()
		for _, want := range []int{4, 8, all} {
			synctest.Wait()
			if told != want {
				t.Errorf("%d events were told, want %d", told, want)
			}
			w.Take(nil)
		}
	})
}

func TestReader_truncatedEvent(t *testing.T) {
	t.Parallel()
	var told, heard []string
	w := codec.NewWriter()
	tellAll(t, rand.New(rand.NewSource(2)), w, eventtest.Tape{Calls: &told})
	whole, _ := w.Take(nil)
	broken := 0
	for n := range whole {
		heard = nil
		err := readerTo(eventtest.Tape{Calls: &heard}).Read(whole[:n])
		if len(heard) >= len(told) || !slices.Equal(heard, told[:len(heard)]) {
			t.Fatalf("of %d bytes of %d, heard %q", n, len(whole), heard)
		}
		if errors.Is(err, codec.ErrMalformed) {
			broken++
		}
	}
	if want := len(whole) - len(told); broken != want {
		t.Errorf("%d beginnings were refused, want the %d that end within an event", broken, want)
	}
}

func TestReader_invalidEnum(t *testing.T) {
	t.Parallel()
	for name, tell := range map[string]func(*codec.Writer){
		"an outcome": func(w *codec.Writer) { w.Republished(broker.Unknown+1, time.Second) },
		"a result":   func(w *codec.Writer) { w.Handled(event.Handled{Result: event.UnknownError + 1}) },
	} {
		var heard []string
		w := codec.NewWriter()
		tell(w)
		batch, _ := w.Take(nil)
		if err := readerTo(eventtest.Tape{Calls: &heard}).Read(batch); !errors.Is(err, codec.ErrMalformed) || heard != nil {
			t.Errorf("%s: %v, and heard %q", name, err, heard)
		}
	}
}

func FuzzRead(f *testing.F) {
	w := codec.NewWriter()
	w.ConnChanged(event.ConnState{Role: "worker", Name: "a", Why: "refused"})
	w.Handled(event.Handled{Seq: 1 << 40, Attempt: 2, Result: event.Applied, Finished: time.Hour})
	batch, _ := w.Take(nil)
	f.Add(batch)
	f.Fuzz(func(t *testing.T, data []byte) {
		var heard, again []string
		if readerTo(eventtest.Tape{Calls: &heard}).Read(data) != nil {
			return
		}
		// Any input that decodes must survive a round trip.
		w := codec.NewWriter()
		must.Do(t, readerTo(w).Read(data))
		batch, _ := w.Take(nil)
		if err := readerTo(eventtest.Tape{Calls: &again}).Read(batch); err != nil || !slices.Equal(heard, again) {
			t.Errorf("heard %q and then %q (%v)", heard, again, err)
		}
	})
}
