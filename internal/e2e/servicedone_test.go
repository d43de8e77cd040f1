//go:build all

package e2e

import (
	"slices"
	"testing"

	"spillway/internal/result"
)

func TestService_doubledCallBesideCorrectRowsAndEvents(t *testing.T) {
	t.Parallel()
	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "service.env.API={{dependency}}", "message.id=body:/0/0", "load={rate: 50, duration: 2s}",
		"service.done={sql: select id from orders, event: {exchange: shop.events}}", "faults=[{kind: service.lost-response, from: 0s, for: 1s}]"), 4)
	lost := int64(r.Faults[0].Evidence["responses_lost"])
	want := []result.Effects{{Source: "event", Total: 100, Fewest: 1, Most: 1}, {Source: "http", Total: 100 + lost, Fewest: 1, Most: 1}}
	_, diagnosed := r.FindingMessage(result.CodeKeyChangesOnRetry)
	if m := r.Messages; m.Applied != 100 || m.DuplicateEffects != 1 || !diagnosed || !slices.Equal(r.Service.Effects, want) {
		t.Errorf("account %+v, effects %+v, findings %+v; want one message with %d more calls", m, r.Service.Effects, r.Findings, lost)
	}
}
