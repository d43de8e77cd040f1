// Package lastscrape lets Prometheus take the last values of a run that is over. It comes once a second, and finds a new run only after some seconds,
// for which nobody should have to wait. So a small process stays behind: it has the run's port, answers in its place, and ends when it was asked.
package lastscrape

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"spillway/internal/measure/metrics"
	"spillway/internal/sys/child"
)

// DefaultTimeout is long enough for the stack's Prometheus, which takes up to 6 s to discover a run and then scrapes it within one.
const DefaultTimeout = 10 * time.Second

// closeTimeout bounds the end of the answers under way.
const closeTimeout = time.Second

// role is that of the process that stays.
const role child.Role = "metrics"

// words are what it is told.
type words struct {
	Values []byte   // as Prometheus reads them
	Known  []string // who has to come; see metrics.Server.Leave
	Target string   // the file by which Prometheus finds them, to be removed in the end

	Timeout time.Duration // how long to wait for the scrapes
}

// values is the format of those.
var values = expfmt.NewFormat(expfmt.TypeProtoDelim)

// Leave starts the process with what g gathers now. The server can be closed after that; its port stays open until the last
// scrape or the timeout.
func Leave(s *metrics.Server, g prometheus.Gatherer, target string, timeout time.Duration) error {
	port, known, err := s.Leave()
	if err != nil {
		return err
	}
	defer port.Close() // the process has its own
	w := words{Known: known, Target: target, Timeout: timeout}
	if w.Values, err = encode(g); err != nil {
		return err
	}
	cmd, err := role.Command() // it ends by itself
	if err != nil {
		return err
	}
	cmd.Dir, cmd.ExtraFiles = "/", []*os.File{port}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the end of a terminal is not its end
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	err = errors.Join(json.NewEncoder(in).Encode(w), in.Close())
	go func() { _ = cmd.Wait() }() // a caller that goes on, with more runs, must not collect dead processes
	return err
}

func encode(g prometheus.Gatherer) ([]byte, error) {
	families, err := g.Gather()
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	encoder := expfmt.NewEncoder(&text, values)
	for _, family := range families {
		if err := encoder.Encode(family); err != nil {
			return nil, err
		}
	}
	return text.Bytes(), nil
}

func decode(text []byte) (families []*dto.MetricFamily, err error) {
	decoder := expfmt.NewDecoder(bytes.NewReader(text), values)
	for {
		family := &dto.MetricFamily{}
		switch err := decoder.Decode(family); {
		case errors.Is(err, io.EOF):
			return families, nil
		case err != nil:
			return nil, err
		}
		families = append(families, family)
	}
}

// IsChild reports whether this process was started to stay.
func IsChild() bool { return role.IsOurs() }

// RunChild is the life of that process. It returns its exit code.
func RunChild() int {
	if err := serve(os.Stdin, os.NewFile(portFD, "port")); err != nil {
		return 1 // nobody is left to read why
	}
	return 0
}

// portFD is the first of exec.Cmd.ExtraFiles.
const portFD = 3

func serve(in io.Reader, port *os.File) error {
	var w words
	if err := json.NewDecoder(in).Decode(&w); err != nil {
		return fmt.Errorf("read the last values: %w", err)
	}
	families, err := decode(w.Values)
	if err != nil {
		return fmt.Errorf("read the last values: %w", err)
	}
	listener, err := net.FileListener(port)
	if err != nil {
		return err
	}
	_ = port.Close() // the listener has its own
	server := metrics.Take(listener, prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return families, nil }), w.Known)
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout)
	defer cancel()
	err = server.WaitFirstScrape(ctx)
	closing, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	return errors.Join(err, server.Close(closing), os.Remove(w.Target))
}
