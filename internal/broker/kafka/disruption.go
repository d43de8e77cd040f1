package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"spillway/internal/broker/admin"
)

// Unbind implements admin.Breakable. Publishers name their topic themselves, so nothing can lead them astray. The parking queue can be closed.
func (s *site) Unbind(target admin.Target) admin.Disruption {
	if target == admin.Parking {
		return s.FillParking()
	}
	return s.Impossible("keep messages from a topic")
}

// FillParking implements admin.Breakable: a topic for messages without a byte refuses every one.
func (s *site) FillParking() admin.Disruption {
	limited := func(bytes int) func(context.Context) error {
		return func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, s.driver.config.DialTimeout)
			defer cancel()
			return s.onParking(ctx, func(c *questions, topic string) error { return c.limit(ctx, topic, bytes) })
		}
	}
	return admin.Disruption{Hold: admin.Hold(limited(0), limited(MaxMessage)), Ping: func(ctx context.Context) error {
		return s.onParking(ctx, func(c *questions, topic string) error { return c.takesUpTo(ctx, topic, MaxMessage) })
	}}
}

// limit sets the maximum message size of a topic.
func (c *questions) limit(ctx context.Context, topic string, bytes int) error {
	value := strconv.Itoa(bytes)
	answers, err := c.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: settingMaxMessage, Value: &value}}, topic)
	for _, one := range answers {
		err = errors.Join(err, one.Err)
	}
	if err != nil {
		return apiError(fmt.Sprintf("change topic %q", topic), err)
	}
	return untilKnown(ctx, func() error { return c.takesUpTo(ctx, topic, bytes) })
}

// takesUpTo returns nil when a topic takes messages of so many bytes, and no larger ones.
func (c *questions) takesUpTo(ctx context.Context, topic string, bytes int) error {
	settings, err := c.admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return apiError(fmt.Sprintf("look at topic %q", topic), err)
	}
	for _, one := range settings {
		for _, setting := range one.Configs {
			if setting.Key == settingMaxMessage && setting.MaybeValue() != strconv.Itoa(bytes) {
				return fmt.Errorf("topic %q takes messages of up to %s bytes, want %d", topic, setting.MaybeValue(), bytes)
			}
		}
	}
	return nil
}

func (s *site) onParking(ctx context.Context, do func(c *questions, topic string) error) error {
	l, err := s.driver.scope.of(ctx, s.driver)
	if err != nil {
		return err
	}
	return s.client.ask(ctx, func(c *questions) error { return do(c, l.queues[l.plan.Parking].topic) })
}

// Stuck implements admin.Breakable. Consumers park by themselves, so only those of this process are known.
func (s *site) Stuck(ctx context.Context) (n int64) {
	l, err := s.driver.scope.of(ctx, s.driver)
	if err != nil {
		return 0
	}
	l.each(func(r reader) { n += r.stuck() })
	return n
}
