//go:build all

package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

// shop is a user's topology: work and audit subscribe to the exchange shop, and work dead-letters
// through dlx to dlq.
type shop struct {
	shared
	*amqp.Channel
	name string // of the virtual host
}

// newShop declares it. With a deadLetterKey, dlq is bound by that alone; without, by the keys of
// orders.
func newShop(t *testing.T, queueType, deadLetterKey string, byPolicy bool) *shop {
	t.Helper()
	s, vhost := sharedServers(t).vhost(t)
	ch := s.channel(t, vhost)
	settings, work, bound := map[string]any{"dead-letter-exchange": "dlx"}, amqp.Table{"x-queue-type": queueType}, "order.*"
	if deadLetterKey != "" {
		settings["dead-letter-routing-key"], bound = deadLetterKey, deadLetterKey
	}
	if byPolicy {
		s.request(t, http.MethodPut, "/api/policies/"+vhost+"/work", map[string]any{"pattern": "^work$", "definition": settings})
	} else {
		for key, value := range settings {
			work["x-"+key] = value
		}
	}
	for queue, arguments := range map[string]amqp.Table{"work": work, "dlq": {"x-queue-type": queueType}, "audit": nil} {
		must.Get(ch.QueueDeclare(queue, true, false, false, false, arguments))(t)
	}
	for _, b := range [][3]string{{"work", "order.*", "shop"}, {"audit", "#", "shop"}, {"dlq", bound, "dlx"}} {
		must.Do(t, ch.ExchangeDeclare(b[2], amqp.ExchangeTopic, true, false, false, false, nil))
		must.Do(t, ch.QueueBind(b[0], b[1], b[2], false, nil))
	}
	return &shop{shared: s, Channel: ch, name: vhost}
}

// reject rejects the next message of work, and returns it when dlq has n.
func (s *shop) reject(t *testing.T, n int) amqp.Delivery {
	t.Helper()
	d := s.next(t)
	must.Do(t, d.Reject(false))
	awaitReady(t, s.Channel, "dlq", n)
	return d
}

func (s *shop) next(t *testing.T) amqp.Delivery {
	t.Helper()
	awaitReady(t, s.Channel, "work", 1)
	d, _, err := s.Get("work", false)
	must.Do(t, err)
	return d
}

// park publishes straight to dlq, as its n-th message.
func (s *shop) park(t *testing.T, n int, m amqp.Publishing) {
	t.Helper()
	must.Do(t, s.Publish("", "dlq", false, false, m))
	awaitReady(t, s.Channel, "dlq", n)
}

// redrive runs the command, and checks its exit code, its output, what stays in dlq, and that it
// leaves no exchange.
func (s *shop) redrive(t *testing.T, as shared, code int, want string, left int, args ...string) {
	t.Helper()
	end := spillway(t, call{args: append([]string{"redrive", "--vhost", s.name, "--from", "dlq", "--to", "work"}, args...), env: as.env()})
	if got := depth(t, s.Channel, "dlq").Messages; end.code != code || !strings.Contains(end.output(), want) || got != left {
		t.Fatalf("redrive %v: exit %d with %d parked, want %d with %d and %q\n%s", args, end.code, got, code, left, want, end.output())
	}
	if names := s.names(t, "/api/exchanges/"+s.name); slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, rabbit.RedrivePrefix) }) {
		t.Errorf("exchanges left: %q", names)
	}
}

// user returns the servers as a new user sees them.
func (s *shop) user(t *testing.T, tags string, perms permissions) shared {
	t.Helper()
	user, _ := s.brokerUser(t, tags, permissions{"^$", "^$", "^$"})
	s.request(t, http.MethodPut, "/api/permissions/"+s.name+"/"+must.Get(url.Parse(user.uri))(t).User.Username(), perms)
	if management := must.Get(url.Parse(user.management))(t); management.User != nil {
		management.User = nil
		user.management = management.String()
	}
	return user
}

func (s *shop) login(t *testing.T) string {
	t.Helper()
	return must.Get(url.Parse(s.uri))(t).User.Username()
}

func TestRedriveForeign_DeadLettersAgain(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		queueType, key string
		byPolicy       bool
	}{{"quorum", "", false}, {"quorum", "dead", true}, {"classic", "", true}, {"classic", "dead", false}} {
		t.Run(fmt.Sprint(row), func(t *testing.T) {
			t.Parallel()
			s := newShop(t, row.queueType, row.key, row.byPolicy)
			sent := amqp.Table{
				"CC": []any{"audit"}, "x-schema-version": "2.1", "x-sent-at": "noon", "x-first-failed-at": time.Unix(1772370000, 0), "x-retry-attempt": int16(3),
				"x-last-error": strings.Repeat("e", 2000), "traceparent": []byte{0xff}, "x-seq": int64(5), "x-run": "nightly", "x-redriven-at": "never",
			}
			must.Do(t, s.Publish("shop", "order.cancelled", false, false, amqp.Publishing{Headers: sent, UserId: s.login(t), DeliveryMode: amqp.Transient}))
			s.reject(t, 1)
			s.redrive(t, s.shared, 0, "no x-error-class header", 1, "--error-class", "transient")
			for range 2 {
				s.redrive(t, s.shared, 0, "1 of 1", 0)
				d := s.reject(t, 1)
				if d.RoutingKey != "order.cancelled" || d.UserId != s.login(t) || d.DeliveryMode != amqp.Transient || d.Headers["x-death"] == nil {
					t.Errorf("delivered as %+v", d)
				}
				for key, want := range sent {
					if !reflect.DeepEqual(d.Headers[key], want) {
						t.Errorf("header %s is %#v, want %#v", key, d.Headers[key], want)
					}
				}
			}
			if n := depth(t, s.Channel, "audit").Messages; n != 1 {
				t.Errorf("the other subscriber has %d messages, want 1", n)
			}
		})
	}
}

