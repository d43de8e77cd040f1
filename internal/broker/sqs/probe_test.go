//go:build all

package sqs_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/sqs/sqstest"
	"spillway/internal/testutil/must"
)

func TestProvision_detectsMissingPermission(t *testing.T) {
	t.Parallel()
	for _, denied := range [][]string{
		{"CreateQueue"},
		{"GetQueueAttributes"},
		{"GetQueueUrl", "ListQueueTags", "TagQueue", "SendMessageBatch", "ReceiveMessage", "ChangeMessageVisibilityBatch", "DeleteMessageBatch"},
	} {
		p := setup{faults: sqstest.Faults{Deny: denied}}.open(t)
		_, err := p.broker.Provision(t.Context(), p.id, p.plan)
		for _, action := range denied {
			if !errors.Is(err, broker.ErrPermissionDenied) || !strings.Contains(err.Error(), "not authorized to perform: sqs:"+strings.TrimSuffix(action, "Batch")) {
				t.Errorf("without %s: %v", action, err)
			}
		}
		p.proxy.Set(sqstest.Faults{})
		if _, err := p.broker.Attach(admin.ScopeOf(p.id)).Depth(t.Context(), p.plan.Work); !errors.Is(err, admin.ErrNotFound) {
			t.Errorf("without %v, the work queue is left: %v", denied, err)
		}
	}
}

func TestProvision_awaitsQueuesAndLeavesThemEmpty(t *testing.T) {
	t.Parallel()
	p := setup{faults: sqstest.Faults{Fresh: 3 * time.Second}}.provision(t)
	for _, queue := range p.plan.QueueNames() {
		if depth := must.Get(p.Depth(t.Context(), queue))(t); depth.Ready != 0 {
			t.Errorf("queue %s has %d messages", queue, depth.Ready)
		}
	}
}

func TestRemove_deletesQueuesThatAreNotListedYet(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]func(*proxied) error{
		"by the run":      func(p *proxied) error { return p.Remove(t.Context()) },
		"by its watchdog": func(p *proxied) error { return p.broker.Delete(t.Context(), p.broker.Planned(p.id)[0]) },
	} {
		p := setup{faults: sqstest.Faults{Unlisted: time.Hour}}.provision(t)
		must.Do(t, remove(p))

		for _, queue := range []string{p.plan.Work, p.plan.Parking} {
			if _, err := p.Depth(t.Context(), queue); !errors.Is(err, admin.ErrNotFound) || p.proxy.Injected()["Unlisted"] == 0 {
				t.Errorf("%s: queue %s is left, or was listed: %v", name, queue, err)
			}
		}
	}
}
