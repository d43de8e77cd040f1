package postgres

import (
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// AddressOf returns a libpq URI for the named database on the server that uri points to. It is
// meant for external clients, which share neither spillway's environment nor its working directory,
// so it includes the credentials and all TLS settings.
func AddressOf(uri, name string) (*url.URL, error) {
	c, err := pgconn.ParseConfig(uri)
	if err != nil {
		return nil, badURI(uri, err)
	}
	u := &url.URL{Scheme: "postgresql", User: url.UserPassword(c.User, c.Password), Path: "/" + name} // SQLAlchemy rejects postgres://
	settings := tlsSettings(uri)
	port := strconv.Itoa(int(c.Port))
	if isSocket(c.Host) { // few drivers accept a socket as the URI's host
		settings.Set("host", c.Host)
		settings.Set("port", port)
	} else {
		u.Host = net.JoinHostPort(c.Host, port)
	}
	u.RawQuery = rawQuery(settings)
	return u, nil
}

// VerifiesHostname reports whether a client that uses an address from AddressOf checks the host
// against the server's certificate.
func VerifiesHostname(address *url.URL) bool {
	settings := address.Query()
	return settings.Get("sslmode") == "verify-full" || settings.Get("sslrootcert") == systemRoots
}

// tlsKeys are libpq's TLS parameters, each with the environment variable that applies if an address
// omits it.
var tlsKeys = []struct {
	name, variable string
	isFile         bool
}{
	{"sslmode", "PGSSLMODE", false},
	{"sslnegotiation", "PGSSLNEGOTIATION", false},
	{"sslrootcert", "PGSSLROOTCERT", true},
	{"sslcert", "PGSSLCERT", true},
	{"sslkey", "PGSSLKEY", true},
	{"sslpassword", "PGSSLPASSWORD", false},
}

// systemRoots is the sslrootcert value that selects the system's CAs instead of a file. It implies
// sslmode verify-full.
const systemRoots = "system"

// tlsSettings returns the TLS parameters of an address, with defaults from the environment. File
// paths are made absolute.
func tlsSettings(uri string) url.Values {
	params := parameters(uri)
	settings := url.Values{}
	for _, key := range tlsKeys {
		value, ok := params[key.name]
		if !ok {
			value = os.Getenv(key.variable)
		}
		namesFile := key.isFile && value != "" && value != systemRoots
		if abs, err := filepath.Abs(value); err == nil && namesFile {
			value = abs
		}
		if value != "" {
			settings.Set(key.name, value)
		}
	}
	if settings.Get("sslmode") == "disable" { // TLS settings from the environment are then meant for another server
		return url.Values{"sslmode": {"disable"}}
	}
	return settings
}

// keywordSetting matches one setting of a keyword/value string: host=h sslrootcert='a file'.
var (
	keywordSetting = regexp.MustCompile(`(?s)(\w+)\s*=\s*('(?:[^'\\]|\\.)*'|(?:[^\s\\]|\\.)*)`)
	escapedChar    = regexp.MustCompile(`(?s)\\(.)`)
)

// parameters returns the settings of an address in either form, URI or keyword/value string. The
// driver must have accepted the address, since errors are not reported. The last value of a name
// wins.
func parameters(uri string) map[string]string {
	params := map[string]string{}
	if !isURL(uri) {
		for _, found := range keywordSetting.FindAllStringSubmatch(uri, -1) {
			value := found[2]
			if strings.HasPrefix(value, "'") {
				value = value[1 : len(value)-1]
			}
			params[found[1]] = escapedChar.ReplaceAllString(value, "$1")
		}
		return params
	}
	u, err := url.Parse(uri)
	if err != nil {
		return params
	}
	for name, values := range queryParams(u) {
		params[name] = values[len(values)-1]
	}
	if _, ok := params["sslmode"]; !ok && params["ssl"] == "true" { // JDBC's parameter, which libpq accepts in URIs
		params["sslmode"] = "require"
	}
	return params
}
