package stack

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
)

// cluster is what the nodes of one RabbitMQ have in common: who they are, and the secrets by which they and their users know
// each other. A single node is a cluster of one.
type cluster struct {
	names    []string // of the nodes, as Erlang knows them
	cookie   string
	password string
	epmd     *service // the nodes' name server
}

func newCluster(d *dataDir, nodes int, epmd *service) *cluster {
	c := &cluster{cookie: strings.ToUpper(randomHex(10)), password: secret(), epmd: epmd}
	for i := range nodes {
		name := "spillway-" + d.id
		if nodes > 1 {
			name += "-" + strconv.Itoa(i+1)
		}
		c.names = append(c.names, name+"@localhost")
	}
	return c
}

// discovery is what each node's settings say of the others. Quorum queues and the metadata store of RabbitMQ 4 (Khepri)
// decide by majority, and nodes that were cut off come back by themselves. Before that (Mnesia) they do so only when the smaller part stops
// meanwhile, which pause_minority is for.
func (c *cluster) discovery() string {
	if len(c.names) == 1 {
		return ""
	}
	return fmt.Sprintf(`,
  {cluster_nodes, {['%s'], disc}},
  {cluster_partition_handling, pause_minority}`, strings.Join(c.names, "', '"))
}

// epmd is the name server of the nodes, and outlives each of them. The one that Erlang would start is a daemon, which no
// keeper could kill on macOS.
type epmd struct{ base }

func (*epmd) addresses(*Addresses) {}

func (e *epmd) prepare(ports []int) error {
	e.ports = ports
	return nil
}

func (e *epmd) spec() childSpec {
	return e.command(nil, e.programs["epmd"], "-address", "127.0.0.1", "-port", strconv.Itoa(e.ports[0]))
}

// confirm connects; a name server speaks only when it is asked something.
func (e *epmd) confirm(ctx context.Context) error {
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(e.ports[0])))
	if err != nil {
		return err
	}
	return connection.Close()
}
