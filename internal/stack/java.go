package stack

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
)

// runJava returns the spec of a server that runs on Java. Its sockets are of IPv4, as all of the stack are, and it makes no file of statistics that
// others of the machine could read.
func (b *base) runJava(heap string, arguments ...string) childSpec {
	return b.command(nil, append([]string{
		b.programs["java"], "-Xmx" + heap, "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Djava.net.preferIPv4Stack=true",
		"-Djava.io.tmpdir=.", "-cp", b.programs[jarsOf(b.service)] + "/*",
	}, arguments...)...)
}

// kafka is one Kafka server, which is its own controller.
type kafka struct {
	base
	fsync bool
}

// Positions in base.ports.
const (
	kafkaClients = iota
	kafkaController
	kafkaPorts
)

func (*kafka) portCount() int { return kafkaPorts }

func (k *kafka) prepare(ports []int) error {
	k.ports = ports
	common, err := configuration("kafka.properties", k.fsync)
	if err != nil {
		return err
	}
	return k.write("server.properties", common+k.settings())
}

// settings are what is this stack's own. They hold the password, and so are the server's alone. The controller asks for it, too: it would obey anybody
// on this machine.
func (k *kafka) settings() string {
	return fmt.Sprintf(`
controller.quorum.voters=1@127.0.0.1:%[2]d
listeners=CLIENTS://127.0.0.1:%[1]d,CONTROLLER://127.0.0.1:%[2]d
advertised.listeners=CLIENTS://127.0.0.1:%[1]d
listener.name.clients.plain.sasl.jaas.config=%[3]s
listener.name.controller.plain.sasl.jaas.config=%[3]s
log.dirs=data
`, k.ports[kafkaClients], k.ports[kafkaController], loginModule(k.password))
}

// setup makes the folder of the data, which Kafka does not do by itself. The cluster's id has 16 bytes in base64.
func (k *kafka) setup() (childSpec, bool) {
	if exists(k.data.path(Kafka, "data", "meta.properties")) {
		return childSpec{}, false
	}
	id := base64.RawURLEncoding.EncodeToString([]byte("spillway" + k.data.id))
	return k.run("kafka.tools.StorageTool", "format", "--cluster-id="+id, "--config=server.properties"), true
}

func (k *kafka) spec() childSpec {
	return k.run("kafka.Kafka", "server.properties")
}

// run starts a program of Kafka's, which logs errors only unless it is told.
func (k *kafka) run(program ...string) childSpec {
	return k.runJava("512m", append([]string{"-Dlog4j2.level=INFO"}, program...)...)
}

// elasticMQ is one ElasticMQ server, which speaks the protocol of Amazon's SQS. It asks nobody for a password, and keeps its queues in memory: they
// end with it.
type elasticMQ struct{ base }

func (e *elasticMQ) prepare(ports []int) error {
	e.ports = ports
	config, err := configuration("elasticmq.conf", false)
	if err != nil {
		return err
	}
	return e.write("elasticmq.conf", config)
}

func (e *elasticMQ) spec() childSpec {
	// The quick one of Java's compilers alone: a run is over before the thorough one pays off.
	spec := e.runJava("256m", "-XX:TieredStopAtLevel=1", "-Dconfig.file=elasticmq.conf", "org.elasticmq.server.Main")
	spec.Env = append(spec.Env, "SQS_HOST=127.0.0.1", "SQS_PORT="+strconv.Itoa(e.ports[0]), "SQS_NAME="+e.data.id)
	return spec
}

// confirm compares the name that the configuration gives to the server, which is the stack's id.
func (e *elasticMQ) confirm(ctx context.Context) error {
	header, _, err := ask(ctx, e.url()+"/health")
	if err != nil {
		return err
	}
	if !strings.HasSuffix(header.Get("Server"), "/"+e.data.id) {
		return errAnotherServer
	}
	return nil
}

func (e *elasticMQ) url() string { return "http://127.0.0.1:" + strconv.Itoa(e.ports[0]) }
