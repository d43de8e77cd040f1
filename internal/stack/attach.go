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

// Remote is a stack under a supervisor. It implements Control over the supervisor's socket and outlives any run.
type Remote struct {
	socket string
	client *http.Client
	state  State // as of Attach; addresses and versions do not change after that
}

// Attach finds the registered stack. Without one it returns false and no error. It writes nothing.
func Attach(ctx context.Context) (*Remote, bool, error) {
	cache, err := CacheDir()
	socket := filepath.Join(cache, socketName)
	if err != nil || len(socket) > socketPathMax || !exists(socket) { // no supervisor can be listening
		return nil, false, nil //nolint:nilerr // a start reports the directory that it cannot have
	}
	return attachTo(ctx, socket)
}

func attachTo(ctx context.Context, socket string) (*Remote, bool, error) {
	r := newRemote(socket)
	state, err := r.State(ctx)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return nil, false, nil // never made, or left by one that was killed
	}
	if err != nil {
		return nil, false, fmt.Errorf("ask the running stack: %w", err)
	}
	r.state = state
	return r, true, nil
}

func newRemote(socket string) *Remote {
	var dialer net.Dialer
	return &Remote{socket: socket, client: &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, // requests are rare, and a kept connection would keep a goroutine
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, "unix", socket)
		},
	}}}
}

// State asks for the present state.
func (r *Remote) State(ctx context.Context) (State, error) {
	var s State
	body, err := r.ask(ctx, http.MethodGet, "/state")
	if err != nil {
		return s, err
	}
	defer body.Close()
	err = json.NewDecoder(body).Decode(&s)
	return s, err
}

// Services lists what the stack holds, in the order in which it is shown.
func (r *Remote) Services() []string {
	var all []string
	for _, s := range r.state.Services {
		all = append(all, s.Service)
	}
	return all
}

// Down ends the stack and returns when it is gone.
func (r *Remote) Down(ctx context.Context) error { return r.order(ctx, "/down") }

// Eval implements Control.
func (r *Remote) Eval(ctx context.Context, service, expressions string) error {
	return r.order(ctx, "/services/"+service+"/eval?"+url.Values{"expressions": {expressions}}.Encode())
}

// Hold implements Control. The open request is the hold: the supervisor ends the trouble when it ends.
func (r *Remote) Hold(ctx context.Context, service string, t Disruption) (Release, error) {
	open, end := io.Pipe()
	holding, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		cancel()
		_ = end.Close() // the client may wait for the end of what it sends
	})
	answer, err := r.send(holding, http.MethodPost, "/services/"+service+"/hold?trouble="+string(t), open)
	if !stop() && err == nil {
		err = errors.Join(context.Cause(ctx), answer.Close())
	}
	if err != nil {
		cancel()
		return nil, errors.Join(err, end.Close())
	}
	return func(ctx context.Context) error {
		defer cancel()
		defer answer.Close()
		stop := context.AfterFunc(ctx, cancel)
		defer stop()
		return errors.Join(end.Close(), released(answer))
	}, nil
}

// released reads how a release went.
func released(answer io.Reader) error {
	var f failure
	if err := json.NewDecoder(answer).Decode(&f); err != nil {
		return fmt.Errorf("%w: %w", errAnswer, err)
	}
	if f != (failure{}) {
		return fromWire(f)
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

var errSupervisorGone = errors.New("the supervisor of the stack is gone")

// Exits implements Control. The end of the supervisor is the death of all its services.
func (r *Remote) Exits(ctx context.Context) <-chan Exit {
	heard := make(chan Exit, exitBuffer)
	stream, err := r.ask(ctx, http.MethodGet, "/deaths")
	if err != nil {
		close(heard)
		return heard
	}
	go func() {
		defer close(heard)
		defer stream.Close()
		if err := relayExits(ctx, stream, heard); ctx.Err() == nil {
			for _, s := range r.state.Services {
				pass(ctx, heard, Exit{s.Service, fmt.Errorf("%w (%w)", errSupervisorGone, err)})
			}
		}
	}()
	return heard
}

// relayExits passes on what the stream tells, until it ends.
func relayExits(ctx context.Context, stream io.Reader, heard chan<- Exit) error {
	lines := json.NewDecoder(stream)
	for {
		var one wireExit
		if err := lines.Decode(&one); err != nil {
			return err
		}
		pass(ctx, heard, Exit{one.Service, &remoteError{text: one.Text}})
	}
}

func pass(ctx context.Context, heard chan<- Exit, one Exit) {
	select {
	case heard <- one:
	case <-ctx.Done():
	}
}

// LogEnds implements Control.
func (r *Remote) LogEnds(ctx context.Context) map[string]string {
	return logEnds(ctx, r.Services(), r)
}

// CopyLogs implements Control. The files are written by this process, so they belong to the caller even where the
// supervisor runs with other rights.
func (r *Remote) CopyLogs(dir string, after map[string]string) error {
	return copyLogs(dir, r.Services(), r, after)
}

// Log implements logged.
func (r *Remote) Log(ctx context.Context, service, after string) (io.ReadCloser, error) {
	return r.ask(ctx, http.MethodGet, "/services/"+service+"/log?"+url.Values{"after": {after}}.Encode())
}

// LogEnd implements logged. A supervisor of an earlier version does not know it.
func (r *Remote) LogEnd(ctx context.Context, service string) (string, error) {
	answer, err := r.ask(ctx, http.MethodGet, "/services/"+service+"/log/end")
	if err != nil {
		return "", err
	}
	defer answer.Close()
	end, err := io.ReadAll(answer)
	return string(end), err
}

func (r *Remote) order(ctx context.Context, path string) error {
	body, err := r.ask(ctx, http.MethodPost, path)
	if err != nil {
		return err
	}
	return body.Close()
}

// ask sends one request and returns the body of a good answer; a bad one becomes an error that errors.Is knows.
func (r *Remote) ask(ctx context.Context, method, path string) (io.ReadCloser, error) {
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
	var f failure
	if err := json.NewDecoder(response.Body).Decode(&f); err != nil {
		return nil, fmt.Errorf("%w: %s", errAnswer, response.Status)
	}
	return nil, fromWire(f)
}
