package auditor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	// pause is between two looks at the queues.
	pause = 100 * time.Millisecond
	// handOver is how long the next message may take from the client's memory to us. It hands over one after the other.
	handOver = 10 * time.Millisecond
	// looks is how many in a row must find nothing new and nothing ready: a message on its way between two queues is in neither for a moment.
	looks = 5
	// statistics is how old the broker's numbers may be: a quorum queue tells its own every 5 s.
	statistics = 6 * time.Second
	// most is what one consumer can hold, in the protocol's number for it. What a queue has beyond is known by number.
	most = 65535
)

// readQueues notes which messages lie in the queues of RabbitMQ, and leaves them there. Where confirmed messages are nowhere it also returns how many
// the broker has that it gives to nobody: delayed, or on their way to a queue that refuses them.
func (b book) readQueues(ctx context.Context, r Run) (held int64, err error) {
	conn, err := amqp.DialConfig(r.AMQP, amqp.Config{TLSClientConfig: r.TLS, Properties: amqp.Table{"connection_name": "spillway auditor"}})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	var open []reader
	for _, name := range r.Queues {
		one, err := read(conn, name)
		if err != nil {
			return 0, fmt.Errorf("queue %s: %w", name, err)
		}
		open = append(open, one)
	}
	n, err := b.take(ctx, r, open, looks)
	if err == nil && len(b.missing()) > 0 {
		held, err = b.waitForHeld(ctx, r, open, n)
	}
	for _, one := range open { // by a nack, which RabbitMQ 4.3 does not count as a failure
		err = errors.Join(err, one.channel.Nack(0, true, true))
	}
	return held, err
}

// reader holds what it is given of one queue.
type reader struct {
	queue   string
	channel *amqp.Channel
	given   <-chan amqp.Delivery
}

func read(conn *amqp.Connection, queue string) (one reader, err error) {
	one.queue = queue
	if one.channel, err = conn.Channel(); err != nil {
		return one, err
	}
	if err = one.channel.Qos(most, 0, false); err != nil {
		return one, err
	}
	one.given, err = one.channel.Consume(queue, "", false, false, false, false, nil)
	return one, err
}

// take notes all that comes until so many looks in a row found nothing, and returns how many messages came.
func (b book) take(ctx context.Context, r Run, open []reader, quiet int) (n int64, err error) {
	ticker := time.Tick(pause)
	waits := ""
	for still := 0; still < quiet; still++ {
		select {
		case <-ticker:
		case <-ctx.Done():
			return n, fmt.Errorf("%w%s", ctx.Err(), waits)
		}
		for _, one := range open {
			came := b.drain(r, one)
			state, err := one.channel.QueueDeclarePassive(one.queue, true, false, false, false, nil)
			if err != nil {
				return n, fmt.Errorf("queue %s: %w", one.queue, err)
			}
			if n += came; came > 0 || state.Messages > 0 {
				still, waits = -1, fmt.Sprintf(": queue %s has %d messages that do not come, after %d that did", one.queue, state.Messages, n)
			}
		}
	}
	return n, nil
}

// drain notes what a reader was given by now.
func (b book) drain(r Run, one reader) (n int64) {
	idle := time.NewTimer(handOver)
	defer idle.Stop()
	for ; ; idle.Reset(handOver) {
		select {
		case d, open := <-one.given:
			if !open {
				return n
			}
			n++
			seq, numbered := d.Headers["x-seq"].(int64)
			if run, _ := d.Headers["x-run"].(string); !numbered || run != r.ID {
				continue
			}
			b.lies(r, one.queue, seq)
		case <-idle.C:
			return n
		}
	}
}

// waitForHeld reads on until the broker's numbers are fresh, since what was delayed may come meanwhile, and returns how many messages they
// have beyond those that came: n, and the ones that still come.
func (b book) waitForHeld(ctx context.Context, r Run, open []reader, n int64) (int64, error) {
	more, err := b.take(ctx, r, open, int(statistics/pause))
	if err != nil {
		return 0, err
	}
	total, err := messages(ctx, r)
	return max(0, total-n-more), err
}

// messages returns how many the management API knows in the run's queues, in whatever state.
func messages(ctx context.Context, r Run) (total int64, err error) {
	address, err := url.JoinPath(r.Management, "api", "queues", url.PathEscape(r.Scope))
	if err != nil {
		return 0, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return 0, err
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: r.TLS, DisableKeepAlives: true}}
	answer, err := client.Do(request) // with the address's user and password
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%w: %s", errManagement, answer.Status)
	}
	var all []struct {
		Name     string `json:"name"`
		Messages int64  `json:"messages"`
	}
	err = json.NewDecoder(answer.Body).Decode(&all)
	for _, q := range all {
		if slices.Contains(r.Queues, q.Name) {
			total += q.Messages
		}
	}
	return total, err
}

var errManagement = errors.New("the management API did not say what the queues have")