func TestRedriveForeign_RefusesKeyWithoutDeadLetterRoute(t *testing.T) {
	t.Parallel()
	s := newShop(t, "classic", "", true)
	s.park(t, 1, amqp.Publishing{MessageId: "fine", Headers: amqp.Table{"x-original-routingKey": "order.paid"}})
	s.park(t, 2, amqp.Publishing{MessageId: "keyless"})
	const refusal = `message "keyless": cannot be redriven safely: it would be lost`
	s.redrive(t, s.shared, 6, refusal, 2, "--dry-run")
	s.redrive(t, s.shared, 6, refusal, 2)
	s.redrive(t, s.shared, 0, "1 of 2", 1, "--id", "fine")
	s.redrive(t, s.shared, 0, "1 of 1", 0, "--routing-key", "order.unknown")
	for i, want := range []string{"order.paid", "order.unknown"} {
		if d := s.reject(t, i+1); d.RoutingKey != want {
			t.Errorf("key %q, want %q", d.RoutingKey, want)
		}
	}
	s.redrive(t, s.shared, 6, `routes key "work" to no queue`, 2, "--routing-key", "work")
	must.Do(t, s.ExchangeDeclare("rest", amqp.ExchangeFanout, true, false, false, false, nil))
	must.Do(t, s.QueueBind("dlq", "", "rest", false, nil))
	s.request(t, http.MethodPut, "/api/policies/"+s.name+"/dlx", map[string]any{"pattern": "^dlx$", "definition": map[string]any{"alternate-exchange": "rest"}})
	s.redrive(t, s.shared, 0, "2 of 2", 0, "--routing-key", "work")
	s.reject(t, 1)
}

func TestRedriveForeign_RefusesAutoDeleteQueue(t *testing.T) {
	t.Parallel()
	s := newShop(t, "classic", "dead", false)
	must.Get(s.QueueDeclare("brief", true, true, false, false, nil))(t)
	must.Do(t, s.Publish("", "brief", false, false, amqp.Publishing{}))
	awaitReady(t, s.Channel, "brief", 1)
	s.redrive(t, s.shared, 6, "it is auto-delete", 0, "--from", "brief", "--dry-run")
	awaitReady(t, s.Channel, "brief", 1)
}

func TestRedriveForeign_RefusesToOverfillQueueThatDropsHead(t *testing.T) {
	t.Parallel()
	s := newShop(t, "classic", "dead", false)
	must.Get(s.QueueDeclare("small", true, false, false, false, amqp.Table{"x-max-length": 5}))(t)
	s.request(t, http.MethodPut, "/api/policies/"+s.name+"/small", map[string]any{"pattern": "^small$", "definition": map[string]int{"max-length": 3}})
	must.Do(t, s.Publish("", "small", false, false, amqp.Publishing{}))
	awaitReady(t, s.Channel, "small", 1)
	for n := range 3 {
		s.park(t, n+1, amqp.Publishing{})
	}
	s.redrive(t, s.shared, 6, "has room for 2 of the selected", 3, "--to", "small")
	s.redrive(t, s.shared, 0, "2 of 3", 1, "--to", "small", "--limit", "2")
	awaitReady(t, s.Channel, "small", 3)
}

func TestRedriveForeign_NeedsPermissions(t *testing.T) {
	t.Parallel()
	s := newShop(t, "classic", "dead", false)
	must.Do(t, s.Publish("shop", "order.paid", false, false, amqp.Publishing{UserId: s.login(t)}))
	s.reject(t, 1)
	const own = `^spillway\.redrive\.`
	documented, narrow := permissions{own, own + `|^amq\.default$|^work$`, own + "|^dlq$"}, s.user(t, "", permissions{"^$", `^amq\.default$`, "^dlq$"})
	s.redrive(t, narrow, 6, "a user with the management tag", 1)
	s.redrive(t, narrow, 6, "needs a temporary exchange", 1, "--allow-discard")
	s.redrive(t, s.user(t, "management", permissions{own, "^work$", documented.Read}), 6, "needs a temporary exchange", 1)
	s.redrive(t, s.user(t, "management", documented), 6, "impersonator tag", 1)
	s.redrive(t, s.user(t, "management,impersonator", documented), 0, "1 of 1", 0)
	if d := s.reject(t, 1); d.UserId != s.login(t) {
		t.Errorf("user_id %q", d.UserId)
	}
	s.redrive(t, narrow, 0, "warning: could not check whether", 0, "--routing-key", "work", "--drop-user-id", "--allow-discard")
	if d := s.reject(t, 1); d.UserId != "" {
		t.Errorf("user_id %q", d.UserId)
	}
}

func TestRedriveForeign_SkipsMessageOverFrameMax(t *testing.T) {
	t.Parallel()
	s := newShop(t, "classic", "dead", false)
	const frameMax, overhead, stamp = 128 << 10, 8 + 14 + 4 + (6 + 5) + 4, 23 // frame, flags, table, header, id; x-redriven-at
	for i, m := range []struct {
		id   string
		size int
	}{{"big", frameMax - overhead - stamp + 1}, {"fit", frameMax - overhead - stamp}} {
		s.park(t, i+1, amqp.Publishing{MessageId: m.id, Headers: amqp.Table{"trace": strings.Repeat("x", m.size)}})
	}
	s.redrive(t, s.shared, 6, `skipped message "big": too large`, 1)
	if d := s.next(t); d.MessageId != "fit" {
		t.Errorf("moved %q", d.MessageId)
	}
}
