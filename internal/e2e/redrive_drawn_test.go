//go:build servers

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

var redriveSeeds = flag.Uint64("redrive-seeds", 24, "number of cases of TestRedrive_losesNoMessage")

// Every command must refuse or move exactly what a model predicts, and every message must end in one
// of the two queues. tools/test-host.sh also runs this on RabbitMQ 4.2.
func TestRedrive_losesNoMessage(t *testing.T) {
	t.Parallel()
	s, vhost := sharedServers(t).vhost(t)
	major, minor, _ := rabbit.MajorMinor(must.Get(s.api(t).Overview(t.Context()))(t).Version)
	countsReads := slices.Compare([]int{major, minor}, []int{4, 3}) < 0

	users := map[string]shared{}
	for _, tag := range []string{"management", ""} {
		users[tag], _ = s.brokerUser(t, tag, allPermissions)
		s.request(t, http.MethodPut, "/api/permissions/"+vhost+"/"+must.Get(url.Parse(users[tag].uri))(t).User.Username(), allPermissions)
	}

	running := make(chan struct{}, 6) // more logins at once time out on a busy machine
	for seed := range *redriveSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			running <- struct{}{}
			defer func() { <-running }()

			random := rand.New(rand.NewPCG(seed, 1))
			c := drawRedriveCase(random, fmt.Sprint("q", seed), countsReads)
			t.Logf("%+v", *c)
			channel := s.channel(t, vhost)
			c.declare(t, s, vhost, channel)

			for range c.commands {
				step := c.drawStep(random)
				code, text := c.apply(step)
				end := spillway(t, call{args: c.args(step), env: users[step.tag].env()})
				if end.code != code || !strings.Contains(end.output(), text) {
					t.Fatalf("%+v: exit %d, want %d and %q\n%s", step, end.code, code, text, end.output())
				}
				awaitReady(t, channel, c.work.name, c.inWork)
			}
			c.checkQueues(t, channel)
		})
	}
}

const (
	drawnMessages = 30   // parked at the start; every third is of the type "rare"
	drawnBytes    = 5000 // of a body, and of a header; the other properties of all messages have fewer together
)

// drawnQueue is a queue with its settings by their source: argument, policies or operator-policies.
type drawnQueue struct {
	name, kind string
	settings   map[string]map[string]any
}

func (q *drawnQueue) set(source, key string, value any) {
	if q.settings[source] == nil {
		q.settings[source] = map[string]any{}
	}
	q.settings[source][key] = value
}

// redriveCase is a pair of queues, and a model of what a redrive may do with them.
type redriveCase struct {
	parking, work drawnQueue

	countsReads  bool // the broker counts a nack as a failed delivery
	limitsReads  bool // the parking queue has a delivery limit
	capacity     int  // messages that the work queue holds before it drops one
	losesExpired bool
	onlyRare     bool // the commands have a filter

	commands         int
	backlog, inWork  int
	selectable       int // parked messages that match the filter
	mayBeRedelivered int // deliveries that the commands may have taken and returned
}

