package stack

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"spillway/internal/sys/child"
	"spillway/internal/sys/heapcap"
)

// kafka is one Kafka server, which is both broker and controller: a single one, or a node of a cluster.
type kafka struct {
	base
	fsync, forService, noLogin bool   // see Options
	tuning                     string // see Options.KafkaTuning
	controllerPorts            []int  // one for each node of a cluster; empty for a single server
	node                       int    // the server's index in controllerPorts
}

// Positions in base.ports.
const (
	kafkaClients    = iota
	kafkaController // only a single server has it here; a cluster node uses kafka.controllerPorts
	kafkaPortCount
)

func (k *kafka) portCount() int {
	if len(k.controllerPorts) > 0 {
		return kafkaPortCount - 1
	}
	return kafkaPortCount
}

// kafkaTuningMark starts the last section of kafka.properties, which Options.KafkaTuning replaces.
const kafkaTuningMark = "# Tuning."

// prepare writes the properties. If a key occurs twice, the later value wins.
func (k *kafka) prepare(ports []int) error {
	k.ports = ports
	common, err := embeddedConfig("kafka.properties", k.fsync)
	if err != nil {
		return err
	}
	if k.tuning != "" {
		common, _, _ = strings.Cut(common, kafkaTuningMark)
	}
	if k.forService {
		common += "auto.create.topics.enable=true\n"
	}
	if k.noLogin {
		common = strings.Replace(common, "CLIENTS:SASL_PLAINTEXT", "CLIENTS:PLAINTEXT", 1)
	}
	return k.write("server.properties", common+k.settings()+k.replication()+k.tuning)
}

// settings returns this stack's own properties. They contain the password, so only the server may
// read them. The controller requires it too, or it would accept requests from any local user.
func (k *kafka) settings() string {
	controllers := k.controllerPorts
	if len(controllers) == 0 {
		controllers = k.ports[kafkaController:]
	}
	voters := make([]string, len(controllers))
	for i, port := range controllers {
		voters[i] = fmt.Sprintf("%d@127.0.0.1:%d", i+1, port)
	}
	return fmt.Sprintf(`
node.id=%[4]d
controller.quorum.voters=%[5]s
listeners=CLIENTS://127.0.0.1:%[1]d,CONTROLLER://127.0.0.1:%[2]d
advertised.listeners=CLIENTS://127.0.0.1:%[1]d
listener.name.clients.plain.sasl.jaas.config=%[3]s
listener.name.controller.plain.sasl.jaas.config=%[3]s
log.dirs=data
`, k.ports[kafkaClients], controllers[k.node], jaasConfig(k.password), k.node+1, strings.Join(voters, ","))
}

// kafkaReplicas is the typical replication factor of production clusters.
const kafkaReplicas = 3

// replication returns the defaults of a cluster, with which topics and groups survive the loss of
// one node.
func (k *kafka) replication() string {
	if len(k.controllerPorts) == 0 {
		return ""
	}
	replicas := min(len(k.controllerPorts), kafkaReplicas)
	return fmt.Sprintf(`default.replication.factor=%[1]d
min.insync.replicas=%[2]d
offsets.topic.replication.factor=%[1]d
share.coordinator.state.topic.replication.factor=%[1]d
share.coordinator.state.topic.min.isr=%[2]d
`, replicas, replicas-1)
}

// setup formats the data directory, which Kafka does not do by itself.
func (k *kafka) setup() (child.Program, bool) {
	if exists(k.data.path(k.name(), "data", "meta.properties")) {
		return child.Program{}, false
	}
	return k.programSpec(quickCompiler, "kafka.tools.StorageTool", "format", "--cluster-id="+k.clusterID(), "--config=server.properties"), true
}

// clusterID returns 16 bytes in base64.
func (k *kafka) clusterID() string {
	return base64.RawURLEncoding.EncodeToString([]byte("spillway" + k.data.id))
}

// quickCompiler turns off Java's optimising compiler, which costs more CPU time than it saves in a
// short-lived process.
const quickCompiler = "-XX:TieredStopAtLevel=1"

func (k *kafka) spec() child.Program {
	if len(k.controllerPorts) > 0 { // a cluster on one machine is for failovers, not for speed
		return k.programSpec(quickCompiler, "kafka.Kafka", "server.properties")
	}
	return k.programSpec("kafka.Kafka", "server.properties")
}

// programSpec returns the spec of a Kafka program, at log level INFO: by default it logs only errors.
func (k *kafka) programSpec(program ...string) child.Program {
	return k.javaSpec(strconv.Itoa(heapcap.Kafka)+"m", append([]string{"-Dlog4j2.level=INFO"}, program...)...)
}

func (k *kafka) addresses(a *Addresses) {
	var nodeAddresses Addresses
	nodeAddresses.add(Kafka, k.password, k.ports...)
	if k.noLogin {
		nodeAddresses.Kafka = "kafka://127.0.0.1:" + strconv.Itoa(k.ports[kafkaClients])
	}
	if len(k.controllerPorts) > 0 {
		a.Nodes = append(a.Nodes, Node{Service: k.name(), Name: strconv.Itoa(k.node + 1), Kafka: nodeAddresses.Kafka})
	}
	if a.Kafka == "" { // the first node
		a.Kafka = nodeAddresses.Kafka
	}
}

// verify checks that a node has the stack's cluster id, and knows all brokers. A single server with a
// login is verified by its password.
func (k *kafka) verify(ctx context.Context) error {
	if len(k.controllerPorts) == 0 && !k.noLogin {
		return nil
	}
	var nodeAddresses Addresses
	k.addresses(&nodeAddresses)
	cluster, err := kafkaCluster(ctx, nodeAddresses.Kafka)
	switch {
	case err != nil:
		return err
	case cluster.ClusterID == nil || *cluster.ClusterID != k.clusterID():
		return errAnotherServer
	case len(cluster.Brokers) < len(k.controllerPorts):
		return fmt.Errorf("%w: it knows %d of %d brokers", errNotJoined, len(cluster.Brokers), len(k.controllerPorts))
	default:
		return nil
	}
}
