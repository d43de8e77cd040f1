package open

import (
	"fmt"
	"net"
	"net/url"
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit"
)

// ErrManagement is wrapped where an address of the management API is none.
var ErrManagement = rabbit.ErrBadManagementURL

func openRabbitMQ(a *Address) (admin.Broker, error) {
	if a.Credentials != "" {
		return nil, fmt.Errorf("%w: RabbitMQ has a user and a password", ErrCredentials)
	}
	c := a.rabbitMQ()
	c.ID = a.Run.idPlace()
	return rabbit.Open(c, a.management(c), rabbit.Options{
		Isolation: a.Run.Isolation, Declare: a.Run.Declare, Management: a.Run.Management, Prefix: a.Run.Prefix,
	})
}

func (a *Address) rabbitMQ() rabbit.Config {
	return rabbit.Config{URIs: a.URIs, Username: a.Username, Password: a.Password, Vhost: a.Scope, TLS: a.TLS, DialTimeout: a.Timeout, Dial: a.Dial, Run: a.Run.ID}
}

// management returns how to reach the management API. It gets the credentials of the broker where its first address has none.
func (a *Address) management(c rabbit.Config) rabbit.ManagementConfig {
	if len(a.Management) == 0 {
		return rabbit.ManagementConfig{}
	}
	m := rabbit.ManagementConfig{
		URL: a.Management[0], Others: a.Management[1:], Username: a.Username, Password: a.Password, TLS: a.TLS, Timeout: a.Timeout,
	}
	if own, err := url.Parse(m.URL); err == nil && own.User == nil {
		if driver, err := rabbit.New(c); err == nil { // else Broker says what is wrong
			m.Username, m.Password = driver.Login()
		}
	}
	return m
}

// usualManagement returns the usual port of each host.
func usualManagement(uris []string) (all []string) {
	for _, text := range uris {
		u, err := url.Parse(text)
		if err != nil {
			continue // Broker says what is wrong
		}
		usual := "http://" + net.JoinHostPort(u.Hostname(), "15672")
		if u.Scheme == "amqps" {
			usual = "https://" + net.JoinHostPort(u.Hostname(), "15671")
		}
		if !slices.Contains(all, usual) {
			all = append(all, usual)
		}
	}
	return all
}
