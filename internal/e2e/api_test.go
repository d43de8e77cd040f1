//go:build servers

package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

// request sends one request to the management API as the tests' own administrator.
func (s shared) request(t *testing.T, method, path string, body any) []byte {
	t.Helper()
	takeSlot(t, false)
	broker := must.Get(url.Parse(s.uri))(t)
	content := must.Get(json.Marshal(body))(t)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), waitTimeout) // also used while cleaning up
	defer cancel()
	request := must.Get(http.NewRequestWithContext(ctx, method, s.management+path, bytes.NewReader(content)))(t)
	password, _ := broker.User.Password()
	request.SetBasicAuth(broker.User.Username(), password)
	request.Header.Set("Content-Type", "application/json")
	// RabbitMQ closes idle connections, and net/http does not retry a PUT that races with that.
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	must.Do(t, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: status %d, %v: %s", method, path, response.StatusCode, err, answer)
	}
	return answer
}

// permissions holds a RabbitMQ user's configure, write and read patterns.
type permissions struct {
	Configure string `json:"configure"`
	Write     string `json:"write"`
	Read      string `json:"read"`
}

var allPermissions = permissions{".*", ".*", ".*"}

// brokerUser creates a user with permissions in the default virtual host, and returns the servers
// with that user's credentials.
func (s shared) brokerUser(t *testing.T, tags string, perms permissions) (seen shared, password string) {
	t.Helper()
	name, password := "e2e-"+strings.ToLower(rand.Text()), rand.Text()
	s.request(t, http.MethodPut, "/api/users/"+name, map[string]string{"password": password, "tags": tags})
	t.Cleanup(func() { s.request(t, http.MethodDelete, "/api/users/"+name, nil) })
	s.request(t, http.MethodPut, "/api/permissions/%2F/"+name, perms)
	broker := must.Get(url.Parse(s.uri))(t)
	broker.User = url.UserPassword(name, password)
	seen = s
	seen.uri = broker.String()
	return seen, password
}

// vhost creates a virtual host for the tests' own user, and returns the servers with it in the URI.
func (s shared) vhost(t *testing.T) (seen shared, name string) {
	t.Helper()
	name = "e2e-" + strings.ToLower(rand.Text())
	broker := must.Get(url.Parse(s.uri))(t)
	s.request(t, http.MethodPut, "/api/vhosts/"+name, nil)
	t.Cleanup(func() { s.request(t, http.MethodDelete, "/api/vhosts/"+name, nil) })
	s.request(t, http.MethodPut, "/api/permissions/"+name+"/"+broker.User.Username(), allPermissions)
	broker.Path = "/" + name
	seen = s
	seen.uri = broker.String()
	return seen, name
}

// queues returns the names of the queues in a virtual host.
func (s shared) queues(t *testing.T, vhost string) []string {
	t.Helper()
	return s.names(t, "/api/queues/"+vhost)
}

func (s shared) names(t *testing.T, path string) []string {
	t.Helper()
	var all []struct {
		Name string `json:"name"`
	}
	must.Do(t, json.Unmarshal(s.request(t, http.MethodGet, path, nil), &all))
	names := make([]string, 0, len(all))
	for _, one := range all {
		names = append(names, one.Name)
	}
	return names
}

// channel opens a channel on a virtual host, until the test is over.
func (s shared) channel(t *testing.T, vhost string) *amqp.Channel {
	t.Helper()
	at := must.Get(url.Parse(s.uri))(t)
	at.Path = "/" + vhost
	conn := must.Get(amqp.Dial(at.String()))(t)
	t.Cleanup(func() { _ = conn.Close() }) // the virtual host may have gone before
	return must.Get(conn.Channel())(t)
}

// depth returns the queue's state from a passive declare.
func depth(t *testing.T, channel *amqp.Channel, queue string) amqp.Queue {
	t.Helper()
	return must.Get(channel.QueueDeclarePassive(queue, true, false, false, false, nil))(t)
}

// awaitReady waits until n messages are ready in a queue. Messages that a consumer requeues
// reappear shortly after it exits.
func awaitReady(t *testing.T, channel *amqp.Channel, queue string, n int) {
	t.Helper()
	eventually(t, queue+" to have its messages", func() bool { return depth(t, channel, queue).Messages >= n })
}

// databasePrivilegesMu serialises changes to database privileges. PostgreSQL stores them in one
// row, and fails the later of two concurrent updates.
var databasePrivilegesMu sync.Mutex

// role creates a database user that can only log in, and returns the servers with that user's
// credentials.
func (s shared) role(t *testing.T) (seen shared, password string) {
	t.Helper()
	name, password := "e2e_"+strings.ToLower(rand.Text()), rand.Text()
	conn := s.connect(t)
	must.Get(conn.Exec(t.Context(), "create role "+name+" login password '"+password+"'"))(t)
	t.Cleanup(func() {
		end, err := pgx.Connect(context.Background(), s.postgres)
		if err != nil {
			t.Error(err)
			return
		}
		databasePrivilegesMu.Lock()
		defer databasePrivilegesMu.Unlock()
		_, err = end.Exec(context.Background(), "drop owned by "+name+"; drop role "+name)
		if err != nil {
			t.Error(err)
		}
		_ = end.Close(context.Background()) // nothing is in flight
	})
	database := must.Get(url.Parse(s.postgres))(t)
	database.User = url.UserPassword(name, password)
	seen = s
	seen.postgres = database.String()
	return seen, password
}

// grantCreate lets a role create schemas.
func (s shared) grantCreate(t *testing.T, to shared) {
	t.Helper()
	role := must.Get(url.Parse(to.postgres))(t)
	database := strings.TrimPrefix(role.Path, "/")
	databasePrivilegesMu.Lock()
	defer databasePrivilegesMu.Unlock()
	must.Get(s.connect(t).Exec(t.Context(), "grant create on database "+database+" to "+role.User.Username()))(t)
}

// database returns the servers with another database in the address.
func (s shared) database(t *testing.T, name string) shared {
	t.Helper()
	database := must.Get(url.Parse(s.postgres))(t)
	database.Path = "/" + name
	s.postgres = database.String()
	return s
}

// discard removes the resources that a run kept because it did not pass.
func (s shared) discard(t *testing.T, runID string) {
	t.Helper()
	if err := s.api(t).DeleteVhost(t.Context(), rabbit.VhostPrefix+runID); err != nil {
		t.Error(err)
	}
	schema, db := pgx.Identifier{"spillway_" + runID}.Sanitize(), s.connect(t)
	database := "spillway_" + strings.ReplaceAll(runID, "-", "_") // it needs no quotes
	for _, created := range []string{"schema if exists " + schema + " cascade", "database if exists " + database + " with (force)"} {
		if _, err := db.Exec(t.Context(), "drop "+created); err != nil {
			t.Error(err)
		}
	}
}
