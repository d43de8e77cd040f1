//go:build all

package sqs_test

import (
	"context"
	"errors"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/topology"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// hosted is the queues of a user's service, and the service's client.
type hosted struct {
	*proxied
	service *api.Client
	queue   *string // URL of the work queue
}

func (s setup) host(t *testing.T) *hosted {
	t.Helper()
	p := s.open(t)
	p.Namespace, p.plan = brokertest.Host(t, p.broker, topology.Path{Work: "orders"})
	at, _ := p.Namespace.(admin.Hosting).Address()
	names := p.Namespace.(admin.Hosting).ClientNames()
	client := api.New(api.Options{BaseEndpoint: aws.String(at.String()), Region: names["region"], Credentials: aws.AnonymousCredentials{}})
	return &hosted{p, client, aws.String(names["queue"])}
}

// hide receives one message, and hides it for the given time.
func (h *hosted) hide(t *testing.T, seconds int32) {
	t.Helper()
	out := must.Get(h.service.ReceiveMessage(t.Context(), &api.ReceiveMessageInput{QueueUrl: h.queue, VisibilityTimeout: seconds, WaitTimeSeconds: 20}))(t)
	if len(out.Messages) != 1 {
		t.Fatalf("received %d messages, want 1", len(out.Messages))
	}
}

func TestProgress_followsVisibilityTimeout(t *testing.T) {
	t.Parallel()
	h := setup{}.host(t)
	must.Get(h.service.SetQueueAttributes(t.Context(), &api.SetQueueAttributesInput{QueueUrl: h.queue, Attributes: map[string]string{"VisibilityTimeout": "77"}}))(t)
	want := admin.Progress{Timer: "the visibility timeout", Hold: 77 * time.Second}
	if got := must.Get(h.Namespace.(admin.Timed).Progress(t.Context(), "orders"))(t); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestDepth_countsWhatServiceHasNotDeleted(t *testing.T) {
	t.Parallel()
	h := setup{}.host(t)
	h.publish(t, "orders", 2, nil)
	h.hide(t, 900)
	must.Get(h.service.SendMessage(t.Context(), &api.SendMessageInput{QueueUrl: h.queue, MessageBody: aws.String("retry"), DelaySeconds: 900}))(t)
	if got := must.Get(h.Depth(t.Context(), "orders"))(t).Ready; got != 3 {
		t.Errorf("%d messages are ready, want the hidden, the delayed and the visible one", got)
	}
}

func TestAudit_findsHandledMessagesThatAreHidden(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		seconds        int32
		found, counted int
		err            error
	}{"for the visibility timeout": {2, 1, 0, nil}, "for longer": {900, 0, 1, admin.ErrIncomplete}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := setup{}.host(t)
			h.publish(t, "orders", 1, nil)
			h.hide(t, row.seconds)
			contents, err := h.Read(t.Context(), h.plan.QueueNames(), func(map[string][]admin.Stored) bool { return false })
			if n := len(contents.Found["orders"]); n != row.found || int(contents.Unreadable) != row.counted || !errors.Is(err, row.err) {
				t.Errorf("found %d, %d only counted, %v; want %+v", n, contents.Unreadable, err, row)
			}
		})
	}
}

func TestAudit_noWaitIfServiceDeletedAll(t *testing.T) {
	t.Parallel()
	h := setup{lease: time.Hour}.host(t)
	rounds := 0
	must.Get(h.Read(t.Context(), h.plan.QueueNames(), func(map[string][]admin.Stored) bool { rounds++; return false }))(t)
	if rounds != 1 {
		t.Errorf("%d rounds, want 1", rounds)
	}
}

// The server is private, because a new queue affects the audit of every run on it.
func TestAudit_looksForDeadLettersInOtherQueues(t *testing.T) {
	t.Parallel()
	server(t)
	ctx := t.Context()
	private := must.Get(stack.Start(ctx, stack.Options{Services: []string{stack.SQS}, Root: os.Getenv("SPILLWAY_STACK_ROOT"), ReadyTimeout: brokertest.Timeout}))(t)
	t.Cleanup(func() { must.Do(t, private.Close(context.WithoutCancel(ctx))) })
	s := setup{server: private.Addresses().SQS}
	service := s.host(t).service
	send := func(queues ...string) {
		for _, name := range queues {
			url := must.Get(service.CreateQueue(ctx, &api.CreateQueueInput{QueueName: &name}))(t).QueueUrl
			must.Get(service.SendMessage(ctx, &api.SendMessageInput{QueueUrl: url, MessageBody: aws.String("x")}))(t)
		}
	}
	send("busy", "idle-dlq", "orders-dlq", "target")
	h := s.host(t)
	policy := `{"deadLetterTargetArn":"arn:aws:sqs:elasticmq:000000000000:target","maxReceiveCount":"3"}`
	must.Get(service.SetQueueAttributes(ctx, &api.SetQueueAttributesInput{QueueUrl: h.queue, Attributes: map[string]string{"RedrivePolicy": policy}}))(t)
	send("busy", "newer", "orders-dlq")
	brokertest.CheckDoubt(t, h, h.plan, "may have written to queue newer, queue orders-dlq, queue target;")
}

func TestCountDeliveries_countsReceives(t *testing.T) {
	t.Parallel()
	h := setup{}.host(t)
	at, _ := h.Namespace.(admin.Hosting).Address()
	counter := must.Get(h.Namespace.(admin.Counting).CountDeliveries(at))(t)
	defer counter.Close()
	h.service = api.New(h.service.Options(), func(o *api.Options) { o.BaseEndpoint = aws.String(at.String()) })
	h.publish(t, "orders", 1, nil)
	for range 3 {
		h.hide(t, 1)
	}
	if got, want := must.Get(counter.Read(t.Context(), nil))(t), (admin.Deliveries{First: 1, Repeated: 2}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestProgress_pausesFIFOQueueUntilRedrive(t *testing.T) {
	t.Parallel()
	h := setup{}.host(t)
	ns := brokertest.HostPlan(t, h.broker, topology.HostedOnSQS(topology.Path{Work: "orders.fifo"}, 2))
	names := ns.(admin.Hosting).ClientNames()
	h.queue = aws.String(names["queue"])
	must.Get(h.service.SendMessage(t.Context(), &api.SendMessageInput{QueueUrl: h.queue, MessageBody: aws.String("x"), MessageGroupId: aws.String("a"), MessageDeduplicationId: aws.String("a")}))(t)
	h.hide(t, 900)
	paused := func() bool { return must.Get(ns.(admin.Timed).Progress(t.Context(), "orders.fifo"))(t).Paused }
	if paused() {
		t.Error("paused without a redrive policy")
	}
	parking := must.Get(h.service.GetQueueAttributes(t.Context(), &api.GetQueueAttributesInput{QueueUrl: aws.String(names["parking"]), AttributeNames: []types.QueueAttributeName{"QueueArn"}}))(t)
	policy := `{"deadLetterTargetArn":"` + parking.Attributes["QueueArn"] + `","maxReceiveCount":"3"}`
	must.Get(h.service.SetQueueAttributes(t.Context(), &api.SetQueueAttributesInput{QueueUrl: h.queue, Attributes: map[string]string{"RedrivePolicy": policy}}))(t)
	if !paused() {
		t.Error("not paused with a redrive policy")
	}
}
