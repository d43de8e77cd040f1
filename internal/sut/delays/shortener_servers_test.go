//go:build servers

package delays_test

import (
	"bytes"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
	"spillway/internal/sut/delays"
	"spillway/internal/testutil/must"
)

// service is a client behind the proxy, which consumes the queue "work".
type service struct {
	*amqp.Channel
	*rabbittest.Broker
	t          *testing.T
	conn       *amqp.Connection
	namespace  delays.Admin
	shortener  *delays.Shortener
	deliveries <-chan amqp.Delivery
}

func newService(t *testing.T, work amqp.Table) *service {
	t.Helper()
	s := &service{t: t, Broker: rabbittest.Empty(t)}
	namespace := attach(t, s.Driver.Vhost(), rabbittest.ManagementConfig(t))
	s.namespace = namespace.(delays.Admin)
	s.shortener = delays.New(scale, s.namespace)
	at := must.Get(url.Parse(rabbittest.Variable(t, rabbittest.URIVariable)))(t)
	proxy := must.Get(wiretap.Listen(wiretap.Config{Upstream: at.Host, Shortener: s.shortener}))(t)
	t.Cleanup(proxy.Close)
	proxy.Attach(s.shortener)
	at.Host = net.JoinHostPort("127.0.0.1", proxy.Port())
	s.conn = must.Get(amqp.DialConfig(at.String(), amqp.Config{Vhost: s.Driver.Vhost(), Heartbeat: rabbittest.Timeout, Dial: amqp.DefaultDial(rabbittest.Timeout)}))(t)
	t.Cleanup(func() { _ = s.conn.Close() })
	s.Channel = must.Get(s.conn.Channel())(t)
	s.declare("work", work)
	s.deliveries = must.Get(s.Consume("work", "", false, false, false, false, nil))(t)
	return s
}

func attach(t *testing.T, vhost string, m rabbit.ManagementConfig) admin.Namespace {
	t.Helper()
	b := must.Get(rabbit.Open(rabbittest.Config(t), m, rabbit.Options{}))(t)
	t.Cleanup(b.Close)
	namespace := b.Attach(vhost)
	t.Cleanup(namespace.Close)
	return namespace
}

// to returns the arguments of a queue that dead-letters to another. A ttl of 0 is none.
func to(queue string, ttl int) amqp.Table {
	arguments := amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
	if ttl > 0 {
		arguments["x-message-ttl"] = int64(ttl)
	}
	return arguments
}

func (s *service) declare(queue string, arguments amqp.Table) {
	must.Get(s.QueueDeclare(queue, true, false, false, false, arguments))(s.t)
}

func (s *service) bind(kind, exchange, key, queue string) {
	must.Do(s.t, s.ExchangeDeclare(exchange, kind, true, false, false, false, nil))
	must.Do(s.t, s.QueueBind(queue, key, exchange, false, nil))
}

func (s *service) start() {
	must.Do(s.t, s.shortener.Start(rabbittest.Context(s.t), delays.Path{Work: "work", Parking: "named", Exchange: "orders", Keys: []string{"created"}}))
}

func (s *service) send(exchange, key, expiration string) {
	must.Do(s.t, s.Publish(exchange, key, false, false, amqp.Publishing{Expiration: expiration, MessageId: "m", Body: []byte("body")}))
}

func (s *service) receive() amqp.Delivery {
	s.t.Helper()
	select {
	case d := <-s.deliveries:
		if d.MessageId != "m" || string(d.Body) != "body" {
			s.t.Fatalf("received %+v", d)
		}
		return d
	case <-rabbittest.Context(s.t).Done():
		s.t.Fatal("no message has returned")
		return amqp.Delivery{}
	}
}

// expirationIn returns the expiration of the next message in a queue, past the proxy.
func (s *service) expirationIn(queue string) (expiration string) {
	s.Tamper(s.t, func(c *amqp.Channel) error {
		rabbittest.Eventually(s.t, "a message is in "+queue, func() bool {
			d, ok, err := c.Get(queue, true)
			must.Do(s.t, err)
			expiration = d.Expiration
			return ok
		})
		return nil
	})
	return expiration
}

