package rundoc

import (
	"encoding/json"
	"testing"

	"spillway/internal/result"
)

func TestBackpressureText(t *testing.T) {
	t.Parallel()
	const waited = "; messages waited up to 17.0 s to be accepted (p99 16.3 s)"
	for name, c := range map[string]struct {
		profile string
		change  func(r *result.Result)
		want    string
	}{
		"a slow confirm alone is none": {`{}`, func(*result.Result) {}, ""},
		"a full queue": {`{"topology": {"max_length": 40}}`, func(r *result.Result) { r.Signals.Nacks = 1610 },
			"1,610 of 1,850 publishes nacked by a full queue (topology.max_length 40)" + waited},
		"nacks without a known limit": {`{}`, func(r *result.Result) { r.Signals.Nacks = 3 },
			"3 of 1,850 publishes nacked, as when a queue is full or unavailable" + waited},
		"a memory alarm fills the window": {`{}`, func(r *result.Result) {
			r.Faults = []result.Fault{{Kind: "broker.memory-alarm"}}
			r.Signals.BlockedSeconds = new(5.0)
			r.Signals.BlockedMessages = new(int64(500))
			r.Signals.HeldBack = new(int64(244))
		}, "500 messages blocked for 5.00 s by a memory alarm; 244 messages held back by a full confirm window (load.confirm_window 256)" + waited},
		"an older result has no count of blocked messages": {`{"broker": "kafka"}`, func(r *result.Result) {
			r.Signals.BlockedSeconds = new(2.0)
			r.Signals.BlockedMessages = nil
		}, "publishers blocked for 2.00 s by the broker's quota" + waited},
		"nothing was accepted": {`{}`, func(r *result.Result) {
			r.Messages.Shed = 7
			r.Latency.Acceptance = nil
		}, "7 messages shed, not sent in time (load.shed_after 30s); the wait to be accepted was not measured"},
		"the wait of the accepted ones is not that of all": {`{}`, func(r *result.Result) {
			r.Signals.Nacks = 90
			r.Messages.Shed = 7
			r.Messages.Nacked = 2
			r.Messages.Unknown = 1
		}, "90 of 1,850 publishes nacked, as when a queue is full or unavailable; 7 messages shed, not sent in time (load.shed_after 30s); " +
			"10 messages never confirmed, and the others waited up to 17.0 s to be accepted (p99 16.3 s)"},
		"simulated crashes are none": {`{"publish": {"mode": "db-first", "kill_share": 0.1}}`, func(r *result.Result) {
			r.Messages.Shed = 7
			r.Publish.OrdersWithoutEvent = new(int64(7))
		}, ""},
	} {
		r := &result.Result{Profile: json.RawMessage(c.profile)}
		r.Messages.Publishes = 1850
		r.Signals = result.Signals{BlockedSeconds: new(0.0), BlockedMessages: new(int64(0)), HeldBack: new(int64(0))}
		r.Latency.Acceptance = &result.Latency{P99: 16.3, Max: 17}
		c.change(r)
		if got := BackpressureText(r); got != c.want {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}
