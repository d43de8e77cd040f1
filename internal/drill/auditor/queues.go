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
	// pollInterval is the time between polls of the queues.
	pollInterval = 100 * time.Millisecond
	// deliveryTimeout is the maximum wait for the client library's next buffered delivery, which it
	// passes on one at a time.
	deliveryTimeout = 10 * time.Millisecond
	// quietPolls is the number of consecutive polls that must find nothing new and nothing ready. A
	// message in transit between two queues is briefly in neither.
	quietPolls = 5
	// statisticsLag is the maximum age of the broker's counts: a quorum queue reports every 5 s.
	statisticsLag = 6 * time.Second
	// maxPrefetch is the largest prefetch count in AMQP. Messages beyond it can only be counted.
	maxPrefetch = 65535
)

// readRabbitMQ records the messages in RabbitMQ's queues, and leaves them there. If confirmed
// messages are missing, it also returns how many the broker holds without delivering them: delayed,
// or in transit to a queue that rejects them.
func (ev evidence) readRabbitMQ(ctx context.Context, r Run) (held int64, err error) {
	conn, err := amqp.DialConfig(r.AMQP, amqp.Config{TLSClientConfig: r.TLS, Properties: amqp.Table{"connection_name": "spillway auditor"}})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	var readers []reader
	for _, name := range r.Queues {
		rd, err := openReader(conn, name)
		if err != nil {
			return 0, fmt.Errorf("queue %s: %w", name, err)
		}
		readers = append(readers, rd)
	}
	n, err := ev.consumeUntilQuiet(ctx, r, readers, quietPolls)
	if err == nil && len(ev.missingMessages()) > 0 {
		held, err = ev.waitForHeld(ctx, r, readers, n)
	}
	for _, rd := range readers { // requeue all deliveries; RabbitMQ 4.3 does not count a nack as a failed delivery
		err = errors.Join(err, rd.channel.Nack(0, true, true))
	}
	return held, err
}

// reader consumes one queue without acking.
type reader struct {
	queue      string
	channel    *amqp.Channel
	deliveries <-chan amqp.Delivery
}

func openReader(conn *amqp.Connection, queue string) (rd reader, err error) {
	rd.queue = queue
	if rd.channel, err = conn.Channel(); err != nil {
		return rd, err
	}
	if err = rd.channel.Qos(maxPrefetch, 0, false); err != nil {
		return rd, err
	}
	rd.deliveries, err = rd.channel.Consume(queue, "", false, false, false, false, nil)
	return rd, err
}

// consumeUntilQuiet records deliveries until the given number of consecutive polls find nothing. It returns
// the number of deliveries.
func (ev evidence) consumeUntilQuiet(ctx context.Context, r Run, readers []reader, emptyPolls int) (n int64, err error) {
	ticker := time.Tick(pollInterval)
	detail := ""
	for empty := 0; empty < emptyPolls; {
		select {
		case <-ticker:
		case <-ctx.Done():
			return n, fmt.Errorf("%w%s", ctx.Err(), detail)
		}
		empty++
		for _, rd := range readers {
			received := ev.recordDeliveries(r, rd)
			state, err := rd.channel.QueueDeclarePassive(rd.queue, true, false, false, false, nil)
			if err != nil {
				return n, fmt.Errorf("queue %s: %w", rd.queue, err)
			}
			n += received
			if received > 0 || state.Messages > 0 {
				empty = 0
				detail = fmt.Sprintf(": queue %s has %d undelivered messages, after %d were delivered", rd.queue, state.Messages, n)
			}
		}
	}
	return n, nil
}

// recordDeliveries records the deliveries that a reader has received so far.
func (ev evidence) recordDeliveries(r Run, rd reader) (n int64) {
	idle := time.NewTimer(deliveryTimeout)
	defer idle.Stop()
	for ; ; idle.Reset(deliveryTimeout) {
		select {
		case d, open := <-rd.deliveries:
			if !open {
				return n
			}
			n++
			seq, numbered := d.Headers["x-seq"].(int64)
			if run, _ := d.Headers["x-run"].(string); !numbered || run != r.ID {
				continue
			}
			ev.foundIn(r, rd.queue, seq)
		case <-idle.C:
			return n
		}
	}
}

// waitForHeld returns how many messages the broker holds without delivering them: its total minus
// all deliveries, including those received before the call. It first keeps consuming until the
// broker's counts are fresh, because delayed messages may arrive meanwhile.
func (ev evidence) waitForHeld(ctx context.Context, r Run, readers []reader, received int64) (int64, error) {
	more, err := ev.consumeUntilQuiet(ctx, r, readers, int(statisticsLag/pollInterval))
	if err != nil {
		return 0, err
	}
	total, err := totalMessages(ctx, r)
	return max(0, total-received-more), err
}

// totalMessages returns the management API's total for the run's queues, in any state.
func totalMessages(ctx context.Context, r Run) (total int64, err error) {
	address, err := url.JoinPath(r.Management, "api", "queues", url.PathEscape(r.Scope))
	if err != nil {
		return 0, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return 0, err
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: r.TLS, DisableKeepAlives: true}}
	response, err := client.Do(request) // authenticates with the URL's user and password
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%w: %s", errManagement, response.Status)
	}
	var queues []struct {
		Name     string `json:"name"`
		Messages int64  `json:"messages"`
	}
	err = json.NewDecoder(response.Body).Decode(&queues)
	for _, q := range queues {
		if slices.Contains(r.Queues, q.Name) {
			total += q.Messages
		}
	}
	return total, err
}

var errManagement = errors.New("the management API did not return the queue depths")