// expectShortened checks which queues have lost their TTL of an hour, at the broker and in the summary.
func (s *service) expectShortened(expirations int64, queues ...string) {
	s.t.Helper()
	var changed []string
	for _, q := range must.Get(s.namespace.Layout(rabbittest.Context(s.t)))(s.t).Queues {
		if q.TTL != 0 && q.TTL != time.Hour {
			changed = append(changed, q.Name)
		}
	}
	var want []result.ShortenedQueue
	for _, name := range queues {
		want = append(want, result.ShortenedQueue{Name: name, ProductionTTLSeconds: 3600, TTLSeconds: 0.036})
	}
	slices.Sort(changed)
	if got := s.shortener.Summary(); !slices.Equal(changed, queues) || !slices.Equal(got.Queues, want) || got.Expirations != expirations {
		s.t.Errorf("changed %v, summary %+v; want %v and %d expirations", changed, got, queues, expirations)
	}
}

func TestShortener_changesOnlyDelayQueues(t *testing.T) {
	t.Parallel()
	s := newService(t, to("first", hour))
	s.declare("first", to("second.(quorum)", hour))
	s.declare("second.(quorum)", amqp.Table{"x-queue-type": "quorum"})
	must.Do(t, s.Management.PutPolicy(t.Context(), s.Driver.Vhost(), topology.Policy{
		Name: "user", Pattern: "^second", ApplyTo: "queues", Definition: map[string]any{"message-ttl": hour, "dead-letter-exchange": "", "dead-letter-routing-key": "work"},
	}))
	s.declare("parking", amqp.Table{"x-message-ttl": int64(hour)})
	s.declare("archived", to("parking", hour))
	s.declare("named", to("work", hour))
	s.declare("subscriber", to("work", hour))
	s.bind("direct", "orders", "created", "subscriber")
	s.start()
	s.expectShortened(0, "first", "second.(quorum)")
	s.declare("first", to("second.(quorum)", hour)) // its arguments still match
	s.send("", "work", "")
	must.Do(t, s.receive().Reject(false))
	s.receive()
	if got := s.shortener.Delay("first", time.Hour); got != 36*time.Millisecond || s.shortener.Delay("named", time.Hour) != time.Hour {
		t.Errorf("delay %v, want 36ms, and the parking queue unchanged", got)
	}
}

func TestShortener_shortensTheFirstMessageOfALateQueue(t *testing.T) {
	t.Parallel()
	for name, retry := range map[string]func(s *service){
		"classic": func(s *service) { s.declare("late", to("work", hour)); s.send("", "late", "") },
		"quorum without waiting": func(s *service) {
			arguments := to("work", hour)
			arguments["x-queue-type"] = "quorum"
			must.Get(s.QueueDeclare("late", true, false, false, true, arguments))(s.t)
			s.send("", "late", "")
		},
		"bound without waiting": func(s *service) {
			s.declare("late", to("work", hour))
			must.Do(s.t, s.QueueBind("late", "retry", "amq.direct", true, nil))
			s.send("amq.direct", "retry", "")
		},
		"after a refused declare": func(s *service) {
			other := must.Get(s.conn.Channel())(s.t)
			closed := other.NotifyClose(make(chan *amqp.Error, 1))
			must.Get(other.QueueDeclare("amq.reserved", true, false, false, true, nil))(s.t)
			<-closed
			s.declare("late", to("work", hour))
			s.send("", "late", "")
		},
		"by reject": func(s *service) {
			s.send("", "work", "")
			d := s.receive()
			s.declare("late", to("work", hour))
			must.Do(s.t, d.Nack(false, false))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newService(t, to("late", 0))
			s.start()
			retry(s)
			s.receive()
			s.expectShortened(0, "late")
			next := must.Get(s.QueueDeclarePassive("work", true, false, false, false, nil))(t)
			if missed := s.shortener.Evidence(true).Missed; next.Name != "work" || missed != "" {
				t.Errorf("the next response is for queue %q, missed %q", next.Name, missed)
			}
		})
	}
}

