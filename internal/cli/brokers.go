package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/open"
	"spillway/internal/profile"
)

// named returns the broker whose addresses were given; "" for none.
func (f *serverFlags) named() string {
	if f == nil {
		return ""
	}
	return open.Named(f.uris)
}

// broker returns the same, and the usual one without any address.
func (f *serverFlags) broker() string { return cmp.Or(f.named(), profile.BrokerRabbitMQ) }

// brokerOr returns the broker that --broker has named, unless a setting does ("" then), or else the one whose addresses were given; "" for neither. What is
// typed wins over $SPILLWAY_BROKER.
func (f *serverFlags) brokerOr(named string, sets []string) string {
	switch {
	case named != "" && f.variable("broker") == "":
		return named
	case slices.ContainsFunc(sets, func(set string) bool { return strings.HasPrefix(set, "broker=") }):
		return ""
	case named != "" && !f.typed("uri"):
		return named
	default:
		return f.named()
	}
}

// forBroker returns the flags with the addresses of a broker. After `spillway stack env` the environment has those of several: $SPILLWAY_URI, and
// one such as $SPILLWAY_JETSTREAM, which is for that broker alone. An address of another broker there is for other runs.
func (a *app) forBroker(f serverFlags, name string) (serverFlags, error) {
	is := f.named()
	if is == name || is == "" && len(f.uris) > 0 { // what is no address of any broker is refused by this one
		return f, nil
	}
	if f.typed("uri") {
		return f, usageError(fmt.Errorf("%w: --uri is an address of %s, and broker is %s: change one of them", errFlag, is, name))
	}
	f.uris = nil
	if variable := variablePrefix + strings.ToUpper(name); a.getenv(variable) != "" {
		f.uris, f.own = splitList(a.getenv(variable)), variable
	}
	return f, nil
}

// login returns the name, the password and the file that take the place of what the addresses have. What is typed wins over the environment, and the
// address of one broker alone has the login for that broker.
func (a *app) login(f *serverFlags) (username, password, credentials string, err error) {
	if password, err = a.password(f); err != nil {
		return "", "", "", err
	}
	username, credentials = f.username, f.credentials
	own := userIn(f.uris)
	_, whole := own.Password()
	counts, other := own != nil && (f.own != "" || f.typed("uri")), f.typed("username") || f.typed("password-file")
	if counts && !f.typed("username") {
		username = ""
	}
	if counts && !other && (whole || f.own != "") {
		password = ""
	}
	if (counts || other) && !f.typed("credentials") {
		credentials = ""
	}
	return username, password, credentials, nil
}

// managementOf returns the management API that was given for the broker. One in the environment belongs to the broker there: beside the address of another
// one that was typed, it says nothing.
func (a *app) managementOf(f *serverFlags) []string {
	there := hostsOf(splitList(a.getenv(variablePrefix + "URI")))
	same := func(host string) bool { return slices.Contains(there, host) }
	if f.variable("management") != "" && f.typed("uri") && len(there) > 0 && !slices.ContainsFunc(hostsOf(f.uris), same) {
		return nil
	}
	return f.management
}

// hostsOf returns the hosts of some addresses, with their ports where these are unusual. Another user or virtual host there has the same broker.
func hostsOf(uris []string) (all []string) {
	for _, uri := range uris {
		if u, err := url.Parse(uri); err == nil { // another one is refused where it is used
			all = append(all, strings.TrimSuffix(strings.TrimSuffix(u.Host, ":5672"), ":5671"))
		}
	}
	return all
}

// userIn returns the login in the first of some addresses; nil for none.
func userIn(uris []string) *url.Userinfo {
	if len(uris) == 0 {
		return nil
	}
	u, err := url.Parse(uris[0])
	if err != nil {
		return nil // it is refused where it is used
	}
	return u.User
}

// openGiven returns the broker at an address. Its error names the place that has what is wrong.
func (f *serverFlags) openGiven(a open.Address) (admin.Broker, error) {
	b, err := open.Broker(a)
	if err == nil {
		return b, nil
	}
	place := f.place("uri")
	switch {
	case errors.Is(err, open.ErrManagement):
		place = f.place("management")
	case errors.Is(err, open.ErrCredentials):
		place = f.place("credentials")
	case errors.Is(err, admin.ErrBadTLS):
		place = cmp.Or(f.tlsPlaces(), place)
	}
	return nil, usageError(fmt.Errorf("%s: %w", place, err))
}

// tlsPlaces names where the TLS settings were given; "" for nowhere but in an address.
func (f *serverFlags) tlsPlaces() string {
	var places []string
	for _, one := range [][2]string{{"tls-ca", f.tls.CAFile}, {"tls-cert", f.tls.CertFile}, {"tls-key", f.tls.KeyFile}, {"tls-server-name", f.tls.ServerName}} {
		if one[1] != "" {
			places = append(places, f.place(one[0]))
		}
	}
	return strings.Join(places, ", ")
}