func drawOne[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func drawRedriveCase(random *rand.Rand, prefix string, countsReads bool) *redriveCase {
	c := &redriveCase{countsReads: countsReads, selectable: drawnMessages, capacity: 2 * drawnMessages}
	c.parking = drawnQueue{prefix + ".parking", drawOne(random, "classic", "quorum", "quorum"), map[string]map[string]any{}}
	c.work = drawnQueue{prefix + ".work", drawOne(random, "classic", "quorum"), map[string]map[string]any{}}
	c.backlog = drawOne(random, 0, 0, 4)
	c.commands = 1 + random.IntN(4)
	if c.onlyRare = random.IntN(3) == 0; c.onlyRare {
		c.selectable /= 3
	}

	if random.IntN(4) == 0 {
		c.parking.set("argument", "single-active-consumer", true)
	}
	if c.parking.kind == "quorum" {
		c.drawDeliveryLimit(random)
	}
	c.drawLengthLimit(random)
	if random.IntN(3) == 0 {
		c.drawTTL(random)
	}
	c.inWork = c.backlog
	return c
}

func (c *redriveCase) drawDeliveryLimit(random *rand.Rand) {
	isLifted := random.IntN(3) > 0
	if isLifted {
		c.parking.set(drawOne(random, "argument", "policies"), "delivery-limit", -1)
	}
	isSet := random.IntN(3) == 0
	if isSet { // with 0, one counted read loses a message
		c.parking.set(drawOne(random, "argument", "policies", "operator-policies"), "delivery-limit", 0)
	}
	c.limitsReads = isSet || !isLifted
}

func (c *redriveCase) drawLengthLimit(random *rand.Rand) {
	source := drawOne(random, "argument", "policies", "operator-policies")
	capacity := drawOne(random, 10, 14, drawnMessages)
	size := drawnBytes
	if c.work.kind == "quorum" && !c.countsReads { // since 4.3, it counts headers
		size *= 2
	}

	switch random.IntN(4) {
	case 0:
		c.work.set(source, "max-length", capacity)
		c.capacity = capacity
	case 1:
		c.work.set(source, "max-length-bytes", capacity*size+drawnBytes-1)
		c.backlog, c.commands = 0, 2 // each command waits for statistics if the queue is not empty
		c.capacity = capacity
	case 2: // room for all, since a refused publish is retried for seconds
		c.work.set(source, "max-length", c.capacity)
		c.work.set(drawOne(random, "argument", "policies"), "overflow", "reject-publish")
	}
}

func (c *redriveCase) drawTTL(random *rand.Rand) {
	c.work.set(drawOne(random, "argument", "policies", "operator-policies"), "message-ttl", 3_600_000)
	target := drawOne(random, c.parking.name, c.parking.name, c.work.name, "missing", "")
	if target != "" {
		c.work.set("argument", "dead-letter-exchange", "")
		c.work.set("argument", "dead-letter-routing-key", target)
	}
	c.losesExpired = target != c.parking.name
}

// declare creates and fills the queues. The policies come last, as they do after a refusal.
func (c *redriveCase) declare(t *testing.T, s shared, vhost string, channel *amqp.Channel) {
	t.Helper()
	for _, q := range []drawnQueue{c.parking, c.work} {
		arguments := amqp.Table{"x-queue-type": q.kind}
		for key, value := range q.settings["argument"] {
			arguments["x-"+key] = value
		}
		must.Get(channel.QueueDeclare(q.name, true, false, false, false, arguments))(t)

		for _, source := range []string{"policies", "operator-policies"} {
			if definition := q.settings[source]; definition != nil {
				s.request(t, http.MethodPut, "/api/"+source+"/"+vhost+"/"+q.name, map[string]any{"pattern": "^" + q.name + "$", "apply-to": "queues", "definition": definition})
			}
		}
	}

	for i := range drawnMessages + c.backlog {
		queue := c.parking.name
		m := amqp.Publishing{MessageId: strconv.Itoa(i), Headers: amqp.Table{"trace": make([]byte, drawnBytes)}, Body: make([]byte, drawnBytes)}
		if i >= drawnMessages {
			queue = c.work.name
		} else if i%3 == 2 {
			m.Type = "rare"
		}
		must.Do(t, channel.Publish("", queue, false, false, m))
	}
	awaitReady(t, channel, c.parking.name, drawnMessages)
	awaitReady(t, channel, c.work.name, c.backlog)
}

// redriveStep is one command.
type redriveStep struct {
	tag                  string // of the user
	limit                int
	dryRun, allowDiscard bool
}

func (c *redriveCase) drawStep(random *rand.Rand) redriveStep {
	s := redriveStep{
		tag: drawOne(random, "management", "management", "management", ""), limit: drawOne(random, 0, 3, 6),
		dryRun: random.IntN(4) == 0, allowDiscard: random.IntN(4) == 0,
	}
	if s.tag == "" && c.inWork+c.selected(s) > c.capacity { // the flag would accept a real loss
		s.allowDiscard = false
	}
	return s
}

func (c *redriveCase) args(s redriveStep) []string {
	args := []string{
		"redrive", "--from", c.parking.name, "--to", c.work.name, "--rate=5000",
		fmt.Sprint("--limit=", s.limit), fmt.Sprint("--dry-run=", s.dryRun), fmt.Sprint("--allow-discard=", s.allowDiscard),
	}
	if c.onlyRare {
		args = append(args, "--type=rare")
	}
	return args
}

func (c *redriveCase) selected(s redriveStep) int {
	return min(c.selectable, cmp.Or(s.limit, drawnMessages))
}

// apply updates the model, and returns the exit code and a part of the output.
func (c *redriveCase) apply(s redriveStep) (code int, text string) {
	if c.countsReads && (s.tag == "" || c.limitsReads) {
		return result.ExitEnvironment, "cannot be read safely"
	}

	selected := c.selected(s)
	refusal := c.refusal(s)
	if c.onlyRare {
		c.mayBeRedelivered = drawnMessages
	} else if refusal != "" || s.dryRun {
		c.mayBeRedelivered += selected
	}

	switch {
	case refusal != "":
		return result.ExitEnvironment, refusal
	case s.dryRun:
		return 0, "nothing was changed"
	default:
		c.selectable -= selected
		c.inWork += selected
		return 0, fmt.Sprintf("moved back (%d selected)", selected)
	}
}

// refusal returns why the first of the selected messages must not move, or "".
func (c *redriveCase) refusal(s redriveStep) string {
	room := c.capacity - c.inWork
	switch {
	case c.selected(s) == 0:
		return ""
	case s.tag == "" && !s.allowDiscard:
		return "cannot check whether"
	case c.losesExpired && !s.allowDiscard && room > 0:
		return "no dead-letter route"
	case c.selected(s) > room:
		return fmt.Sprintf("has room for %d of", room)
	default:
		return ""
	}
}

// checkQueues empties both queues, and accounts for every message.
func (c *redriveCase) checkQueues(t *testing.T, channel *amqp.Channel) {
	t.Helper()
	total := drawnMessages + c.backlog
	found, redelivered := map[string]bool{}, 0
	for queue, want := range map[string]int{c.work.name: c.inWork, c.parking.name: total - c.inWork} {
		awaitReady(t, channel, queue, want)
		deliveries := must.Get(channel.Consume(queue, "", true, false, false, false, nil))(t)
		for range want {
			d := <-deliveries
			found[d.MessageId] = true
			if d.Redelivered {
				redelivered++
			}
		}
	}

	if len(found) != total || redelivered > c.mayBeRedelivered {
		t.Errorf("found %d of %d messages; %d were delivered before, want at most %d", len(found), total, redelivered, c.mayBeRedelivered)
	}
}
