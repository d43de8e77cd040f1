package stack

import (
	"context"
	"strconv"
	"strings"

	"spillway/internal/sys/child"
)

// javaSpec returns the spec of a Java server with a maximum heap such as "256m". It uses IPv4, like
// the rest of the stack, and writes no performance data file that other users could read.
func (b *base) javaSpec(heap string, arguments ...string) child.Program {
	return b.command(nil, append([]string{
		b.programs["java"], "-Xmx" + heap, "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Djava.net.preferIPv4Stack=true",
		"-Djava.io.tmpdir=.", "-cp", b.programs[jarDirName(baseServiceName(b.service))] + "/*",
	}, arguments...)...)
}

// elasticMQ is one ElasticMQ server, which implements the SQS protocol. It has no authentication
// and keeps its queues in memory only.
type elasticMQ struct{ base }

func (e *elasticMQ) prepare(ports []int) error {
	e.ports = ports
	config, err := embeddedConfig("elasticmq.conf", false)
	if err != nil {
		return err
	}
	return e.write("elasticmq.conf", config)
}

func (e *elasticMQ) spec() child.Program {
	// Only the C1 compiler: a run is over before the optimising one pays off.
	spec := e.javaSpec("256m", "-XX:TieredStopAtLevel=1", "-Dconfig.file=elasticmq.conf", "org.elasticmq.server.Main")
	spec.Env = append(spec.Env, "SQS_HOST=127.0.0.1", "SQS_PORT="+strconv.Itoa(e.ports[0]), "SQS_NAME="+e.data.id)
	return spec
}

// verify checks that the Server header has the stack's id, as configured.
func (e *elasticMQ) verify(ctx context.Context) error {
	header, _, err := getWithHeader(ctx, e.url()+"/health")
	if err != nil {
		return err
	}
	if !strings.HasSuffix(header.Get("Server"), "/"+e.data.id) {
		return errAnotherServer
	}
	return nil
}

func (e *elasticMQ) url() string { return "http://127.0.0.1:" + strconv.Itoa(e.ports[0]) }
