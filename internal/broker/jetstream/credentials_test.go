package jetstream_test

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nkeys"

	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream"
	"spillway/internal/testutil/must"
)

const token = "aGVhZA.Ym9keQ.c2lnbmVk" // opaque to the client

// credentials returns a file as nsc writes it, and the public key of its user.
func credentials(t *testing.T) (file, public string) {
	t.Helper()
	user := must.Get(nkeys.CreateUser(nkeys.AlgEd25519))(t)
	seed := must.Get(user.Seed())(t)
	public = must.Get(user.PublicKey())(t)
	text := "-----BEGIN NATS USER JWT-----\n" + token + "\n------END NATS USER JWT------\n\n" +
		"-----BEGIN USER NKEY SEED-----\n" + string(seed) + "\n------END USER NKEY SEED------\n"
	return writeCreds(t, text), public
}

func writeCreds(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "user.creds")
	must.Do(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func TestCredentials_replaceUserAndPassword(t *testing.T) {
	t.Parallel()
	const nonce = "once"
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	received := make(chan string, 1)
	go func() { // a server that reads CONNECT and disconnects
		line := ""
		defer func() { received <- line }()
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		fmt.Fprintf(conn, `INFO {"server_id":"S","version":"2.12.0","max_payload":1048576,"headers":true,"auth_required":true,"nonce":%q}`+"\r\n", nonce)
		line, _ = bufio.NewReader(conn).ReadString('\n')
	}()
	file, public := credentials(t)
	b, err := jetstream.Open(jetstream.Config{
		URIs: []string{"nats://u:secret@" + listener.Addr().String()}, CredentialsFile: file, DialTimeout: brokertest.Timeout,
	}, jetstream.Options{})
	must.Do(t, err)
	defer b.Close()
	if _, _, err := b.ServerInfo(t.Context()); err == nil {
		t.Error("login succeeded although the server disconnected")
	}
	line := <-received
	var login struct{ JWT, Sig, User, Pass string }
	if err := json.Unmarshal([]byte(strings.TrimPrefix(line, "CONNECT ")), &login); err != nil {
		t.Fatalf("%v in %q", err, line)
	}
	signature := must.Get(base64.RawURLEncoding.DecodeString(login.Sig))(t)
	key := must.Get(nkeys.FromPublicKey(public))(t)
	if err := key.Verify([]byte(nonce), signature); err != nil || login.JWT != token || login.User+login.Pass != "" {
		t.Errorf("the login is %+v: %v", login, err)
	}
}

func TestCredentials_invalidFile(t *testing.T) {
	t.Parallel()
	valid, _ := credentials(t)
	text := must.Get(os.ReadFile(valid))(t)
	user, key, _ := strings.Cut(string(text), "\n\n")
	seed := strings.Split(key, "\n")[1]
	for name, file := range map[string]string{
		"no file":            filepath.Join(t.TempDir(), "none.creds"),
		"an empty one":       writeCreds(t, ""),
		"a user without key": writeCreds(t, user+"\n"),
		"a damaged JWT":      writeCreds(t, strings.Replace(string(text), token, "x", 1)),
		"a damaged seed":     writeCreds(t, seed[:len(seed)-4]+"\n"),
		"an account's seed":  writeCreds(t, string(must.Get(must.Get(nkeys.CreateAccount(nkeys.AlgEd25519))(t).Seed())(t))),
	} {
		_, err := jetstream.New(jetstream.Config{URIs: []string{"nats://127.0.0.1"}, CredentialsFile: file})
		if !errors.Is(err, jetstream.ErrCredentials) || strings.Contains(err.Error(), seed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
