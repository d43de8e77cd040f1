package jetstream

import (
	"context"
	"encoding/json"
	"net"
	"net/url"
	"slices"
	"time"

	"spillway/internal/broker/admin"
)

var (
	_ admin.Admitting = (*namespace)(nil)
	_ admin.Hosting   = (*namespace)(nil)
	_ admin.Peeker    = (*namespace)(nil)
	_ admin.Pulled    = (*namespace)(nil)
	_ admin.Timed     = (*namespace)(nil)
)

// Address implements admin.Addressable. It returns the first server, from which a client discovers
// the rest of a cluster.
func (ns *namespace) Address() (*url.URL, admin.TLS) {
	e := ns.driver.endpoints[0]
	u := &url.URL{Scheme: e.scheme, Host: net.JoinHostPort(e.host, e.port)}
	switch {
	case e.token != "":
		u.User = url.User(e.token)
	case e.username != "":
		u.User = url.UserPassword(e.username, e.password)
	}
	return u, ns.driver.config.TLS
}

// ClientNames implements admin.Hosting. It includes the name of the run's consumer, which the
// service must use or update on a shared server, because a work queue stream allows only one consumer per subject.
func (ns *namespace) ClientNames() map[string]string {
	l := ns.driver.scope.layout
	work, parking := l.queues[l.plan.Work], l.queues[l.plan.Parking]
	return map[string]string{
		"stream": work.stream, "consumer": work.consumer, "queue": work.subject + ".>", "parking": parking.subject + "." + l.plan.ParkingKey,
		"credentials": ns.driver.config.CredentialsFile,
	}
}

// Progress implements admin.Timed. A consumer's backoff replaces its ack wait, with one value for
// each delivery of a message.
func (ns *namespace) Progress(ctx context.Context, name string) (admin.Progress, error) {
	_, info, err := ns.consumerInfo(ctx, name)
	if err != nil {
		return admin.Progress{}, err
	}
	taken := int64(info.Delivered.Consumer)
	settled := taken - int64(info.NumAckPending)
	hold := slices.Max(append(info.Config.BackOff, info.Config.AckWait))
	return admin.Progress{Timer: "the ack wait", Hold: hold, Hidden: info.NumAckPending, Moves: taken + settled}, nil
}

// pullWait is how long SeesPull listens. Its callers poll, so they also catch a client that pauses for longer.
const pullWait = 250 * time.Millisecond

// SeesPull implements admin.Pulled. A pull is an ordinary publish, which any subscriber of its subject gets
// (NATS documentation, "JetStream wire API reference").
func (ns *namespace) SeesPull(ctx context.Context, name string) bool {
	_, info, err := ns.consumerInfo(ctx, name)
	if err != nil {
		return false
	}
	c, _, err := ns.client.open(ctx)
	if err != nil {
		return false
	}
	pulls, err := c.SubscribeSync("$JS.API.CONSUMER.MSG.NEXT." + info.Stream + "." + info.Name)
	if err != nil {
		return false
	}
	defer pulls.Unsubscribe() //nolint:errcheck // it fails only if the connection, and so the subscription, has ended
	ctx, cancel := context.WithTimeout(ctx, pullWait)
	defer cancel()
	_, err = pulls.NextMsgWithContext(ctx)
	return err == nil
}

// HasAdmitted implements admin.Admitting. Every account may list its own connections, unless a permission denies it.
// That would end the connection, so the request has one to itself.
func (ns *namespace) HasAdmitted(ctx context.Context, period time.Duration) (bool, error) {
	c, err := ns.driver.connect(ctx, adminName)
	if err != nil {
		return false, err
	}
	defer c.abort()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	reply, err := c.RequestWithContext(ctx, "$SYS.REQ.ACCOUNT.PING.CONNZ", []byte(`{"sort":"uptime"}`)) // the newest first
	if err != nil {
		return false, err
	}
	type client struct {
		Name  string
		Start time.Time
	}
	var list struct {
		Data struct {
			Now         time.Time
			Connections []client
		}
	}
	err = json.Unmarshal(reply.Data, &list)
	return slices.ContainsFunc(list.Data.Connections, func(c client) bool { return c.Name != adminName && list.Data.Now.Sub(c.Start) <= period }), err
}

// Peek implements admin.Peeker. It uses Read, whose direct gets do not count as deliveries.
func (ns *namespace) Peek(ctx context.Context, queue string) ([]admin.Stored, error) {
	contents, err := ns.Read(ctx, []string{queue}, nil)
	return contents.Found[queue], err
}
