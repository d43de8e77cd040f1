package stack

import (
	"context"
	"strconv"
	"strings"
)

// runJava returns the spec of a server that runs on Java. Its sockets are of IPv4, as all of the stack are, and it makes no file of statistics that
// others of the machine could read.
func (b *base) runJava(heap string, arguments ...string) childSpec {
	return b.command(nil, append([]string{
		b.programs["java"], "-Xmx" + heap, "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Djava.net.preferIPv4Stack=true",
		"-Djava.io.tmpdir=.", "-cp", b.programs[jarsOf(kindOf(b.service))] + "/*",
	}, arguments...)...)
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
