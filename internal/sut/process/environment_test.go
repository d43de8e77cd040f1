package process

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestEnvironment(t *testing.T) {
	t.Setenv("SECRET", "a{{b}}")
	t.Setenv("DATABASE_URL", "postgres://production")
	servers := &Servers{
		Broker:   url.URL{Scheme: "amqp", User: url.UserPassword("u", "p/w"), Host: "h:1", Path: "/spillway-1"},
		TLS:      TLSConfig{CAFile: "/ca.pem", CertFile: "/c.pem", KeyFile: "/c.key", ServerName: "broker.test", Proxied: true},
		Postgres: url.URL{Scheme: "postgresql", User: url.UserPassword("v", "q&r"), Host: "i:2", Path: "/spillway_1", RawQuery: "sslmode=verify-ca&sslrootcert=%2Fa%20b.pem"},
	}
	env, err := Environment(&profile.UserService{Env: map[string]string{
		"A": "{{amqp}}", "B": "{{postgres}}", "C": "{{jdbc}}", "D": `{{amqp_host}} {{amqp_port}} {{vhost}} {{postgres_password}}`, "E": `x{{env "SECRET"}}`, "F": "plain",
		"G": "{{amqp_cacertfile}} {{amqp_certfile}} {{amqp_keyfile}} {{amqp_server_name}}",
	}}, servers)
	must.Do(t, err)
	for _, want := range []string{
		"A=amqp://u:p%2Fw@h:1/spillway-1", "B=postgresql://v:q&r@i:2/spillway_1?sslmode=verify-ca&sslrootcert=%2Fa%20b.pem",
		"C=jdbc:postgresql://i:2/spillway_1?password=q%26r&sslmode=verify-ca&sslrootcert=%2Fa+b.pem&user=v",
		"D=h 1 spillway-1 q&r", "E=xa{{b}}", "F=plain", "G=/ca.pem /c.pem /c.key broker.test",
	} {
		if !slices.Contains(env, want) {
			t.Errorf("%s is missing in %v", want, env)
		}
	}
	if slices.ContainsFunc(env, func(line string) bool { return strings.Contains(line, "production") }) {
		t.Error("an address of somebody else's is handed down")
	}
	if _, err := Environment(&profile.UserService{Env: map[string]string{"KEY": `{{env "NOT_SET_AT_ALL"}}`}}, servers); err == nil || !strings.Contains(err.Error(), "service.env.KEY") || !strings.Contains(err.Error(), "$NOT_SET_AT_ALL is not set") {
		t.Errorf("a variable that is not set: %v", err)
	}
}

func TestCheck_unknownValue(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{Service: profile.UserService{Env: map[string]string{"GOOD": `{{amqp}} {{env "ANY"}}`, "BAD": "{{ampq}}"}}}
	var found []string
	Check(nil)(p, func(path, message string) { found = append(found, path+": "+message) })
	if len(found) != 1 || !strings.Contains(found[0], "service.env.BAD") || !strings.Contains(found[0], "known names are amqp,") {
		t.Errorf("problems %v", found)
	}
}

func TestEnvironment_rejectsUnusableAddresses(t *testing.T) {
	t.Parallel()
	behindProxy := &Servers{Broker: url.URL{Host: "127.0.0.1:1"}, TLS: TLSConfig{ServerName: "broker.test", Proxied: true}, Postgres: url.URL{Host: "h"}}
	onSocket := &Servers{Postgres: url.URL{Scheme: "postgresql", User: url.User("u"), Path: "/d", RawQuery: "host=%2Frun%2Fpg&port=5432"}}
	for name, row := range map[string]struct {
		servers *Servers
		text    string
		want    string // "" is none
	}{
		"a certificate for another name":      {behindProxy, "{{amqp}}", "its certificate is for broker.test, but the service connects to a proxy at 127.0.0.1:1"},
		"the same, and the service is told":   {behindProxy, "{{amqp}} {{amqp_server_name}}", ""},
		"Java at a Unix socket":               {onSocket, "{{jdbc}}", "{{jdbc}} needs a host"},
		"others at a Unix socket, or by part": {onSocket, "{{postgres}} {{postgres_host}}", ""},
	} {
		env, err := Environment(&profile.UserService{Env: map[string]string{"A": row.text}}, row.servers)
		if (err == nil) != (row.want == "") || (err != nil && !strings.Contains(err.Error(), row.want)) {
			t.Errorf("%s: %v, want %q", name, err, row.want)
		}
		if row.servers == onSocket && err == nil && !slices.Contains(env, "A=postgresql://u@/d?host=%2Frun%2Fpg&port=5432 /run/pg") {
			t.Errorf("%s: %v", name, env)
		}
	}
}

// pgjdbc spells some of libpq's parameters differently.
func TestServers_jdbc(t *testing.T) {
	t.Parallel()
	s := &Servers{Postgres: url.URL{User: url.User("u"), Host: "h:1", Path: "/d", RawQuery: "sslrootcert=system&sslnegotiation=direct"}}
	const want = "jdbc:postgresql://h:1/d?sslNegotiation=direct&sslfactory=org.postgresql.ssl.DefaultJavaSSLFactory&sslmode=verify-full&user=u"
	if got := s.jdbc(); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestCheck_networkFaultsNeedRunAddresses(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{"amqp://localhost": 2, "{{amqp}}": 1, "{{amqp_port}} {{jdbc}}": 0, "{{postgres_host}}": 2} {
		p := &profile.Profile{
			Network: profile.Network{BrokerDelay: 1}, Faults: []profile.Fault{{Kind: profile.FaultReset, Target: profile.TargetDatabase}},
			Service: profile.UserService{Queue: "q", Env: map[string]string{"A": text}},
		}
		var found []string
		Check(nil)(p, func(path, message string) { found = append(found, path+": "+message) })
		if len(found) != want || (want > 0 && !strings.Contains(found[want-1], "service.env: the profile disturbs the network to the ")) {
			t.Errorf("%s: %v, want %d problems", text, found, want)
		}
	}
}
