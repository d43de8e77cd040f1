package stack

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// clusterBrokers lists the brokers of which a stack can have several nodes.
var clusterBrokers = []string{RabbitMQ, JetStream, Kafka}

// SupportsCluster reports whether any of the services is a broker that supports clusters. An empty
// list means the default services.
func SupportsCluster(services []string) bool {
	return len(services) == 0 || slices.ContainsFunc(services, func(s string) bool { return slices.Contains(clusterBrokers, s) })
}

// MaxNodes bounds a cluster: queues are rarely replicated to more than five nodes, and each
// RabbitMQ node takes about 140 MB.
const MaxNodes = 5

// Node is one node of a cluster.
type Node struct {
	Service    string `json:"service"`              // its name in the stack: rabbitmq, rabbitmq-2, ...
	Name       string `json:"name"`                 // its name in the cluster, as the broker reports it
	AMQP       string `json:"amqp,omitempty"`       // as in Addresses
	Management string `json:"management,omitempty"` // as in Addresses
	JetStream  string `json:"jetstream,omitempty"`  // as in Addresses
	Kafka      string `json:"kafka,omitempty"`      // as in Addresses
}

// nodeServiceName returns the service name of a broker's node. For i = 0, 1, 2 that is rabbitmq,
// rabbitmq-2, rabbitmq-3.
func nodeServiceName(broker string, i int) string {
	if i == 0 {
		return broker
	}
	return broker + "-" + strconv.Itoa(i+1)
}

// baseServiceName returns the broker that a service is a node of, or the service's own name.
func baseServiceName(service string) string {
	kind, _, _ := strings.Cut(service, "-")
	return kind
}

// NodesOf returns the nodes of a broker's cluster; none for a single server.
func (a Addresses) NodesOf(broker string) (nodes []Node) {
	for _, n := range a.Nodes {
		if baseServiceName(n.Service) == broker {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// ClusterCommand returns the command line with which a user can start a cluster of a broker, along
// with PostgreSQL and Prometheus.
func ClusterCommand(broker string, nodes int) string {
	command := fmt.Sprintf("spillway stack up --nodes %d", nodes)
	if !slices.Contains(DefaultServices(), broker) {
		command += " --services " + strings.Join([]string{broker, PostgreSQL, Prometheus}, ",")
	}
	return command
}
