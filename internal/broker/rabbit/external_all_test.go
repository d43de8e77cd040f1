//go:build all

package rabbit_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/tlstest"
)

// listenForCertificates opens a TLS listener that takes the user name from the client certificate's
// common name, and returns its address.
func listenForCertificates(t *testing.T, server *stack.Stack, a *tlstest.Authority) string {
	t.Helper()
	dir := must.Get(os.MkdirTemp("", "certificates"))(t) // the server runs as another user, who cannot enter t.TempDir
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	must.Do(t, os.Chmod(dir, 0o777))
	cert, key := a.Issue(t, "127.0.0.1")
	for name, from := range map[string]string{"ca": a.File, "cert": cert, "key": key} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), must.Get(os.ReadFile(from))(t), 0o644))
	}
	must.Do(t, server.Eval(t.Context(), stack.RabbitMQ, fmt.Sprintf(`
		[true = code:add_path(filename:join(D, "ebin")) || D <- filelib:wildcard(filename:join(filename:dirname(code:lib_dir(rabbit)), "rabbitmq_auth_mechanism_ssl-*"))],
		ok = rabbit_registry:register(auth_mechanism, <<"EXTERNAL">>, rabbit_auth_mechanism_ssl),
		application:set_env(rabbit, auth_mechanisms, ['PLAIN', 'EXTERNAL']),
		application:set_env(rabbit, ssl_cert_login_from, common_name),
		Options = [{cacertfile, "%[1]s/ca"}, {certfile, "%[1]s/cert"}, {keyfile, "%[1]s/key"}, {verify, verify_peer}, {fail_if_no_peer_cert, true}],
		application:set_env(rabbit, ssl_options, Options),
		ok = rabbit_networking:start_ssl_listener({"127.0.0.1", 0}, rabbit_networking:ensure_ssl(), 1, 1),
		[Port] = [P || #{transport := ranch_ssl, port := P} <- maps:values(ranch:info())],
		ok = file:write_file("%[1]s/port", integer_to_list(Port)), file:change_mode("%[1]s/port", 8#644).`, dir)))
	return "127.0.0.1:" + string(must.Get(os.ReadFile(filepath.Join(dir, "port")))(t))
}

func TestLoginByCertificate(t *testing.T) {
	t.Parallel()
	server := ownServer(t)
	a := tlstest.New(t)
	uri := "amqps://spillway:wrong@" + listenForCertificates(t, server, a) + "/?auth_mechanism=EXTERNAL"
	for user, want := range map[string]error{"spillway": nil, "stranger": broker.ErrLoginRefused} {
		cert, key := a.Issue(t, user)
		d := must.Get(rabbit.New(rabbit.Config{URIs: []string{uri}, TLS: rabbit.TLS{CAFile: a.File, CertFile: cert, KeyFile: key}, DialTimeout: rabbittest.Timeout}))(t)
		if _, _, err := d.Server(t.Context()); !errors.Is(err, want) || (err != nil && !strings.Contains(err.Error(), "certificate")) {
			t.Errorf("certificate of %s: got %v, want %v", user, err, want)
		}
		if !strings.HasSuffix(d.URL().String(), "?auth_mechanism=EXTERNAL") {
			t.Errorf("a user's service would get %s, without the mechanism", d.URL().Redacted())
		}
	}
}
