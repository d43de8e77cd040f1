package postgres_test

import (
	"crypto/tls"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/tlstest"
)

func TestAddressOf_includesLoginAndTLS(t *testing.T) {
	t.Parallel()
	a := tlstest.New(t)
	certFile, keyFile := a.Issue(t, "client")
	secure := url.Values{"sslmode": {"verify-full"}, "sslrootcert": {a.File}, "sslcert": {certFile}, "sslkey": {keyFile}}
	keywords := "sslmode = verify-full sslrootcert='" + a.File + "' sslcert=" + certFile + " sslkey=" + keyFile
	for uri, want := range map[string]string{
		"postgres://u:p%2F@h/old?sslmode=disable&pool_max_conns=4": "postgresql://u:p%2F@h:5432/new?sslmode=disable",
		"postgres://u:p@h:1/old?" + secure.Encode():                "postgresql://u:p@h:1/new?" + secure.Encode(),
		"host=h port=1 user=u password=p dbname=old " + keywords:   "postgresql://u:p@h:1/new?" + secure.Encode(),
		`host=h user=u password='a \'b sslmode=disable' `:          "postgresql://u:a%20%27b%20sslmode=disable@h:5432/new",
		"postgres://u:p@h/old?ssl=true":                            "postgresql://u:p@h:5432/new?sslmode=require",
		"postgres://u:p@h/old?sslrootcert=system":                  "postgresql://u:p@h:5432/new?sslrootcert=system",
		"host=/run/pg user=u password=p":                           "postgresql://u:p@/new?host=%2Frun%2Fpg&port=5432",
	} {
		got, err := postgres.AddressOf(uri, "new")
		if err != nil || got.String() != want {
			t.Errorf("%s gives %s, %v; want %s", uri, got, err, want)
			continue
		}
		given := must.Get(pgconn.ParseConfig(uri))(t)
		if read, err := pgconn.ParseConfig(got.String()); err != nil || read.Password != given.Password || read.Host != given.Host || (read.TLSConfig == nil) != (given.TLSConfig == nil) {
			t.Errorf("%s is read as another one than %s: %v", got, uri, err)
		}
	}
}

// TestAddressOf_includesTLSFromEnvironment matters because a service does not inherit our
// environment, and may run in another directory.
func TestAddressOf_includesTLSFromEnvironment(t *testing.T) {
	file := tlstest.New(t).File
	folder := filepath.Dir(file)
	t.Chdir(folder)
	spaced := "the authority.pem"
	must.Do(t, os.Rename(file, filepath.Join(folder, spaced)))
	t.Setenv("PGSSLMODE", "verify-ca")
	t.Setenv("PGSSLROOTCERT", spaced)
	got, err := postgres.AddressOf("postgres://u:p@h/old?sslmode=verify-full", "new")
	if err != nil || got.Query().Get("sslmode") != "verify-full" || got.Query().Get("sslrootcert") != filepath.Join(folder, spaced) {
		t.Fatalf("%s, %v; want the mode of the address, and the whole path of the file", got, err)
	}
	if strings.Contains(got.RawQuery, "+") {
		t.Errorf("libpq would read %s with a + in the name", got)
	}
	if got, err = postgres.AddressOf("postgres://u:p@h/old?sslmode=disable", "new"); err != nil || got.RawQuery != "sslmode=disable" {
		t.Errorf("%s, %v; want nothing of the environment where there is no TLS", got, err)
	}
}

func TestOpen_tls(t *testing.T) {
	t.Parallel()
	a := tlstest.New(t)
	uri := fakeTLSServer(t, a.Server(t, "127.0.0.1"))
	t.Run("a server that the CA vouches for is taken", func(t *testing.T) {
		t.Parallel()
		postgrestest.Open(t, postgres.Config{URI: uri + "?sslmode=verify-full&sslrootcert=" + a.File})
	})
	t.Run("a server that the CA does not know has answered", func(t *testing.T) {
		t.Parallel()
		wantRefusal(t, uri+"?sslmode=verify-full&sslrootcert="+tlstest.New(t).File, postgres.ErrHandshake, "x509", "certificates")
	})
}

// fakeTLSServer is fakeServer behind TLS, with a supported version. It returns the address without
// parameters.
func fakeTLSServer(t *testing.T, secure *tls.Config) string {
	t.Helper()
	l := listen(t)
	serve(t, l, func(conn net.Conn) {
		if _, err := pgproto3.NewBackend(conn, conn).ReceiveStartupMessage(); err != nil { // the SSLRequest
			_ = conn.Close()
			return
		}
		_, _ = conn.Write([]byte("S"))
		greet(tls.Server(conn, secure), version("18.0"))
	})
	return "postgres://u:hush@" + l.Addr().String() + "/d"
}
