//go:build linux

package stack

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// ElasticMQ has no password that would reveal a foreign server.
func TestElasticMQ_detectsAnotherServer(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]error{"mine": nil, "other": errAnotherServer} {
		answering := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Server", "ElasticMQ/"+id) }))
		port := answering.Listener.Addr().(*net.TCPAddr).Port
		e := elasticMQ{base{ports: []int{port}, data: &dataDir{id: "mine"}}}
		if err := e.verify(t.Context()); !errors.Is(err, want) {
			t.Errorf("a server of %s: %v, want %v", id, err, want)
		}
		answering.Close()
	}
}

func TestLastLines_dropsJavaStackFrames(t *testing.T) {
	t.Parallel()
	log := "INFO starting\nERROR Exiting Kafka (kafka.Kafka$)\norg.apache.kafka.ConfigException: Invalid value x\n\tat a.b(C.java:1)\n\tat a.c(C.java:2)\n"
	if got, want := lastLines([]byte(log), 2), "ERROR Exiting Kafka (kafka.Kafka$)\norg.apache.kafka.ConfigException: Invalid value x"; got != want {
		t.Errorf("the end of the log is %q, want %q", got, want)
	}
}
