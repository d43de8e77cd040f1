package admin

import (
	"cmp"
	"context"
	"net"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/sys/rawio"
)

// Connection has the settings with which every driver connects. The Config of each says what is particular to it.
type Connection struct {
	URIs        []string // at least one
	Username    string   // overrides the user in the URIs unless empty
	Password    string   // overrides the password in the URIs unless empty
	TLS         TLS
	DialTimeout time.Duration     // bounds dial, TLS and login together, and a graceful close; 0 means 10 s
	Heartbeat   time.Duration     // 0 means the driver's default
	ID          *envelope.IDPlace // where a user's messages carry their id; nil for spillway's own

	// Dial replaces the default dialer, for example to connect through a proxy.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

const defaultDialTimeout = 10 * time.Second // RabbitMQ takes up to 3 s to reject a wrong password

// SetDefaults fills in what is unset.
func (c *Connection) SetDefaults(heartbeat time.Duration) {
	c.DialTimeout = cmp.Or(c.DialTimeout, defaultDialTimeout)
	c.Heartbeat = cmp.Or(c.Heartbeat, heartbeat)
	if c.Dial == nil {
		c.Dial = rawio.Dial
	}
}
