package stack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"syscall"
)

// Remote is a client for a stack that a supervisor process runs (see Supervise). It implements
// Control over the supervisor's socket. The stack outlives any run.
type Remote struct {
	socket string
	client *http.Client
	state  State // as of Attach; addresses and versions do not change after that
}

// Attach connects to the registered stack: the one whose supervisor listens on the socket in
// CacheDir. If there is none, it returns false and no error. It writes nothing.
func Attach(ctx context.Context) (*Remote, bool, error) {
	cache, err := CacheDir()
	socket := filepath.Join(cache, socketName)
	if err != nil || len(socket) > socketPathMax || !exists(socket) { // no supervisor can be listening
		return nil, false, nil //nolint:nilerr // starting a stack reports the unusable directory
	}
	return attachTo(ctx, socket)
}

func attachTo(ctx context.Context, socket string) (*Remote, bool, error) {
	r := newRemote(socket)
	state, err := r.State(ctx)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return nil, false, nil // no socket, or a stale one from a killed supervisor
	}
	if err != nil {
		return nil, false, fmt.Errorf("query the running stack: %w", err)
	}
	r.state = state
	return r, true, nil
}

func newRemote(socket string) *Remote {
	var dialer net.Dialer
	return &Remote{socket: socket, client: &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, // requests are rare, and an idle connection would keep a goroutine
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, "unix", socket)
		},
	}}}
}

// State fetches the current state.
func (r *Remote) State(ctx context.Context) (State, error) {
	var s State
	body, err := r.request(ctx, http.MethodGet, "/state")
	if err != nil {
		return s, err
	}
	defer body.Close()
	err = json.NewDecoder(body).Decode(&s)
	return s, err
}

// Status implements Control.
func (r *Remote) Status(ctx context.Context) ([]Status, error) {
	state, err := r.State(ctx)
	return state.Services, err
}

// Services lists the stack's services in display order.
func (r *Remote) Services() []string {
	var names []string
	for _, s := range r.state.Services {
		names = append(names, s.Service)
	}
	return names
}

// Down shuts the stack down and waits until it is gone.
func (r *Remote) Down(ctx context.Context) error { return r.post(ctx, "/down") }

// Eval has the supervisor evaluate Erlang expressions on a RabbitMQ node. It implements Control.
func (r *Remote) Eval(ctx context.Context, service, expressions string) error {
	return r.post(ctx, "/services/"+service+"/eval?"+url.Values{"expressions": {expressions}}.Encode())
}

// Hold implements Control. The supervisor keeps the disruption in place for as long as the request
// is open.
func (r *Remote) Hold(ctx context.Context, service string, d Disruption) (Release, error) {
	requestBody, bodyWriter := io.Pipe()
	holdCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		cancel()
		_ = bodyWriter.Close() // the HTTP client may wait for the end of the request body
	})
	response, err := r.send(holdCtx, http.MethodPost, "/services/"+service+"/hold?trouble="+string(d), requestBody)
	if !stop() && err == nil {
		err = errors.Join(context.Cause(ctx), response.Close())
	}
	if err != nil {
		cancel()
		return nil, errors.Join(err, bodyWriter.Close())
	}
	return func(ctx context.Context) error {
		defer cancel()
		defer response.Close()
		stop := context.AfterFunc(ctx, cancel)
		defer stop()
		return errors.Join(bodyWriter.Close(), readReleaseResult(response))
	}, nil
}

// readReleaseResult reads the supervisor's response to the release of a disruption.
func readReleaseResult(response io.Reader) error {
	var result wireError
	if err := json.NewDecoder(response).Decode(&result); err != nil {
		return fmt.Errorf("%w: %w", errUnexpectedResponse, err)
	}
	if result != (wireError{}) {
		return fromWire(result)
	}
	return nil
}

// Addresses implements Control.
func (r *Remote) Addresses() Addresses { return r.state.Addresses }

// Versions implements Control.
func (r *Remote) Versions() map[string]string { return versionsOf(r.state.Services) }

func versionsOf(services []Status) map[string]string {
	versions := map[string]string{}
	for _, s := range services {
		versions[s.Service] = s.Version
	}
	return versions
}

var errSupervisorGone = errors.New("the stack's supervisor has exited")

// Exits implements Control. If the supervisor exits, an Exit is reported for each of its services.
func (r *Remote) Exits(ctx context.Context) <-chan Exit {
	events := make(chan Exit, exitBuffer)
	stream, err := r.request(ctx, http.MethodGet, "/deaths")
	if err != nil {
		close(events)
		return events
	}
	go func() {
		defer close(events)
		defer stream.Close()
		if err := relayExits(ctx, stream, events); ctx.Err() == nil {
			for _, s := range r.state.Services {
				sendExit(ctx, events, Exit{s.Service, fmt.Errorf("%w (%w)", errSupervisorGone, err)})
			}
		}
	}()
	return events
}

// relayExits forwards the exits in the stream until it ends.
func relayExits(ctx context.Context, stream io.Reader, events chan<- Exit) error {
	lines := json.NewDecoder(stream)
	for {
		var exit wireExit
		if err := lines.Decode(&exit); err != nil {
			return err
		}
		sendExit(ctx, events, Exit{exit.Service, &remoteError{Text: exit.Text}})
	}
}

func sendExit(ctx context.Context, events chan<- Exit, exit Exit) {
	select {
	case events <- exit:
	case <-ctx.Done():
	}
}

// LogEnds returns the current end position of each service's log. It implements Control.
func (r *Remote) LogEnds(ctx context.Context) map[string]string {
	return logEnds(ctx, r.Services(), r)
}

// CopyLogs implements Control. This process writes the files, so they belong to the caller even if
// the supervisor runs as another user.
func (r *Remote) CopyLogs(dir string, after map[string]string) error {
	return copyLogs(dir, r.Services(), r, after)
}

// Log streams a service's log from a position that LogEnd returned. It implements logSource.
func (r *Remote) Log(ctx context.Context, service, after string) (io.ReadCloser, error) {
	return r.request(ctx, http.MethodGet, "/services/"+service+"/log?"+url.Values{"after": {after}}.Encode())
}

// LogEnd returns the current end position of a service's log. It implements logSource.
func (r *Remote) LogEnd(ctx context.Context, service string) (string, error) {
	response, err := r.request(ctx, http.MethodGet, "/services/"+service+"/log/end")
	if err != nil {
		return "", err
	}
	defer response.Close()
	end, err := io.ReadAll(response)
	return string(end), err
}

func (r *Remote) post(ctx context.Context, path string) error {
	body, err := r.request(ctx, http.MethodPost, path)
	if err != nil {
		return err
	}
	return body.Close()
}

// request sends a request without a body and returns the response body. An error response becomes
// an error that works with errors.Is.
func (r *Remote) request(ctx context.Context, method, path string) (io.ReadCloser, error) {
	return r.send(ctx, method, path, http.NoBody)
}

func (r *Remote) send(ctx context.Context, method, path string, content io.Reader) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://stack"+path, content)
	if err != nil {
		return nil, err
	}
	response, err := r.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode < 300 {
		return response.Body, nil
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("%w: %s", ErrUnknownService, path)
	}
	var wireErr wireError
	if err := json.NewDecoder(response.Body).Decode(&wireErr); err != nil {
		return nil, fmt.Errorf("%w: %s", errUnexpectedResponse, response.Status)
	}
	return nil, fromWire(wireErr)
}
