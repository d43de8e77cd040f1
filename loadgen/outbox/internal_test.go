package outbox

import (
	"testing"
	"time"

	"spillway/internal/broker"
)

var noon = time.Unix(1_800_000_000, 0)

// due returns rows that were due the given durations before noon.
func due(ages ...time.Duration) (rows []row) {
	for _, a := range ages {
		rows = append(rows, row{due: noon.Add(-a)})
	}
	return rows
}

func TestTheFloor(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		begin time.Duration // initial scan start, as a time before noon
		sweep bool
		rows  []row
		want  time.Duration // resulting scan start, as a time before noon
	}{
		{"rises to the oldest row taken", time.Hour, false, due(time.Minute, 2*time.Minute, time.Second), 2 * time.Minute},
		{"stays behind the present by the slack when young rows are taken", time.Hour, false, due(time.Millisecond), scanSlack},
		{"rises to the slack when nothing is left", time.Hour, false, nil, scanSlack},
		{"is not lowered by a claim that began before it rose", time.Minute, false, due(time.Hour), time.Minute},
		{"is lowered by a sweep to what was found behind it", time.Minute, true, due(time.Second, time.Hour), time.Hour},
		{"rises to the slack after an empty sweep", time.Minute, true, nil, scanSlack},
	} {
		f := scanStart{at: noon.Add(-c.begin), nextSweep: noon.Add(time.Hour)}
		f.update(c.sweep, c.rows, noon)
		if from, sweep := f.forClaim(noon); sweep || !from.Equal(noon.Add(-c.want)) {
			t.Errorf("%s: the next claim begins %v before noon, sweep %t; want %v", c.name, noon.Sub(from), sweep, c.want)
		}
	}
}

func TestSweepsComeAgainHoweverMuchIsFoundAboveTheFloor(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		took, every time.Duration
	}{
		{time.Millisecond, minSweepInterval}, {100 * time.Millisecond, 2 * time.Second}, {time.Minute, maxSweepInterval},
	} {
		var f scanStart
		sweeps := 0
		for elapsed := time.Duration(0); elapsed < 10*c.every; elapsed += c.every / 10 {
			from, sweep := f.forClaim(noon.Add(elapsed))
			if sweep != from.IsZero() {
				t.Fatalf("after %v a claim starts at %v, sweep %t", elapsed, from, sweep)
			}
			if sweep {
				sweeps++
				f.swept(noon.Add(elapsed), c.took)
			}
			f.update(sweep, due(0), noon.Add(elapsed))
		}
		if sweeps != 10 {
			t.Errorf("sweeps of %v: %d in ten times %v", c.took, sweeps, c.every)
		}
	}
}

func TestOneSweepAtATime(t *testing.T) {
	t.Parallel()
	var f scanStart
	if _, sweep := f.forClaim(noon); !sweep {
		t.Error("the first claim is no sweep")
	}
	if _, sweep := f.forClaim(noon); sweep {
		t.Error("another lane sweeps beside the first")
	}
}

// TestOnlyTheFirstConfirmOfARowIsItsAcceptance simulates a lost claim: a second relay publishes and
// marks the row before the first one receives its confirm.
func TestOnlyTheFirstConfirmOfARowIsItsAcceptance(t *testing.T) {
	t.Parallel()
	b, row := NewRelayTracker(), id{1}
	if b.publish(row) {
		t.Error("the first publish is called a second one")
	}
	if !b.publish(row) {
		t.Error("the second publish is called the first one")
	}
	if b.settle(row, broker.Confirmed) {
		t.Error("the first confirm is called a repeated one")
	}
	b.mark([]id{row})
	if !b.settle(row, broker.Confirmed) {
		t.Error("the second confirm is taken for an acceptance of its own")
	}
	if len(b.rows) != 0 {
		t.Errorf("%d rows are kept after their last answer", len(b.rows))
	}
}
