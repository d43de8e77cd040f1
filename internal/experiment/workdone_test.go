package experiment

import (
	"testing"

	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/experiment/load"
	"spillway/internal/experiment/service"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/internal/testutil/must"
)

func profileWith(t *testing.T, keys string) *profile.Profile {
	t.Helper()
	return must.Get(profile.Parse(profile.Source{Data: []byte("name: a\n" + keys)}, nil))(t)
}

const plainLoad = "load: {rate: 10, duration: 10s}\n"

func TestUnexplainedParked(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		keys          string
		invalid, shed int64
		want          int64
	}{
		"nothing explains it":    {keys: plainLoad, want: 10},
		"refusals do not":        {keys: plainLoad + "workers: {fail: {refused: 0.1}}", want: 10},
		"another threshold":      {keys: plainLoad + "thresholds: [messages.lost==0]", want: 10},
		"a fault":                {keys: plainLoad + "faults: [{kind: postgres.stop, from: 1s, for: 1s}]"},
		"a failure share":        {keys: plainLoad + "workers: {fail: {permanent: 0.1}}"},
		"a failing service":      {keys: plainLoad + "effect: {kind: http, service: {down: 0.1}}"},
		"an expectation":         {keys: plainLoad + "expect: {parked: 10}"},
		"a threshold":            {keys: plainLoad + "thresholds: [messages.parked<=20]"},
		"invalid messages":       {keys: plainLoad, invalid: 4, want: 4},
		"an unreadable schema":   {keys: "load: {rate: 10, duration: 10s, schemas: {v3: 0.1}}", want: 5},
		"a gap by shed messages": {keys: plainLoad, shed: 1, want: 8},
	} {
		m := &result.Messages{Offered: 100, Confirmed: 100 - row.shed, Parked: 9, Expired: 1, ParkedByReason: map[string]int64{"unknown-schema": 3, "version-missing": 2}}
		if got := unexplainedParked(profileWith(t, row.keys), m, row.invalid); got != row.want {
			t.Errorf("%s: %d unexplained, want %d", name, got, row.want)
		}
	}
}

func TestNeverAcked(t *testing.T) {
	t.Parallel()
	const replay, outage = "publish: {replay: {share: 0.5, after: 1s}}", "faults: [{kind: postgres.stop, from: 1s, for: 1s}]"
	for name, row := range map[string]struct {
		keys                string
		unacked, held, want int64
		drained             bool
	}{
		"all acked":                   {unacked: 0, drained: true},
		"one is not":                  {unacked: 1, drained: true, want: 1},
		"a duplicate in a backlog":    {unacked: 1},
		"a consumer stalled":          {unacked: 16, want: 16},
		"a replay in the prefetch":    {keys: replay, unacked: 5, drained: true},
		"a redelivery after a fault":  {keys: outage, unacked: 5, drained: true},
		"held after a fault":          {keys: outage, unacked: 5, held: 3, drained: true, want: 3},
		"none is acked in a replay":   {keys: replay, unacked: 16, drained: true, want: 16},
		"expect.queued allows it":     {keys: "expect: {queued: 5}", unacked: 5, drained: true},
		"expect.queued is not tested": {keys: "expect: {queued: any}", unacked: 16, drained: true},
	} {
		if got := neverAcked(profileWith(t, plainLoad+row.keys), &result.Messages{Applied: 16, Unacked: &row.unacked}, row.drained, row.held); got != row.want {
			t.Errorf("%s: %d, want %d", name, got, row.want)
		}
	}
}

func TestParkingReasons(t *testing.T) {
	t.Parallel()
	m := &result.Messages{ParkedByReason: map[string]int64{"forbidden-transition": 3, "attempts-exhausted": 2, "bad-json": 0}}
	if got, want := parkingReasons(m), " (attempts-exhausted 2, rejected by the effect 3)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFindUndone_unackedIsNullAfterIncompleteAudit(t *testing.T) {
	t.Parallel()
	p := *profileWith(t, plainLoad)
	p.Service = profile.UserService{Queue: "work", Done: profile.Done{SQL: "select"}}
	messages := must.Get(load.New(load.Config{Profile: profileWith(t, plainLoad), Base: event.NewClock(), Plan: &topology.Plan{},
		Observers: func(...event.LoadObserver) event.LoadObserver { return event.NopLoad{} }}))(t)
	defer messages.Close()
	for _, unaudited := range [][]string{nil, {"the queues"}} {
		r := &run{servers: servers{opts: &Options{Profile: &p}, service: &service.Service{}, plan: &topology.Plan{}}, assembly: assembly{load: messages}}
		r.Account.Unaudited = unaudited
		var res result.Result
		r.findUnfinished(&res, &verdict.Findings{})
		if known := res.Messages.Unacked != nil; known != (unaudited == nil) {
			t.Errorf("unaudited %q: unacked is known: %v", unaudited, known)
		}
	}
}
