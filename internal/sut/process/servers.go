package process

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"strings"

	"spillway/internal/profile"
)

// Servers holds the addresses at which the service reaches the run's servers.
type Servers struct {
	Broker     url.URL           // with user, password and virtual host
	Names      map[string]string // template values that name the queues, see admin.Hosting; nil with RabbitMQ
	Management string            // URL of RabbitMQ's management API; "" if there is none
	TLS        TLSConfig         // TLS settings for the broker
	Postgres   url.URL           // a libpq URI with credentials, database and TLS settings; a Unix socket is a parameter

	Dependency, SMTPHost, SMTPPort string // of the stand-ins; "" if they are not used
	Port                           string // on which the service is to listen

	Retries map[string]string // see profile.Profile.RetryPlaceholders
}

// TLSConfig holds the TLS settings for the broker. The zero value means no TLS.
type TLSConfig struct {
	CAFile, CertFile, KeyFile string // PEM files; "" if unset

	ServerName string // the name in the broker's certificate
	Proxied    bool   // the address is a proxy's, so it does not match ServerName
}

// values returns the template values for service.env, by name.
func (s *Servers) values() map[string]string {
	password, _ := s.Postgres.User.Password()
	socket := s.Postgres.Query()
	values := map[string]string{
		"postgres": s.Postgres.String(), "postgres_host": cmp.Or(s.Postgres.Hostname(), socket.Get("host")), "postgres_port": cmp.Or(s.Postgres.Port(), socket.Get("port")),
		"postgres_user": s.Postgres.User.Username(), "postgres_password": password, "postgres_database": strings.TrimPrefix(s.Postgres.Path, "/"),
		"jdbc": s.jdbc(), "dependency": s.Dependency, "smtp_host": s.SMTPHost, "smtp_port": s.SMTPPort, "port": s.Port,
		"instance": instanceMark,
	}
	brokerPassword, _ := s.Broker.User.Password()
	for suffix, value := range map[string]string{
		"": s.Broker.String(), "_host": s.Broker.Hostname(), "_port": s.Broker.Port(), "_user": s.Broker.User.Username(), "_password": brokerPassword,
		"_cacertfile": s.TLS.CAFile, "_certfile": s.TLS.CertFile, "_keyfile": s.TLS.KeyFile, "_server_name": s.TLS.ServerName,
	} {
		values[s.prefix()+suffix] = value
	}
	if s.Names == nil {
		values["vhost"] = strings.TrimPrefix(s.Broker.Path, "/")
		values["management"], values["management_port"] = s.management()
	}
	maps.Copy(values, s.Retries)
	maps.Copy(values, s.Names)
	return values
}

// management returns the URL of the management API, without the credentials that many HTTP clients
// refuse there, and its port.
func (s *Servers) management() (address, port string) {
	u, err := url.Parse(s.Management)
	if err != nil { // the broker's driver has rejected it
		return "", ""
	}
	u.User = nil
	return strings.TrimSuffix(u.String(), "/"), cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
}

// Ports returns the ports of the broker and the database, where the addresses have one.
func (s *Servers) Ports() (ports []int) {
	for _, text := range []string{s.Broker.Port(), s.Postgres.Port()} {
		if port, err := strconv.Atoi(text); err == nil {
			ports = append(ports, port)
		}
	}
	return ports
}

// prefix returns the prefix of the broker's template values.
func (s *Servers) prefix() string {
	if s.Names == nil {
		return "amqp"
	}
	return "broker"
}

// blankServers returns Servers with empty values, for validating templates.
func blankServers(broker string) *Servers {
	s := &Servers{Retries: (&profile.Profile{}).RetryPlaceholders()}
	if names := profile.ServicePlaceholders(broker); names != nil {
		s.Names = map[string]string{}
		for _, name := range names {
			s.Names[name] = ""
		}
	}
	return s
}

// jdbc returns the database URL for pgjdbc, which shares most parameters with libpq. It returns ""
// for a Unix socket, which pgjdbc does not support.
func (s *Servers) jdbc() string {
	if s.Postgres.Host == "" {
		return ""
	}
	settings := s.Postgres.Query()
	if negotiation := settings.Get("sslnegotiation"); negotiation != "" {
		settings.Del("sslnegotiation")
		settings.Set("sslNegotiation", negotiation)
	}
	if settings.Get("sslrootcert") == "system" { // pgjdbc would treat it as a file name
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

var errUnreachable = errors.New("is unreachable with these settings")

// validate returns an error if the service cannot connect with the template values that it uses.
func (s *Servers) validate(used map[string]bool) error {
	if s.TLS.Proxied && !used[s.prefix()+"_server_name"] {
		return fmt.Errorf("service.env: the broker %w: its certificate is for %s, but the service connects to a proxy at %s; configure the service to expect the name {{%s_server_name}}",
			errUnreachable, s.TLS.ServerName, s.Broker.Host, s.prefix())
	}
	usesManagement := used["management"] || used["management_port"]
	if s.Management == "" && usesManagement {
		return fmt.Errorf("service.env: the management API %w: give its address with --management", errUnreachable)
	}
	if s.Postgres.Host == "" && used["jdbc"] {
		return fmt.Errorf("service.env: the database %w: {{jdbc}} needs a host, and the address names a Unix socket", errUnreachable)
	}
	return nil
}
