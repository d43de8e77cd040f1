package kube

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/keyutil"
)

// cluster is a Kubernetes control plane without a node.
type cluster struct {
	t      *testing.T
	folder string // files that its servers write
	client client.CoreV1Interface
}

const apiServer = "https://127.0.0.1:6443"

// startCluster starts etcd, the API server, the Job controller and the garbage collector.
func startCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{t: t, folder: t.TempDir()}
	token := rand.Text()
	key, err := keyutil.MakeEllipticPrivateKeyPEM()
	if err != nil {
		t.Fatal(err)
	}
	accounts, certificate := c.write("accounts.pem", string(key)), filepath.Join(c.folder, "apiserver.crt")
	kubeconfig := c.write("kubeconfig", fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin, namespace: spillway}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: admin, user: {token: %q}}]
`, apiServer, certificate, token))

	c.serve("etcd", "--data-dir", filepath.Join(c.folder, "etcd"), "--unsafe-no-fsync")
	c.serve("kube-apiserver", "--etcd-servers", "http://127.0.0.1:2379", "--bind-address", "127.0.0.1", "--cert-dir", c.folder,
		"--token-auth-file", c.write("tokens.csv", token+",admin,1,system:masters\n"),
		// It refuses to advertise 127.0.0.1. No pod uses the address.
		"--advertise-address", "10.0.0.1", "--endpoint-reconciler-type", "none",
		// Service accounts need another controller, and the pods do not use them.
		"--disable-admission-plugins", "ServiceAccount", "--service-account-issuer", apiServer,
		"--service-account-key-file", accounts, "--service-account-signing-key-file", accounts)
	c.await("the API server", func() error {
		_, err := c.try("get", "--raw", "/readyz")
		return err
	})
	c.serve("kube-controller-manager", "--kubeconfig", kubeconfig, "--controllers", "job-controller,garbage-collector-controller",
		"--leader-elect=false", "--secure-port=0")

	c.client, err = client.NewForConfig(&rest.Config{
		Host: apiServer, BearerToken: token, TLSClientConfig: rest.TLSClientConfig{CAFile: certificate}, QPS: -1, // unlimited
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *cluster) write(name, text string) string {
	c.t.Helper()
	path := filepath.Join(c.folder, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// serve starts a server, and stops it when the test ends. If the test fails, it logs the server's
// last output.
func (c *cluster) serve(name string, args ...string) {
	c.t.Helper()
	var said bytes.Buffer
	cmd := exec.CommandContext(c.t.Context(), name, args...)
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		_ = cmd.Wait() // it was killed
		if c.t.Failed() {
			c.t.Logf("%s said last:\n%s", name, said.Bytes()[max(0, said.Len()-2000):])
		}
	})
}

// try returns the output of a kubectl command.
func (c *cluster) try(args ...string) (string, error) {
	cmd := exec.CommandContext(c.t.Context(), "kubectl", args...)
	cmd.Env = append(os.Environ(), "HOME="+c.folder, "KUBECONFIG="+filepath.Join(c.folder, "kubeconfig"))
	var problem bytes.Buffer
	cmd.Stderr = &problem
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, problem.String())
	}
	return string(out), err
}

// kubectl is try for a command that must succeed.
func (c *cluster) kubectl(args ...string) string {
	c.t.Helper()
	out, err := c.try(args...)
	if err != nil {
		c.fail(err)
	}
	return out
}

// await polls for up to a minute until there is no error.
func (c *cluster) await(what string, ask func() error) {
	c.t.Helper()
	end := time.Now().Add(time.Minute)
	for {
		err := ask()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			c.fail(fmt.Errorf("%s is not there after a minute: %w", what, err))
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// fail ends the test, and logs the cluster's state.
func (c *cluster) fail(err error) {
	c.t.Helper()
	objects, silence := c.try("get", "jobs,pods,events")
	c.t.Fatal(errors.Join(err, silence), "\n"+objects)
}
