package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// site is what one run has on a cluster. It implements admin.Site.
type site struct {
	admin.Lacks // a broker counts no traffic, and delays are the consumers' own

	client *client
	driver *Driver
}

var _ admin.Site = (*site)(nil)

// Driver implements admin.Site.
func (s *site) Driver(heartbeat time.Duration) broker.Driver {
	return s.driver.WithHeartbeat(heartbeat)
}

// Scope implements admin.Site: what the names of topics and groups begin with.
func (s *site) Scope() string { return s.driver.scope.name }

// Where implements admin.Site.
func (s *site) Where() string { return fmt.Sprintf("the topics whose names begin with %q", s.Scope()) }

// FetchThrottled returns the total delay that quotas have imposed on the consumers of this process.
func (s *site) FetchThrottled() time.Duration {
	return time.Duration(s.driver.seen.fetchThrottled.Load())
}

// Remove implements admin.Site.
func (s *site) Remove(ctx context.Context) error {
	var all []kmsg.MetadataResponseTopic
	if err := s.client.ask(ctx, func(c *questions) (err error) {
		all, err = topics(ctx, c.Client)
		return apiError("list the topics", err)
	}); err != nil {
		return err
	}
	var own []string
	for _, topic := range all {
		if name := *topic.Topic; name == s.Scope() || strings.HasPrefix(name, s.Scope()+topicSeparator) {
			own = append(own, name)
		}
	}
	return s.delete(ctx, own)
}

// delete removes topics with all that is in them, and the groups, which have the same names. A group with members that have died goes when their sessions
// are over, and what it has committed goes with the topics.
func (s *site) delete(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	return s.client.ask(ctx, func(c *questions) error { return c.delete(ctx, names) })
}

func (c *questions) delete(ctx context.Context, names []string) error {
	c.forgetMembers(ctx, names...)
	if _, err := c.admin.DeleteGroups(ctx, names...); err != nil && !denied(err) { // without the right, Kafka expires the groups itself
		return apiError("delete the groups", err)
	}
	_ = c.setGroups(ctx, true, names...) // most have none, and older clusters know none
	answers, err := c.admin.DeleteTopics(ctx, names...)
	if err != nil {
		return apiError("delete the topics", err)
	}
	var problems error
	for _, one := range answers.Sorted() {
		if !errors.Is(one.Err, kerr.UnknownTopicOrPartition) {
			problems = errors.Join(problems, apiError(fmt.Sprintf("delete topic %q", one.Topic), one.Err))
		}
	}
	if problems != nil {
		return problems
	}
	c.PurgeTopicsFromClient(names...) // others may have their names soon
	return untilKnown(ctx, func() error {
		if err := exist(ctx, c.Client, names[0]); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("topic %q is still known", names[0])
		}
		return nil
	})
}
