package stack

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"

	"spillway/internal/sys/child"
)

// cluster holds what the nodes of one RabbitMQ share: their names, the Erlang cookie and the
// password. A single node is a cluster of one.
type cluster struct {
	names    []string // Erlang node names
	cookie   string
	password string
	epmd     *service // the nodes' name server
}

func newCluster(d *dataDir, nodes int, epmd *service) *cluster {
	c := &cluster{cookie: strings.ToUpper(randomHex(10)), password: newPassword(), epmd: epmd}
	for i := range nodes {
		name := "spillway-" + d.id
		if nodes > 1 {
			name += "-" + strconv.Itoa(i+1)
		}
		c.names = append(c.names, name+"@localhost")
	}
	return c
}

// discovery returns the peer discovery settings; "" for a single node. From RabbitMQ 4 on, quorum
// queues and the metadata store (Khepri) decide by majority, and partitioned nodes rejoin by
// themselves. Earlier versions store metadata in Mnesia, and their nodes rejoin only if the
// minority pauses; hence pause_minority.
func (c *cluster) discovery() string {
	if len(c.names) == 1 {
		return ""
	}
	return fmt.Sprintf(`,
  {cluster_nodes, {['%s'], disc}},
  {cluster_partition_handling, pause_minority}`, strings.Join(c.names, "', '"))
}

// epmd is the Erlang port mapper, the name server of RabbitMQ's nodes. It keeps running while nodes
// restart. The stack starts it explicitly, because Erlang would start it as a daemon, which a
// supervisor (see child.Tree) could not kill on macOS.
type epmd struct{ base }

func (*epmd) addresses(*Addresses) {}

func (e *epmd) prepare(ports []int) error {
	e.ports = ports
	return nil
}

func (e *epmd) spec() child.Program {
	return e.command(nil, e.programs["epmd"], "-address", "127.0.0.1", "-port", strconv.Itoa(e.ports[0]))
}

// verify only connects: epmd sends no greeting.
func (e *epmd) verify(ctx context.Context) error {
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(e.ports[0])))
	if err != nil {
		return err
	}
	return connection.Close()
}
