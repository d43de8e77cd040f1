package postgres_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

// wantRefusal checks that opening the address fails with the sentinel, in one sentence and without
// the password.
func wantRefusal(t *testing.T, uri string, sentinel error, words ...string) {
	t.Helper()
	db, err := postgres.Open(t.Context(), postgres.Config{URI: uri, ConnectTimeout: postgrestest.Timeout})
	if err == nil {
		db.Close()
		t.Fatal("Open took it")
	}
	if !errors.Is(err, sentinel) {
		t.Fatalf("error is %q, want %q", err, sentinel)
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("%q does not say %q", err, word)
		}
	}
	if strings.Contains(err.Error(), "hush") || strings.Contains(err.Error(), "\n") {
		t.Errorf("%q is not one line without the password", err)
	}
}

func TestOpen_connectionRefused(t *testing.T) {
	t.Parallel()
	address := porttest.Closed(t)
	wantRefusal(t, "postgres://u:hush@"+address+"/d", postgres.ErrUnreachable, address, "refused") // rather than a timeout
}

func TestOpen_timeout(t *testing.T) {
	t.Parallel()
	l := listen(t) // the kernel accepts, but nothing responds
	_, err := postgres.Open(t.Context(), postgres.Config{
		URI: "postgres://u@" + l.Addr().String() + "/d?sslmode=disable", ConnectTimeout: 50 * time.Millisecond,
	})
	if !errors.Is(err, postgres.ErrUnreachable) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error is %v, want ErrUnreachable for want of an answer", err)
	}
}

// TestOpen_serverErrors covers responses that a healthy server does not send.
func TestOpen_serverErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		answer   pgproto3.BackendMessage
		sentinel error
		words    string
	}{
		{"a version below the oldest is too old", version("13.22 (Debian 13.22-1)"), postgres.ErrTooOld, `version "13.22`},
		{"a version that is no number is too old", version("unknown"), postgres.ErrTooOld, "use 14 or later"},
		{"a wrong password is a refused login", refusal("28P01"), postgres.ErrLoginRefused, "check user, password"},
		{"a client that pg_hba.conf shuts out is a refused login", refusal("28000"), postgres.ErrLoginRefused, "pg_hba.conf"},
		{"no right to connect is a missing right", refusal("42501"), postgres.ErrPermissionDenied, "GRANT CONNECT"},
		{"no connection left is a full server", refusal("53300"), postgres.ErrFull, "raise max_connections"},
		{"a parameter that the server does not know is the address's fault", refusal("42704"), postgres.ErrHandshake, "other parameters"},
		{"a server that is starting is not reached", refusal("57P03"), postgres.ErrUnreachable, "made up"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			wantRefusal(t, fakeServer(t, c.answer), c.sentinel, c.words)
		})
	}
}

func TestOpen_serverWithoutTLS(t *testing.T) {
	t.Parallel()
	l := listen(t)
	serve(t, l, func(conn net.Conn) {
		_, _ = pgproto3.NewBackend(conn, conn).ReceiveStartupMessage() // the SSLRequest
		_, _ = conn.Write([]byte("N"))
		_ = conn.Close()
	})
	wantRefusal(t, "postgres://u:hush@"+l.Addr().String()+"/d?sslmode=require", postgres.ErrHandshake, "TLS", "sslmode")
}

// TestOpen_errorNamesEnvironmentVariables is not parallel, since it sets them.
func TestOpen_errorNamesEnvironmentVariables(t *testing.T) {
	t.Setenv("PGSERVICE", "hush-service")
	t.Setenv("PGCONNECT_TIMEOUT", "10s")
	wantRefusal(t, "postgres://u:hush@"+porttest.Closed(t)+"/d", postgres.ErrBadURI, "$PGSERVICE", "$PGCONNECT_TIMEOUT")
}

func TestOpen_acceptsMinVersion(t *testing.T) {
	t.Parallel()
	db := postgrestest.Open(t, postgres.Config{URI: fakeServer(t, version("14.0"))})
	must.Do(t, db.Pool().Ping(t.Context()))
}

func TestOpen_schemaNameTooLong(t *testing.T) {
	t.Parallel()
	name := strings.Repeat("x", postgres.MaxSchemaBytes+1)
	_, err := postgres.Open(t.Context(), postgres.Config{URI: "postgres://h/d", Schema: name})
	if !errors.Is(err, postgres.ErrBadSchema) {
		t.Errorf("error is %v, want ErrBadSchema", err)
	}
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func version(v string) pgproto3.BackendMessage {
	return &pgproto3.ParameterStatus{Name: "server_version", Value: v}
}

func refusal(code string) pgproto3.BackendMessage {
	return &pgproto3.ErrorResponse{Severity: "FATAL", SeverityUnlocalized: "FATAL", Code: code, Message: "made up"}
}

// fakeServer responds to each connection's startup with the message, followed by a ready session
// unless it is an error. It returns the address, and stops when the test ends.
func fakeServer(t *testing.T, response pgproto3.BackendMessage) string {
	t.Helper()
	l := listen(t)
	serve(t, l, func(conn net.Conn) { greet(conn, response) })
	return "postgres://u:hush@" + l.Addr().String() + "/d?sslmode=disable"
}

// serve handles one connection after another until the test ends.
func serve(t *testing.T, l net.Listener, handle func(net.Conn)) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			handle(conn)
		}
	}()
	t.Cleanup(func() { _ = l.Close(); <-done })
}

// greet serves one session until the client ends it.
func greet(conn net.Conn, response pgproto3.BackendMessage) {
	defer func() { _ = conn.Close() }()
	backend := pgproto3.NewBackend(conn, conn)
	if _, err := backend.ReceiveStartupMessage(); err != nil {
		return
	}
	if _, refused := response.(*pgproto3.ErrorResponse); refused {
		backend.Send(response)
		_ = backend.Flush()
		return
	}
	backend.Send(&pgproto3.AuthenticationOk{})
	backend.Send(response)
	backend.Send(&pgproto3.BackendKeyData{ProcessID: 1, SecretKey: []byte{0, 0, 0, 1}})
	backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	receive(backend) // Terminate
}

// receive returns the client's next message, or nil once it has disconnected. It responds to pings:
// a pool sends one when connecting took over a second.
func receive(backend *pgproto3.Backend) pgproto3.FrontendMessage {
	for backend.Flush() == nil {
		message, err := backend.Receive()
		if err != nil {
			return nil
		}
		if _, ping := message.(*pgproto3.Query); !ping {
			return message
		}
		backend.Send(&pgproto3.EmptyQueryResponse{})
		backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	}
	return nil
}
