package cli

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"spillway/internal/broker/drivers"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
)

// uriBroker returns the broker that the --uri schemes indicate, or "".
func (f *serverFlags) uriBroker() string {
	return drivers.BrokerName(f.uris)
}

func (f *serverFlags) brokerURI() loader.BrokerURI {
	return loader.BrokerURI{Broker: f.uriBroker(), Origin: f.originOf("uri"), OnCommandLine: f.onCommandLine("uri")}
}

// overridesWith returns the overrides of a command with these server flags and these --set arguments.
func (f *serverFlags) overridesWith(sets []string) loader.Overrides {
	return loader.Overrides{URI: f.brokerURI(), Sets: sets}
}

// brokerOrDefault is like uriBroker, but defaults to RabbitMQ.
func (f *serverFlags) brokerOrDefault() string { return cmp.Or(f.uriBroker(), profile.BrokerRabbitMQ) }

// resolveBroker returns the broker to set in a profile: brokerFlag (the value of --broker), or ""
// if --set chooses the broker, or else the broker of --uri. If brokerFlag comes from
// $SPILLWAY_BROKER, both --set and a --uri on the command line override it.
func (f *serverFlags) resolveBroker(brokerFlag string, sets []string) string {
	switch {
	case brokerFlag != "" && f.sourceVariable("broker") == "":
		return brokerFlag
	case slices.ContainsFunc(sets, func(set string) bool { return strings.HasPrefix(set, "broker=") }):
		return ""
	case brokerFlag != "" && !f.onCommandLine("uri"):
		return brokerFlag
	default:
		return f.uriBroker()
	}
}

// addressesForBroker returns f with the addresses for the named broker. After `spillway stack env`, the
// environment has addresses of several brokers: $SPILLWAY_URI, and per-broker variables such as
// $SPILLWAY_JETSTREAM. An address of another broker is therefore ignored in the environment, but is
// an error on the command line.
func addressesForBroker(f serverFlags, name string, getenv func(string) string) (serverFlags, error) {
	uriBroker := f.uriBroker()
	if uriBroker == name || (uriBroker == "" && len(f.uris) > 0) { // the driver rejects an unknown scheme later
		return f, nil
	}
	if f.onCommandLine("uri") {
		return f, exit.InvalidUsagef("--uri is an address of %s, but the broker is %s; change one of them", uriBroker, name)
	}
	f.uris = nil
	if variable := variablePrefix + strings.ToUpper(name); getenv(variable) != "" {
		f.uris = splitList(getenv(variable))
		f.uriVariable = variable
	}
	return f, nil
}

// loginByPrecedence returns the user name, password and credentials file that override the login in the
// broker's URIs; "" overrides nothing. It drops values from the environment in favour of a more
// specific login: one on the command line, or one in the URI of a per-broker variable such as
// $SPILLWAY_KAFKA.
func (a *app) loginByPrecedence(f *serverFlags) (username, password, credentialsFile string, err error) {
	if password, err = a.brokerPassword(f); err != nil {
		return "", "", "", err
	}
	username = f.username
	credentialsFile = f.credentialsFile
	inURI := userIn(f.uris)
	_, hasPassword := inURI.Password()
	preferURILogin := inURI != nil && (f.uriVariable != "" || f.onCommandLine("uri"))
	hasLoginFlags := f.onCommandLine("username") || f.onCommandLine("password-file")
	if preferURILogin && !f.onCommandLine("username") {
		username = ""
	}
	if preferURILogin && !hasLoginFlags && (hasPassword || f.uriVariable != "") {
		password = ""
	}
	if (preferURILogin || hasLoginFlags) && !f.onCommandLine("credentials") {
		credentialsFile = ""
	}
	return username, password, credentialsFile, nil
}

// managementURLs returns the management API addresses for the broker. $SPILLWAY_MANAGEMENT belongs to
// $SPILLWAY_URI, so it is ignored if --uri names a different host.
func (f *serverFlags) managementURLs(getenv func(string) string) []string {
	envHosts := hostsOf(splitList(getenv(variablePrefix + "URI")))
	isEnvHost := func(host string) bool { return slices.Contains(envHosts, host) }
	namesOtherHost := f.onCommandLine("uri") && len(envHosts) > 0 && !slices.ContainsFunc(hostsOf(f.uris), isEnvHost)
	if f.sourceVariable("management") != "" && namesOtherHost {
		return nil
	}
	return f.management
}

// hostsOf returns the hosts of the URIs, without default AMQP ports, so that URIs of the same
// broker compare equal even if they differ in user or virtual host.
func hostsOf(uris []string) (hosts []string) {
	for _, uri := range uris {
		if u, err := url.Parse(uri); err == nil { // an invalid URI is reported when it is used
			hosts = append(hosts, strings.TrimSuffix(strings.TrimSuffix(u.Host, ":5672"), ":5671"))
		}
	}
	return hosts
}

// userIn returns the login in the first URI, or nil.
func userIn(uris []string) *url.Userinfo {
	if len(uris) == 0 {
		return nil
	}
	u, err := url.Parse(uris[0])
	if err != nil {
		return nil // reported when the URI is used
	}
	return u.User
}

// tlsOrigins names the flags and variables that hold TLS settings, or returns "" if there are none.
func (f *serverFlags) tlsOrigins() string {
	var origins []string
	for _, setting := range []struct{ flag, value string }{
		{"tls-ca", f.tls.CAFile}, {"tls-cert", f.tls.CertFile}, {"tls-key", f.tls.KeyFile}, {"tls-server-name", f.tls.ServerName},
	} {
		if setting.value != "" {
			origins = append(origins, f.originOf(setting.flag))
		}
	}
	return strings.Join(origins, ", ")
}

// brokerLogin returns the login that overrides the one in the broker's addresses. A login in a
// --uri on the command line overrides the environment, with a warning if they differ.
func (a *app) brokerLogin(f *serverFlags) (username, password, credentialsFile string, err error) {
	if username, password, credentialsFile, err = a.loginByPrecedence(f); err != nil {
		return "", "", "", err
	}
	if f.onCommandLine("uri") && loginIgnored(f, username, password, a.getenv("SPILLWAY_PASSWORD")) {
		a.warn("the login in --uri is used, not the one in the environment; to use that, remove the login from --uri")
	}
	return username, password, credentialsFile, nil
}

// loginIgnored reports whether the environment has a login that is not used and differs from the
// one in the URI. username and password are the results of loginByPrecedence.
func loginIgnored(f *serverFlags, username, password, envPassword string) bool {
	inURI := userIn(f.uris)
	if inURI == nil {
		return false
	}
	if username == "" && f.username != "" && f.username != inURI.Username() {
		return true
	}
	uriPassword, _ := inURI.Password()
	hasOtherPassword := envPassword != "" && envPassword != uriPassword
	return password == "" && (f.sourceVariable("password-file") != "" || hasOtherPassword)
}
