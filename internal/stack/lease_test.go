//go:build linux

package stack

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// serveSocket returns a client of a control socket with the given handler.
func serveSocket(t *testing.T, handler http.Handler) *Remote {
	t.Helper()
	socket := filepath.Join(shortTempDir(t), socketName)
	listener, server := must.Get(listenPrivately(t.Context(), socket))(t), &http.Server{Handler: handler}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return newRemote(socket)
}

// applicant is a call of Lease in progress.
type applicant struct {
	events  chan string // the names that it waits for, then "granted" or an error
	release func()      // set before "granted"
}

func apply(ctx context.Context, r *Remote, name string, exclusive bool) *applicant {
	a := &applicant{events: make(chan string, 16)}
	go func() {
		var err error
		a.release, err = r.Lease(ctx, User{name, exclusive}, func(ahead []User) {
			var names []string
			for _, user := range ahead {
				names = append(names, user.Name)
			}
			a.events <- strings.Join(names, " ")
		})
		if err != nil {
			a.events <- err.Error()
		} else {
			a.events <- "granted"
		}
	}()
	return a
}

func (a *applicant) expect(t *testing.T, want string) *applicant {
	t.Helper()
	if got := <-a.events; got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
	return a
}

func TestLease_takesTurnsInOrder(t *testing.T) {
	t.Parallel()
	r := serveSocket(t, newSupervisor(nil, SuperviseOptions{}).routes())
	interrupted, interrupt := context.WithCancel(t.Context())
	a := apply(interrupted, r, "a", false).expect(t, "granted")
	b := apply(t.Context(), r, "b", false).expect(t, "granted")
	outage := apply(t.Context(), r, "outage", true).expect(t, "a b")
	impatient := apply(interrupted, r, "impatient", true).expect(t, "a b outage")
	late := apply(t.Context(), r, "late", false).expect(t, "outage impatient")
	interrupt()
	impatient.expect(t, context.Canceled.Error())
	late.expect(t, "outage")
	b.release()
	outage.expect(t, "a") // an interrupted holder keeps its lease
	a.release()
	outage.expect(t, "granted").release()
	late.expect(t, "granted").release()
}

func TestLease_endsWithSupervisor(t *testing.T) {
	t.Parallel()
	sup := newSupervisor(nil, SuperviseOptions{})
	r := serveSocket(t, sup.routes())
	sup.users.join(&User{Name: "outage", Exclusive: true})
	waiting := apply(t.Context(), r, "steady", false).expect(t, "outage")
	close(sup.closed)
	waiting.expect(t, errSupervisorGone.Error()+" (EOF)")
}
