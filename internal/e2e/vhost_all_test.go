//go:build all

package e2e

import "testing"

func TestAccount_coversVirtualHost(t *testing.T) {
	t.Parallel()
	const cutShort = "drain.timeout=4s"
	for _, tt := range []shapeCase{
		{shape: "delay-chain", sets: []string{cutShort}, exit: 3, want: finalStates{applied: 90, queued: 10}},
		{shape: "long-delay", retryQueues: 28, sets: []string{cutShort}, exit: 5, want: finalStates{applied: 90, queued: 10}, queues: "retry.27 retry"},
		{shape: "held", want: finalStates{applied: 100}, drained: true},
		{shape: "two-inputs", sets: []string{cutShort, "message.routing_key=second"}, exit: 3, want: finalStates{queued: 100}, queues: "second work"},
		{shape: "in-a-row", sets: []string{cutShort}, exit: 3, want: finalStates{applied: 90, queued: 10}, queues: "second work"},
		{shape: "downstream", want: finalStates{applied: 100}, drained: true},
		{shape: "events", sets: []string{awaitLoss}, exit: 4, want: finalStates{applied: 90, lost: 10}, drained: true},
		{shape: "refusal-events", sets: []string{awaitLoss}, exit: 5, want: finalStates{applied: 90, notAudited: 10}, unreadable: `queue "events" has the ids of 10 handled and 10 unhandled`},
		{shape: "subscriber", sets: []string{cutShort, "message.exchange=amq.direct"}, exit: 4, want: finalStates{applied: 10, lost: 90}},
		{shape: "empty-exclusive", sets: []string{cutShort}, exit: 4, want: finalStates{applied: 90, lost: 10}},
		{shape: "stream", sets: []string{cutShort}, exit: 5, want: finalStates{applied: 90, notAudited: 10}, unreadable: `queue "errors", which is a stream`},
		{shape: "exclusive", sets: []string{cutShort}, exit: 5, want: finalStates{applied: 90, notAudited: 10}, unreadable: `queue "private", which was deleted`},
		{shape: "auto-delete", sets: []string{cutShort}, exit: 5, want: finalStates{applied: 90, notAudited: 10}, unreadable: `queue "temporary", which was deleted`},
	} {
		t.Run(tt.shape, func(t *testing.T) {
			t.Parallel()
			tt.check(t)
		})
	}
}
