//go:build all

package sqs_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestAudit_readsAllGroupsOfServicesFIFOQueue(t *testing.T) {
	t.Parallel()
	const messages = 25 // more than one batch in each group
	h, plan := setup{}.host(t), topology.HostedOnSQS(topology.Path{Work: "orders.fifo"}, 2)
	ns := brokertest.HostPlan(t, h.broker, plan)
	names := ns.(admin.Hosting).ClientNames()
	if !strings.HasSuffix(names["queue"], "_orders.fifo") || !strings.HasSuffix(names["parking"], ".fifo") {
		t.Fatalf("the queues are %s and %s, want FIFO queues", names["queue"], names["parking"])
	}
	for i := range messages {
		must.Get(h.service.SendMessage(t.Context(), &api.SendMessageInput{
			QueueUrl: aws.String(names["queue"]), MessageBody: aws.String("x"),
			MessageGroupId: aws.String(strconv.Itoa(i % 2)), MessageDeduplicationId: aws.String(strconv.Itoa(i)),
		}))(t)
	}
	contents := must.Get(ns.Read(t.Context(), plan.QueueNames(), func(map[string][]admin.Stored) bool { return false }))(t)
	if n := len(contents.Found[plan.Work]); n != messages {
		t.Errorf("found %d messages, want %d", n, messages)
	}
}
