package stack

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	streams "github.com/nats-io/nats.go/jetstream"

	"spillway/internal/sys/child"
	"spillway/internal/sys/heapcap"
)

// jetstream is a NATS server with JetStream, standalone or a cluster node.
type jetstream struct {
	base
	fsync, forService, noLogin bool  // see Options
	routePorts                 []int // the ports on which the nodes of a cluster connect to each other; empty for a single server
	node                       int   // the server's index in routePorts
}

func (j *jetstream) prepare(ports []int) error {
	j.ports = ports
	text, err := embeddedConfig("nats.conf", j.fsync)
	if err != nil {
		return err
	}
	return j.write("nats.conf", j.config(text))
}

// config replaces the container's settings with this stack's, and drops the unused HTTP health
// endpoint. The result contains the password, so only the server may read it.
func (j *jetstream) config(text string) string {
	if j.forService {
		text = strings.Replace(text, "max_memory_store: 0", "max_memory_store: 128MB", 1)
	}
	if j.noLogin { // no_auth_user must name an entry of a list
		const login = "user: " + userName + ", password: $QUOTED_PASSWORD"
		text = strings.Replace(text, login, "users: [{"+login+"}]", 1) + "no_auth_user: " + userName + "\n"
	}
	text = strings.NewReplacer(
		`"0.0.0.0:4222"`, strconv.Quote(j.listen()), `http: "127.0.0.1:8222"`, "", "$QUOTED_PASSWORD", strconv.Quote(j.password),
		`"/data"`, `"data"`).Replace(text)
	if len(j.routePorts) == 0 {
		return text
	}
	return strings.Replace(text, "server_name: spillway", "server_name: "+strconv.Quote(j.name()), 1) + j.cluster()
}

// cluster returns the cluster block. NATS derives the quorum size from the number of routes, so the
// server's own route is included.
func (j *jetstream) cluster() string {
	routes := make([]string, len(j.routePorts))
	for i, port := range j.routePorts {
		routes[i] = fmt.Sprintf(`"nats-route://%s:%s@127.0.0.1:%d"`, userName, j.password, port)
	}
	return fmt.Sprintf(`cluster {
  name: spillway
  listen: "127.0.0.1:%d"
  authorization { user: %s, password: %q }
  routes: [%s]
}
`, j.routePorts[j.node], userName, j.password, strings.Join(routes, ", "))
}

func (j *jetstream) listen() string { return "127.0.0.1:" + strconv.Itoa(j.ports[0]) }

func (j *jetstream) spec() child.Program {
	return j.command([]string{"GOMEMLIMIT=" + strconv.Itoa(heapcap.NATS) + "MiB"}, j.programs["nats-server"], "--config", "nats.conf")
}

func (j *jetstream) addresses(a *Addresses) {
	var nodeAddresses Addresses
	nodeAddresses.add(JetStream, j.password, j.ports...)
	if len(j.routePorts) > 0 {
		a.Nodes = append(a.Nodes, Node{Service: j.name(), Name: j.name(), JetStream: nodeAddresses.JetStream})
	}
	if a.JetStream == "" { // the first node
		a.JetStream = nodeAddresses.JetStream
	}
}

// verify creates and deletes a fully replicated stream, which succeeds once the cluster has a
// leader that knows all servers. A single server is verified by its password.
func (j *jetstream) verify(ctx context.Context) error {
	if len(j.routePorts) == 0 {
		return nil
	}
	var nodeAddresses Addresses
	j.addresses(&nodeAddresses)
	connection, err := nats.Connect(nodeAddresses.JetStream, nats.NoReconnect(), nats.Timeout(probeTimeout), nats.IgnoreDiscoveredServers())
	if err != nil {
		return err
	}
	defer connection.Close()
	api, err := streams.New(connection)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	name := "started-" + j.name()
	if _, err := api.CreateStream(ctx, streams.StreamConfig{Name: name, Replicas: len(j.routePorts)}); err != nil {
		return fmt.Errorf("%w: %w", errNotJoined, err)
	}
	return api.DeleteStream(ctx, name)
}
