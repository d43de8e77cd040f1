// Package lastscrape lets Prometheus scrape the final values of a run after the command has exited.
// Prometheus scrapes once a second, but takes several seconds to discover a new run, and the user
// should not have to wait for that. A small child process therefore inherits the metrics port,
// serves the final values, and exits once they are scraped.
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

	"spillway/internal/observe/metrics"
	"spillway/internal/sys/child"
)

// DefaultTimeout is long enough for the Prometheus that spillway starts, which takes up to 6 s to
// discover a run and then scrapes it within 1 s.
const DefaultTimeout = 10 * time.Second

// closeTimeout bounds the wait for responses in progress.
const closeTimeout = time.Second

// role identifies the child process.
const role child.Role = "metrics"

// request is the child's input.
type request struct {
	Values []byte   // encoded in valuesFormat
	Known  []string // scrapers to wait for; see metrics.Server.Handoff
	Target string   // Prometheus's discovery file, which the child removes on exit

	Timeout time.Duration // how long to wait for the scrapes
}

// valuesFormat is the encoding of request.Values.
var valuesFormat = expfmt.NewFormat(expfmt.TypeProtoDelim)

// Start starts the child with the current values of g. The server can then be closed; its port
// stays open until the last scrape or the timeout. target is the path of Prometheus's discovery
// file, which the child removes on exit.
func Start(s *metrics.Server, g prometheus.Gatherer, target string, timeout time.Duration) error {
	port, scraperIDs, err := s.Handoff()
	if err != nil {
		return err
	}
	defer port.Close() // the child has its own copy
	req := request{Known: scraperIDs, Target: target, Timeout: timeout}
	if req.Values, err = encode(g); err != nil {
		return err
	}
	cmd, err := role.Command() // the child exits by itself
	if err != nil {
		return err
	}
	cmd.Dir = "/"
	cmd.ExtraFiles = []*os.File{port}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // survives the terminal closing
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	err = errors.Join(json.NewEncoder(in).Encode(req), in.Close())
	go func() { _ = cmd.Wait() }() // reap the child, in case the caller keeps running
	return err
}

func encode(g prometheus.Gatherer) ([]byte, error) {
	families, err := g.Gather()
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	encoder := expfmt.NewEncoder(&text, valuesFormat)
	for _, family := range families {
		if err := encoder.Encode(family); err != nil {
			return nil, err
		}
	}
	return text.Bytes(), nil
}

func decode(text []byte) (families []*dto.MetricFamily, err error) {
	decoder := expfmt.NewDecoder(bytes.NewReader(text), valuesFormat)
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

// IsChild reports whether this process is the child.
func IsChild() bool { return role.IsCurrent() }

// RunChild runs the child, and returns its exit code.
func RunChild() int {
	if err := serve(os.Stdin, os.NewFile(portFD, "port")); err != nil {
		return 1 // the parent has exited, so the error has no reader
	}
	return 0
}

// portFD is the first of exec.Cmd.ExtraFiles.
const portFD = 3

func serve(in io.Reader, port *os.File) error {
	var req request
	if err := json.NewDecoder(in).Decode(&req); err != nil {
		return fmt.Errorf("read the last values: %w", err)
	}
	families, err := decode(req.Values)
	if err != nil {
		return fmt.Errorf("read the last values: %w", err)
	}
	listener, err := net.FileListener(port)
	if err != nil {
		return err
	}
	_ = port.Close() // the listener has its own copy
	server := metrics.ServeListener(listener, prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return families, nil }), req.Known)
	ctx, cancel := context.WithTimeout(context.Background(), req.Timeout)
	defer cancel()
	err = server.WaitFirstScrape(ctx)
	closeCtx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	return errors.Join(err, server.Close(closeCtx), os.Remove(req.Target))
}
