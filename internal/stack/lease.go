package stack

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"
)

// User is a run that needs the servers of a stack that other commands may use too.
type User struct {
	Name      string // for the messages of those who wait for it
	Exclusive bool   // it disrupts a server, and so must be alone
}

// Lease waits for the user's turn, which lasts until release is called or this process dies. While
// it waits, onWait is called whenever the users ahead of it change, and every waitReminder.
// Leases are granted in the order of the requests, so none starves. A caller that holds a lease
// must not request another.
func (r *Remote) Lease(ctx context.Context, user User, onWait func(ahead []User)) (release func(), err error) {
	leaseCtx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // an interrupted run still drains and audits
	defer context.AfterFunc(ctx, cancel)()
	query := url.Values{"user": {user.Name}, "exclusive": {strconv.FormatBool(user.Exclusive)}}
	response, err := r.request(leaseCtx, http.MethodPost, "/lease?"+query.Encode())
	for lines := json.NewDecoder(response); err == nil; {
		var ahead []User
		if err = lines.Decode(&ahead); err != nil {
			_ = response.Close() // only read
		} else if len(ahead) > 0 {
			onWait(ahead)
		} else {
			return func() { cancel(); _ = response.Close() }, nil
		}
	}
	cancel()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return nil, fmt.Errorf("%w (%w)", errSupervisorGone, err)
}

// lease keeps a user in the queue until its client disconnects. It streams the users that it waits
// for, one list per line. The empty list grants the lease.
func (s *supervisor) lease(w http.ResponseWriter, r *http.Request) {
	user := &User{Name: r.URL.Query().Get("user"), Exclusive: r.URL.Query().Get("exclusive") == "true"}
	s.users.join(user)
	granted := false
	sent := []User(nil)
	defer func() {
		if granted && user.Exclusive { // if it was killed, the servers are still being restored
			s.disrupted.Lock()
			defer s.disrupted.Unlock()
		}
		s.users.leave(user, granted)
	}()
	reminder := time.Tick(waitReminder)
	for {
		ahead, changed := s.users.ahead(user)
		if !granted && (len(ahead) == 0 || !slices.Equal(ahead, sent)) {
			if granted = len(ahead) == 0; granted {
				s.users.grant()
			}
			sent = ahead
			_, _ = json.NewEncoder(w).Encode(ahead), http.NewResponseController(w).Flush() // if the client is gone, its context ends
		}
		select {
		case <-changed:
		case <-reminder:
			sent = nil // so that the list is sent again
		case <-s.closed:
			return
		case <-r.Context().Done():
			return
		}
	}
}

// userQueue holds the users of a stack in order of arrival. The zero value is empty.
type userQueue struct {
	mu      sync.Mutex // guards all below
	users   []*User
	changed chan struct{} // closed and replaced when a user leaves
	running int           // users that have their turn
	turns   int           // users that have ever had one
}

func (q *userQueue) join(user *User) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.users = append(q.users, user); q.changed == nil {
		q.changed = make(chan struct{})
	}
}

func (q *userQueue) grant() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running++
	q.turns++
}

func (q *userQueue) countTurns() (running, ever int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.running, q.turns
}

func (q *userQueue) leave(user *User, hadTurn bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if hadTurn {
		q.running--
	}
	q.users = slices.DeleteFunc(q.users, func(u *User) bool { return u == user })
	close(q.changed)
	q.changed = make(chan struct{})
}

// ahead returns the earlier users with whom user cannot share the servers.
func (q *userQueue) ahead(user *User) (ahead []User, changed <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, earlier := range q.users[:slices.Index(q.users, user)] {
		if earlier.Exclusive || user.Exclusive {
			ahead = append(ahead, *earlier)
		}
	}
	return ahead, q.changed
}