// TestShortener_followsTheRoutingKey has two queues with one dead-letter exchange, and no dead-letter key.
func TestShortener_followsTheRoutingKey(t *testing.T) {
	t.Parallel()
	s := newService(t, nil)
	for queue, key := range map[string]string{"retry": "order.#", "shipping": "shipment.#"} {
		s.declare(queue, amqp.Table{"x-dead-letter-exchange": "back", "x-message-ttl": int64(hour)})
		s.bind("topic", "out", key, queue)
	}
	s.bind("topic", "back", "order.#", "work")
	s.start()
	s.send("out", "shipment.due", "60000")
	s.send("out", "order.created", "")
	s.receive()
	s.expectShortened(0, "retry")
	if got := s.expirationIn("shipping"); got != "60000" {
		t.Errorf("an event has the expiration %q, want 60000", got)
	}
}

func TestShortener_rewritesOnlyExpirationsThatAreDelays(t *testing.T) {
	t.Parallel()
	s := newService(t, nil)
	s.declare("retry", to("work", 0))
	s.declare("audit", nil)
	s.bind("fanout", "both", "", "retry")
	s.bind("fanout", "both", "", "audit")
	s.start()
	s.send("", "retry", "3600000")
	s.receive()
	s.send("", "work", "3600000")
	if got := s.receive().Expiration; got != "3600000" || s.shortener.Evidence(true).Missed != "" {
		t.Errorf("expiration %q in the work queue, evidence %+v", got, s.shortener.Evidence(true))
	}
	s.send("both", "", "3600000")
	if got, missed := s.expirationIn("audit"), s.shortener.Evidence(true).Missed; got != "3600000" || !strings.Contains(missed, `exchange "both"`) {
		t.Errorf("expiration %q in the audit queue, missed %q", got, missed)
	}
	s.expectShortened(1)
}

func TestShortener_restoresAQueueThatGetsAConsumer(t *testing.T) {
	t.Parallel()
	s := newService(t, nil)
	s.declare("urgent", to("work", hour))
	s.start()
	s.expectShortened(0, "urgent")
	must.Get(s.Consume("urgent", "", false, false, false, false, nil))(t)
	s.expectShortened(0)
}

// call calls the management API as the administrator.
func call(t *testing.T, method, path, body string) {
	t.Helper()
	c := rabbittest.ManagementConfig(t)
	request := must.Get(http.NewRequestWithContext(rabbittest.Context(t), method, c.URL+"/api/"+path, bytes.NewBufferString(body)))(t)
	request.SetBasicAuth(c.Username, c.Password)
	request.Header.Set("Content-Type", "application/json")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	must.Do(t, err)
	if must.Do(t, response.Body.Close()); response.StatusCode >= 300 {
		t.Fatalf("%s %s: %s", method, path, response.Status)
	}
}

func TestShortener_keepsAnOperatorPolicy(t *testing.T) {
	t.Parallel()
	s := newService(t, nil)
	call(t, http.MethodPut, "operator-policies/"+s.Driver.Vhost()+"/limits", `{"pattern": ".*", "apply-to": "queues", "priority": 7, "definition": {"max-length": 5000000, "message-ttl": 3600000}}`)
	s.declare("retry", to("work", 2*hour))
	s.start()
	s.expectShortened(0, "retry")
	if got := must.Get(s.Management.EffectivePolicies(t.Context(), s.Driver.Vhost()))(t)["retry"]; got["max-length"] != "5000000" {
		t.Errorf("policy %v, want the length limit kept", got)
	}
}

func TestShortener_namesTheMissingRight(t *testing.T) {
	t.Parallel()
	s := newService(t, nil)
	s.declare("retry", to("work", hour))
	c, user := rabbittest.ManagementConfig(t), s.Driver.Vhost()
	call(t, http.MethodPut, "users/"+user, `{"password": "secret", "tags": "policymaker"}`)
	defer call(t, http.MethodDelete, "users/"+user, "")
	call(t, http.MethodPut, "permissions/"+user+"/"+user, `{"configure": ".*", "write": ".*", "read": ".*"}`)
	c.Username, c.Password = user, "secret"
	err := delays.New(scale, attach(t, s.Driver.Vhost(), c).(delays.Admin)).Start(t.Context(), delays.Path{Work: "work"})
	if err == nil || !strings.Contains(err.Error(), "needs the administrator tag") {
		t.Errorf("error %v", err)
	}
}
