package rabbit

import (
	"context"
	"fmt"
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// This file has the checks that a run shares with Doctor, so that both give the same remedy.

// The flags with which a run needs less of the management API. By default, each implies those before it.
const (
	withoutVhost      = "--set topology.isolation=prefix"
	withoutPolicies   = "--set topology.management=read"
	withoutManagement = "--set topology.management=none"
)

var _ admin.Preflighter = (*Broker)(nil)

// Preflight implements admin.Preflighter.
func (b *Broker) Preflight(ctx context.Context) (withoutAPI, err error) {
	if c, applies := checkMessageSize(ctx, b.driver, &b.options); applies && !c.OK {
		return nil, c.Err()
	}
	if b.management == nil || b.options.Management == topology.ManagementNone {
		return nil, nil
	}

	tags, err := b.management.Tags(ctx)
	switch {
	case err == nil:
		return nil, judgeTags(b.management.Username(), tags, &b.options).Err()
	case b.options.needsManagement() || ctx.Err() != nil:
		return nil, managementFailed(err).Err()
	}

	b.management.Close()
	b.management = nil
	b.options.Management = topology.ManagementNone
	return err, nil
}

// needsManagement reports whether a run cannot start without the management API.
func (o *Options) needsManagement() bool {
	return o.Isolation == topology.IsolationVhost || o.Declare == topology.DeclarePolicy
}

func managementFailed(err error) admin.Check {
	return admin.Check{Name: nameManagement}.Failed(err, "to run without it, with a limited audit, add "+withoutManagement)
}

// judgeTags checks for the tags that create a virtual host (administrator) and policies (policymaker).
func judgeTags(user string, tags []string, o *Options) admin.Check {
	c := admin.Check{Name: nameTags}
	detail := fmt.Sprintf("user %q has the tags %s", user, strings.Join(tags, ", "))
	isAdministrator := slices.Contains(tags, "administrator")
	lacksVhost := o.Isolation == topology.IsolationVhost && !isAdministrator
	lacksPolicies := o.Declare == topology.DeclarePolicy && !isAdministrator && !slices.Contains(tags, "policymaker")

	switch {
	case lacksPolicies:
		return c.Unmet("to use queue arguments in the virtual host of the address, add "+withoutPolicies, "%s, and only a policymaker may set policies", detail)
	case lacksVhost:
		return c.Unmet("to use the virtual host of the address, add "+withoutVhost, "%s, and only an administrator may create a virtual host", detail)
	default:
		return c.Passed("%s", detail)
	}
}

// smallBody is the size up to which a broker's limit is no concern. The lowest default known is
// Amazon MQ's, of 512 KiB.
const smallBody = 64 << 10

// checkMessageSize publishes the run's largest body to no queue, since no API reports max_message_size. The broker
// checks the size before the permissions and the route (rabbit_channel.erl), so other errors say nothing of it.
func checkMessageSize(ctx context.Context, d *Driver, o *Options) (c admin.Check, applies bool) {
	if o.LargestBody <= smallBody {
		return c, false
	}
	a := NewAdmin(d)
	defer a.Close()

	var refusal *amqp.Error
	err := a.do(ctx, "publish", func(ch *amqp.Channel) error {
		closed := ch.NotifyClose(make(chan *amqp.Error, 1))
		err := ch.PublishWithContext(ctx, "", "spillway.no-such-queue", false, false, amqp.Publishing{Body: make([]byte, o.LargestBody)})
		if err == nil && ch.Qos(0, 0, false) != nil { // the reply comes after the publish has been checked
			refusal = <-closed
		}
		return err
	})

	c.Name = "message size"
	if refusal != nil && refusal.Code == amqp.PreconditionFailed {
		return c.Unmet("lower "+o.LargestBodyKey+", or raise the broker's max_message_size", "the broker refuses the largest message (%s)", refusal.Reason), true
	}
	return c.Passed("the broker takes %d bytes", o.LargestBody), err == nil && refusal == nil
}
