package standin

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/profile"
	"spillway/internal/validate/effects"
)

// unserved returns a Dependency without a socket, for tests with a fake clock.
func unserved(t *testing.T, settings profile.Remote, slots int) *Dependency {
	t.Helper()
	d := &Dependency{Tally: newTally(), remote: NewRemote(settings, slots)}
	watch(t, d.Tally)
	return d
}

func post(t *testing.T, d *Dependency, body string) (status int) {
	t.Helper()
	w := httptest.NewRecorder()
	d.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/charges", strings.NewReader(body)))
	return w.Code
}

func TestDependency_refusesEachAttemptIndependently(t *testing.T) {
	t.Parallel()
	d, statuses := unserved(t, profile.Remote{Busy: 0.2, Down: 0.5}, 0), map[int]int{}
	for range 4000 {
		statuses[post(t, d, "order-7")]++
	}
	for status, want := range map[int]int{429: 800, 503: 2000, 200: 1200} {
		if got := statuses[status]; got < want-200 || got > want+200 { // over 6 standard deviations
			t.Errorf("%d responses with status %d, want about %d", got, status, want)
		}
	}
	if got := d.Count(7).Effects; got != statuses[200] || d.Refusals() != (Refusals{}) {
		t.Errorf("%d effects of %d accepted calls, and refusals %+v without an outage", got, statuses[200], d.Refusals())
	}
}

func TestDependency_acceptsCallsOfStartUp(t *testing.T) {
	t.Parallel()
	d := &Dependency{Tally: newTally(), remote: NewRemote(profile.Remote{Down: 1}, 0)}
	if got := post(t, d, ""); got != 200 {
		t.Errorf("status %d, want 200", got)
	}
}

func TestDependency_queuesCallsBeyondItsSlots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, start, done := unserved(t, profile.Remote{Time: time.Second}, 2), time.Now(), make(chan time.Duration)
		for range 5 {
			go func() {
				post(t, d, "order-7")
				done <- time.Since(start)
			}()
		}
		got := map[time.Duration]int{}
		for range 5 {
			got[<-done]++
		}
		if want := map[time.Duration]int{time.Second: 2, 2 * time.Second: 2, 3 * time.Second: 1}; !maps.Equal(got, want) {
			t.Errorf("latencies %v, want %v", got, want)
		}
		if busy := d.SlotTime(); busy != 2500*time.Millisecond {
			t.Errorf("the mean slot was busy for %v, want 2.5s", busy)
		}
	})
}

func TestDependency_outageHasNoEffect(t *testing.T) {
	t.Parallel()
	d := unserved(t, profile.Remote{}, 0)
	d.SetDown(true)
	got := []int{post(t, d, "order-7"), post(t, d, "order-8"), post(t, d, "ping")}
	d.SetDown(false)
	if got = append(got, post(t, d, "order-7")); !slices.Equal(got, []int{503, 503, 503, 200}) {
		t.Errorf("statuses %v", got)
	}
	if d.Count(7) != (effects.Count{Effects: 1}) || d.Count(8) != (effects.Count{}) || d.Totals() != (Totals{Named: 1}) || d.Refusals() != (Refusals{Calls: 3, Unnamed: 1}) {
		t.Errorf("counts %+v and %+v, totals %+v, refusals %+v", d.Count(7), d.Count(8), d.Totals(), d.Refusals())
	}
}

func TestDependency_findsHotLoops(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		messages, perMessage, bursts, calls int
		want                                int64
	}{
		"one message":               {1, 1, 2, 60, 1},
		"two messages":              {2, 1, 1, 40, 2},
		"an SDK, and then a delay":  {1, 1, 10, 19, 0},
		"many messages, once each":  {60, 1, 1, 60, 0},
		"a message with many calls": {1, 30, 1, 90, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := unserved(t, profile.Remote{}, 0)
			for range row.perMessage {
				post(t, d, "order-99")
			}
			d.SetDown(true)
			for range row.bursts {
				for i := range row.calls {
					post(t, d, fmt.Sprintf("order-%d, attempt %d", i%row.messages, i))
				}
				time.Sleep(effects.LoopInterval)
			}
			if got := d.Refusals().Looping; got != row.want {
				t.Errorf("%s: %d looping calls, want %d", name, got, row.want)
			}
		})
	}
}
