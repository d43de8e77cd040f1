package workload

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
)

func TestDeliveryCounts(t *testing.T) {
	t.Parallel()
	var c DeliveryCounts
	for _, e := range []event.Delivered{{}, {AcquiredCount: 1}, {DeliveryCount: 1, AcquiredCount: 2}, {DeliveryCount: 1_000_000, AcquiredCount: 2}} {
		c.Delivered(e)
	}
	res := &result.Result{}
	c.Report(&lifecycle.Facts{}, res, &validate.Findings{})
	m := res.Messages
	if !maps.Equal(m.ByAcquiredCount, map[string]int64{"0": 1, "1": 1, "2": 2}) || m.ByDeliveryCount["0"] != 2 || m.ByDeliveryCount["1"] != 1 || len(m.ByDeliveryCount) != 3 {
		t.Errorf("by delivery count %v, by acquired count %v", m.ByDeliveryCount, m.ByAcquiredCount)
	}
}

func TestBitset(t *testing.T) {
	t.Parallel()
	var b bitset
	for _, n := range []int64{0, 63, 64, 1000, 64, -1} {
		b.set(n)
	}
	var got []int64
	b.each(func(n int64) { got = append(got, n) })
	if want := []int64{0, 63, 64, 1000}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// post calls a service once and returns the status.
func post(t *testing.T, r *remoteService, body, key string) int {
	t.Helper()
	q := must.Get(http.NewRequestWithContext(t.Context(), http.MethodPost, r.URL(), strings.NewReader(body)))(t)
	q.Header.Set(keyHeader, key)
	answer, err := http.DefaultClient.Do(q)
	must.Do(t, err)
	_ = answer.Body.Close()
	return answer.StatusCode
}

func TestRemoteService_recordsEffectsDespiteErrors(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		settings profile.Remote
		key      string
		status   int
		effects  int64
	}{
		"two calls under one key":        {profile.Remote{}, `"a"`, 200, 1},
		"two calls without a key":        {profile.Remote{}, "", 200, 2},
		"busy, so nothing is done":       {profile.Remote{Busy: 1}, "", 429, 0},
		"down, so nothing is done":       {profile.Remote{Down: 1}, "", 503, 0},
		"done, though it says it is not": {profile.Remote{Unclear: 1}, "", 500, 2},
		"the same under one key":         {profile.Remote{Unclear: 1}, `"a"`, 500, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := must.Get(startRemoteService(row.settings, "r"))(t)
			defer func() { _ = r.Close() }()
			own := envelope.Identity{Run: "r", Seq: 70_000}.MessageID(time.Now())
			for id, key := range map[string]string{"m-1": row.key, own: strings.ReplaceAll(row.key, "a", own)} {
				for range 2 {
					if got := post(t, r, `{"id":"`+id+`"}`, key); got != row.status {
						t.Errorf("answered %d, want %d", got, row.status)
					}
				}
			}
			record, want := map[int64]int64{}, map[int64]int64{}
			if row.effects > 0 {
				want[envelope.NoSeq], want[70_000] = row.effects, row.effects
			}
			calls := r.EachEffect(func(id string, n int64) {
				record[envelope.Sequence("r", &envelope.Headers{Seq: envelope.NoSeq}, id)] = n
			})
			if calls != 4 || !maps.Equal(record, want) {
				t.Errorf("%d calls, record %v; want 4 and %v", calls, record, want)
			}
		})
	}
}

func TestRemoteService_rejectsInvalidOrder(t *testing.T) {
	t.Parallel()
	r := must.Get(startRemoteService(profile.Remote{}, "r"))(t)
	defer func() { _ = r.Close() }()
	for _, body := range []string{"", "{", `{"id":""}`, `[]`} {
		if got := post(t, r, body, ""); got != http.StatusBadRequest {
			t.Errorf("%q answered %d, want 400", body, got)
		}
	}
}
