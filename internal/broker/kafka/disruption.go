package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"spillway/internal/broker/admin"
)

// Unbind implements admin.Breakable. Producers address topics directly, so there is no binding to
// remove. Only the parking queue can be made to reject records.
func (ns *namespace) Unbind(target admin.Target) admin.Disruption {
	if target == admin.Parking {
		return ns.FillParking()
	}
	return ns.UnsupportedDisruption("unbind a topic")
}

// FillParking implements admin.Breakable. It sets max.message.bytes to 0, so that the topic rejects
// every record.
func (ns *namespace) FillParking() admin.Disruption {
	setLimit := func(bytes int) func(context.Context) error {
		return func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, ns.driver.config.DialTimeout)
			defer cancel()
			return ns.withParkingTopic(ctx, func(c *adminConn, topic string) error { return c.setMaxMessageBytes(ctx, topic, bytes) })
		}
	}
	return admin.Disruption{Inject: admin.Reversible(setLimit(0), setLimit(MaxMessage)), Ping: func(ctx context.Context) error {
		return ns.withParkingTopic(ctx, func(c *adminConn, topic string) error { return c.checkMaxMessageBytes(ctx, topic, MaxMessage) })
	}}
}

// setMaxMessageBytes sets a topic's max.message.bytes and waits for the change to propagate.
func (c *adminConn) setMaxMessageBytes(ctx context.Context, topic string, bytes int) error {
	value := strconv.Itoa(bytes)
	results, err := c.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: settingMaxMessage, Value: &value}}, topic)
	for _, result := range results {
		err = errors.Join(err, result.Err)
	}
	if err != nil {
		return apiError(fmt.Sprintf("alter config of topic %q", topic), err)
	}
	return awaitPropagation(ctx, func() error { return c.checkMaxMessageBytes(ctx, topic, bytes) })
}

// checkMaxMessageBytes returns nil if a topic's max.message.bytes equals bytes.
func (c *adminConn) checkMaxMessageBytes(ctx context.Context, topic string, bytes int) error {
	settings, err := c.admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return apiError(fmt.Sprintf("describe config of topic %q", topic), err)
	}
	for _, resource := range settings {
		for _, setting := range resource.Configs {
			if setting.Key == settingMaxMessage && setting.MaybeValue() != strconv.Itoa(bytes) {
				return fmt.Errorf("topic %q has max.message.bytes %s, want %d", topic, setting.MaybeValue(), bytes)
			}
		}
	}
	return nil
}

func (ns *namespace) withParkingTopic(ctx context.Context, do func(c *adminConn, topic string) error) error {
	l, err := ns.driver.scope.load(ctx, ns.driver)
	if err != nil {
		return err
	}
	return ns.client.retry(ctx, func(c *adminConn) error { return do(c, l.queues[l.plan.Parking].topic) })
}

// Stuck returns the number of records that could not be parked. Consumers park records themselves,
// so the count covers only this process. It implements admin.Breakable.
func (ns *namespace) Stuck(ctx context.Context) (n int64) {
	l, err := ns.driver.scope.load(ctx, ns.driver)
	if err != nil {
		return 0
	}
	l.eachReader(func(r reader) { n += r.stuck() })
	return n
}
