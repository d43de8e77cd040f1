package stack

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"

	"spillway/internal/sys/notify"
)

// routes returns the handler of the control socket. The socket uses HTTP, which provides framing
// and errors, and works with curl --unix-socket.
func (s *supervisor) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /state", func(w http.ResponseWriter, r *http.Request) { writeJSON(w, s.state(r.Context())) })
	mux.HandleFunc("POST /services/{name}/eval", func(w http.ResponseWriter, r *http.Request) {
		writeResult(w, s.stack.Eval(r.Context(), r.PathValue("name"), r.URL.Query().Get("expressions")))
	})
	mux.HandleFunc("POST /services/{name}/hold", s.hold)
	mux.HandleFunc("POST /lease", s.lease)
	mux.HandleFunc("GET /services/{name}/log", s.log)
	mux.HandleFunc("GET /services/{name}/log/end", s.logEnd)
	mux.HandleFunc("GET /deaths", s.exits)
	mux.HandleFunc("POST /down", s.shutdown)
	return mux
}

// hold keeps a disruption in place while the request body is open. The body also ends if the client
// dies, so a killed run leaves nothing broken. The response header is sent once the disruption is
// in effect, and the response body has the result of the release.
func (s *supervisor) hold(w http.ResponseWriter, r *http.Request) {
	stream := http.NewResponseController(w)
	if err := stream.EnableFullDuplex(); err != nil {
		writeResult(w, err)
		return
	}
	s.disrupted.RLock()
	defer s.disrupted.RUnlock()
	release, err := s.stack.Hold(r.Context(), r.PathValue("name"), Disruption(r.URL.Query().Get("trouble")))
	if err != nil {
		writeResult(w, err)
		return
	}
	w.WriteHeader(http.StatusOK)
	_ = stream.Flush() // if the client is gone, the body ends too
	select {
	case <-onEOF(r.Body):
	case <-s.closed: // the services have stopped
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), releaseTimeout)
	defer cancel()
	var result wireError
	if err := release(ctx); err != nil {
		result = toWire(err)
	}
	_ = json.NewEncoder(w).Encode(result) // the client may be gone
}

func (s *supervisor) log(w http.ResponseWriter, r *http.Request) {
	log, err := s.stack.Log(r.Context(), r.PathValue("name"), r.URL.Query().Get("after"))
	if err != nil {
		writeResult(w, err)
		return
	}
	defer log.Close()
	_, _ = io.Copy(w, log) // fails only if the client is gone
}

func (s *supervisor) logEnd(w http.ResponseWriter, r *http.Request) {
	end, err := s.stack.LogEnd(r.Context(), r.PathValue("name"))
	if err != nil {
		writeResult(w, err)
		return
	}
	_, _ = io.WriteString(w, end) // fails only if the client is gone
}

type wireExit struct {
	Service string `json:"service"`
	Text    string `json:"text"`
}

// exits streams one line per exit, until the client disconnects or the stack closes.
func (s *supervisor) exits(w http.ResponseWriter, r *http.Request) {
	events := s.stack.Exits(r.Context())
	lines := json.NewEncoder(w)
	for flush := http.NewResponseController(w).Flush; flush() == nil; { // the first flush signals that the subscription is active
		select {
		case exit, open := <-events:
			if !open {
				events = nil // keep the stream open: its end means that the supervisor is gone
				continue
			}
			_ = lines.Encode(wireExit{exit.Service, exit.Err.Error()}) // after an error, the next flush fails too
		case <-r.Context().Done():
			return
		case <-s.closed:
			return
		}
	}
}

// shutdown asks the supervisor to close the stack, and responds when it has.
func (s *supervisor) shutdown(w http.ResponseWriter, r *http.Request) {
	notify.Send(s.shutdownRequested)
	select {
	case <-s.closed:
		writeResult(w, s.closeErr)
	case <-r.Context().Done():
	}
}

// wireError is an error on the wire: its text, and the names of the sentinels that it wraps.
type wireError struct {
	Text string `json:"text"`
	Kind string `json:"kind,omitempty"` // separated by spaces
}

// wireKinds maps the names in wireError.Kind to the sentinel errors that a client can match with errors.Is.
func wireKinds() map[string]error {
	return map[string]error{
		"unknown_service": ErrUnknownService,
		"unknown_trouble": ErrUnknownDisruption,
		"not_ready":       ErrNotReady,
		"already_up":      ErrAlreadyUp,
		"no_root":         ErrNoRoot,
		"no_servers":      ErrNoServers,
		"no_cluster":      ErrNoCluster,
		"process_done":    os.ErrProcessDone,
		"unsupported":     errors.ErrUnsupported,
	}
}

func toWire(err error) wireError {
	var kinds []string
	for kind, sentinel := range wireKinds() {
		if errors.Is(err, sentinel) {
			kinds = append(kinds, kind)
		}
	}
	return wireError{Text: err.Error(), Kind: strings.Join(kinds, " ")}
}

// remoteError is an error that happened in the supervisor.
type remoteError wireError

func (e *remoteError) Error() string { return e.Text }

// Is reports whether the supervisor's error wrapped the sentinel target.
func (e *remoteError) Is(target error) bool {
	return slices.ContainsFunc(strings.Fields(e.Kind), func(kind string) bool { return errors.Is(wireKinds()[kind], target) })
}

func fromWire(wireErr wireError) error { return (*remoteError)(&wireErr) }

func writeJSON(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // fails only if the client is gone
}

func writeResult(w http.ResponseWriter, err error) {
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusConflict)
	_ = json.NewEncoder(w).Encode(toWire(err)) // fails only if the client is gone
}
