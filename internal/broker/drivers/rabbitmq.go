package drivers

import (
	"fmt"
	"net"
	"net/url"
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit"
)

// ErrManagement is wrapped when a management API URL is invalid.
var ErrManagement = rabbit.ErrBadManagementURL

func openRabbitMQ(a *Address) (admin.Broker, error) {
	if a.Credentials != "" {
		return nil, fmt.Errorf("%w: RabbitMQ logs in with a user and a password", ErrCredentials)
	}
	c := rabbit.Config{Connection: a.connection(), Vhost: a.Scope, Run: a.Run.ID}
	return rabbit.Open(c, a.managementConfig(c), rabbit.Options{
		Isolation: a.Run.Isolation, Declare: a.Run.Declare, Management: a.Run.Management, Prefix: a.Run.Prefix,
		Dedicated: a.Dedicated, NamedVhost: a.Run.NamedVhost, LargestBody: a.Run.LargestBody, LargestBodyKey: a.Run.LargestBodyKey,
	})
}

// managementConfig returns the configuration of the management API client. If the first management URL
// has no credentials, the client uses those of the AMQP connection.
func (a *Address) managementConfig(c rabbit.Config) rabbit.ManagementConfig {
	if len(a.Management) == 0 {
		return rabbit.ManagementConfig{}
	}
	m := rabbit.ManagementConfig{
		URL: a.Management[0], Others: a.Management[1:], Username: a.Username, Password: a.Password, TLS: a.TLS, Timeout: a.Timeout,
	}
	if parsed, err := url.Parse(m.URL); err == nil && parsed.User == nil {
		if driver, err := rabbit.New(c); err == nil { // otherwise Broker reports the error
			m.Username, m.Password = driver.Login()
		}
	}
	return m
}

// defaultManagement returns a URL with the default management port for each host.
func defaultManagement(uris []string) (urls []string) {
	for _, text := range uris {
		u, err := url.Parse(text)
		if err != nil {
			continue // Broker reports the error
		}
		base := "http://" + net.JoinHostPort(u.Hostname(), "15672")
		if u.Scheme == "amqps" {
			base = "https://" + net.JoinHostPort(u.Hostname(), "15671")
		}
		if !slices.Contains(urls, base) {
			urls = append(urls, base)
		}
	}
	return urls
}
