package postgres

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"spillway/internal/sys/address"
)

// maskedSecret replaces a secret, as in net/url.
const maskedSecret = "xxxxx"

// unreadableAddress replaces an address that cannot be parsed, since a secret may be anywhere in it.
const unreadableAddress = "(an unreadable PostgreSQL address)"

// secretParams are the parameters of a URI that hold secrets.
var secretParams = [...]string{"password", "sslpassword"}

// Redact returns the address with its passwords masked, for display and files. A keyword/value
// string is reduced to host, port, user and dbname. An unparsable address becomes a fixed phrase.
func Redact(uri string) string {
	if !isURL(uri) {
		return redactKeywords(uri)
	}
	u, err := url.Parse(uri)
	if err != nil || address.NeedsEscaping(uri) {
		return unreadableAddress
	}
	query := queryParams(u)
	for _, name := range secretParams {
		if query.Has(name) {
			query.Set(name, maskedSecret)
			u.RawQuery = rawQuery(query)
		}
	}
	return u.Redacted()
}

func redactKeywords(dsn string) string {
	c, err := pgconn.ParseConfig(dsn)
	if err != nil {
		return unreadableAddress
	}
	return "host=" + c.Host + " port=" + strconv.Itoa(int(c.Port)) + " user=" + c.User + " dbname=" + c.Database
}

// queryParams returns the query parameters of a URI as libpq and pgx read them: + is literal, not a
// space.
func queryParams(u *url.URL) url.Values {
	settings, _ := url.ParseQuery(strings.ReplaceAll(u.RawQuery, "+", "%2B"))
	return settings
}

// rawQuery is the inverse of queryParams: it encodes a space as %20, not as +.
func rawQuery(settings url.Values) string {
	return strings.ReplaceAll(settings.Encode(), "+", "%20")
}

// checkForm rejects addresses that the driver would misread, and so connect to the wrong server or
// reveal a password. These include the schemes of frameworks, such as jdbc:postgresql:// and
// postgresql+asyncpg://.
func checkForm(uri string) error {
	before, _, hasScheme := strings.Cut(uri, "://")
	_, err := url.Parse(uri)
	switch {
	case isURL(uri) && (err != nil || address.NeedsEscaping(uri)): // not wrapped: the parser's error would quote the password
		return fmt.Errorf("%w: it cannot be parsed; check its port, and %s", ErrBadURI, address.Hint)
	case !isURL(uri) && hasScheme && !strings.Contains(before, "="):
		return fmt.Errorf("%w: want postgres://user@host:port/database, or host=... dbname=...; other forms are not supported", ErrBadURI)
	default:
		return nil
	}
}

func isURL(uri string) bool {
	return strings.HasPrefix(uri, "postgres://") || strings.HasPrefix(uri, "postgresql://")
}

// Hosts returns the distinct network hosts of an address, in order, for the caller to check against
// its allow list. Unix sockets are always local and are omitted, so the list may be empty. The
// error wraps ErrBadURI.
func Hosts(uri string) ([]string, error) {
	if err := checkForm(uri); err != nil {
		return nil, err
	}
	c, err := pgconn.ParseConfig(uri)
	if err != nil {
		return nil, badURI(uri, err)
	}
	var hosts []string
	for _, host := range configuredHosts(c) {
		if !isSocket(host) && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts, nil
}

func configuredHosts(c *pgconn.Config) []string {
	hosts := []string{c.Host}
	for _, f := range c.Fallbacks {
		hosts = append(hosts, f.Host)
	}
	return hosts
}

// isSocket reports whether a host is a Unix socket directory or an abstract socket.
func isSocket(host string) bool { return strings.HasPrefix(host, "/") || strings.HasPrefix(host, "@") }

// serverName describes the server for a message: "PostgreSQL at host:port".
func serverName(uri string) string {
	c, err := pgconn.ParseConfig(uri)
	if err != nil {
		return "PostgreSQL at " + unreadableAddress
	}
	if isSocket(c.Host) {
		return "PostgreSQL at socket " + c.Host
	}
	return "PostgreSQL at " + net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
}

// userAndDatabase returns the user and the database that the address names.
func userAndDatabase(uri string) (user, database string) {
	c, err := pgconn.ParseConfig(uri)
	if err != nil {
		return "", ""
	}
	return c.User, cmp.Or(c.Database, c.User) // the database defaults to the user's name
}
