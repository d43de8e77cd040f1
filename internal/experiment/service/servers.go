package service

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strings"

	"spillway/internal/profile"
)

// Servers are those of the run, as the service is to reach them.
type Servers struct {
	Broker   url.URL           // with user, password and virtual host
	Names    map[string]string // of the queues, see admin.Hosting; nil with RabbitMQ
	Trust    Trust             // of the broker
	Postgres url.URL           // with user, password, database and TLS settings, as libpq reads it; a Unix socket is a parameter
}

// Trust says how a broker is reached over TLS. The zero value is for one without.
type Trust struct {
	CAFile, CertFile, KeyFile string // PEM; "" is none

	ServerName string // that the broker's certificate is for
	Moved      bool   // the address does not have that name, since a proxy is in between
}

// values returns what the names in a template stand for.
func (s *Servers) values() map[string]string {
	password, _ := s.Postgres.User.Password()
	socket := s.Postgres.Query()
	values := map[string]string{
		"postgres": s.Postgres.String(), "postgres_host": cmp.Or(s.Postgres.Hostname(), socket.Get("host")), "postgres_port": cmp.Or(s.Postgres.Port(), socket.Get("port")),
		"postgres_user": s.Postgres.User.Username(), "postgres_password": password, "postgres_database": strings.TrimPrefix(s.Postgres.Path, "/"),
		"jdbc": s.jdbc(),
	}
	brokerPassword, _ := s.Broker.User.Password()
	for suffix, value := range map[string]string{
		"": s.Broker.String(), "_host": s.Broker.Hostname(), "_port": s.Broker.Port(), "_user": s.Broker.User.Username(), "_password": brokerPassword,
		"_cacertfile": s.Trust.CAFile, "_certfile": s.Trust.CertFile, "_keyfile": s.Trust.KeyFile, "_server_name": s.Trust.ServerName,
	} {
		values[s.prefix()+suffix] = value
	}
	if s.Names == nil {
		values["vhost"] = strings.TrimPrefix(s.Broker.Path, "/")
	}
	maps.Copy(values, s.Names)
	return values
}

// prefix begins the names of the broker's values.
func (s *Servers) prefix() string {
	if s.Names == nil {
		return "amqp"
	}
	return "broker"
}

// blankServers returns servers that have the names of a broker's values, to check templates with.
func blankServers(broker string) *Servers {
	s := &Servers{}
	if names := profile.ServiceNames(broker); names != nil {
		s.Names = map[string]string{}
		for _, name := range names {
			s.Names[name] = ""
		}
	}
	return s
}

// jdbc returns the address of the database in the words of pgjdbc: most are libpq's. "" is for a Unix socket, which it does not speak.
func (s *Servers) jdbc() string {
	if s.Postgres.Host == "" {
		return ""
	}
	settings := s.Postgres.Query()
	if how := settings.Get("sslnegotiation"); how != "" {
		settings.Del("sslnegotiation")
		settings.Set("sslNegotiation", how)
	}
	if settings.Get("sslrootcert") == "system" { // it would look for a file of that name
		settings.Del("sslrootcert")
		settings.Set("sslmode", "verify-full")
		settings.Set("sslfactory", "org.postgresql.ssl.DefaultJavaSSLFactory")
	}
	settings.Set("user", s.Postgres.User.Username())
	if password, _ := s.Postgres.User.Password(); password != "" {
		settings.Set("password", password)
	}
	return "jdbc:postgresql://" + s.Postgres.Host + s.Postgres.EscapedPath() + "?" + settings.Encode()
}

var errUnfit = errors.New("cannot be reached so")

// fit refuses addresses that cannot work for a service which uses the named ones.
func (s *Servers) fit(used map[string]bool) error {
	if s.Trust.Moved && !used[s.prefix()+"_server_name"] {
		return fmt.Errorf("service.env: the broker %w: its certificate is for %s, and the service finds a proxy at %s; let it expect the name {{%s_server_name}}",
			errUnfit, s.Trust.ServerName, s.Broker.Host, s.prefix())
	}
	if s.Postgres.Host == "" && used["jdbc"] {
		return fmt.Errorf("service.env: the database %w: {{jdbc}} needs a host, and the address names a Unix socket", errUnfit)
	}
	return nil
}
