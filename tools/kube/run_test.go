package kube

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// ownProfile is a short run that tolerates a busy machine.
const ownProfile = `name: own
load: {rate: 200, duration: 3s}
expect: {busy_machine: true}
`

// TestTheManifestsGiveARunItsVerdict runs the Jobs twice, following docs/reference/servers.md: a passing
// run with a custom profile, and one that misses a threshold.
func TestTheManifestsGiveARunItsVerdict(t *testing.T) {
	t.Parallel()
	access := startServers(t)
	c := startCluster(t)
	n := startNode(t, c.client)

	passed := c.run(access, map[string]string{
		"SPILLWAY_PROFILE=steady":                 "SPILLWAY_PROFILE=profiles/own.yaml",
		"# - {name: profiles, files: [own.yaml]}": "- {name: profiles, files: [own.yaml]}",
	})
	c.kubectl("wait", "job", "--all", "--for=condition=complete", "--timeout=1m")
	passed.expect(t, "0", "PASS  own: every one of 600 messages is accounted for",
		"spillway-load-0 (load) joined", "spillway-load-1 (load) joined", "spillway-load-2 (load) joined",
		"spillway-work-0 (work) joined", "spillway-work-1 (work) joined")
	c.checkService()
	if files, err := filepath.Glob(filepath.Join(n.claim("results"), "*", "result.json")); len(files) != 1 {
		t.Errorf("the claim has the results %q, want one (%v)", files, err)
	}

	missed := c.run(access, map[string]string{"SPILLWAY_PROFILE=steady": `SPILLWAY_PROFILE=steady
      - SPILLWAY_RATE=200
      - SPILLWAY_DURATION=3s
      - SPILLWAY_SET=thresholds=[messages.applied==1], expect.busy_machine=true`})
	// A failed Job is never retried. One that will be retried is not marked as failed yet.
	c.kubectl("wait", "job/spillway", "--for=condition=failed", "--timeout=30s")
	missed.expect(t, "3", "FAIL  steady: threshold messages.applied==1 was missed: 600", "600 offered, 600 applied; 0 lost, 0 duplicated, 0 parked")
}

// startServers starts RabbitMQ and PostgreSQL, and returns the access.env lines with their
// addresses.
func startServers(t *testing.T) string {
	t.Helper()
	// The default socket may belong to a stack outside the namespaces, which is unreachable from
	// here.
	cmd := exec.CommandContext(t.Context(), "bin/spillway", "stack", "up", "--json", "--services", "rabbitmq,postgres", "--socket", filepath.Join(t.TempDir(), "stack"))
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it removes their data
	cmd.WaitDelay = time.Minute
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	var state struct {
		Addresses struct{ AMQP, Management, Postgres string }
	}
	if err := json.NewDecoder(out).Decode(&state); err != nil {
		t.Fatalf("start the servers: %v", err)
	}
	return fmt.Sprintf("SPILLWAY_URI=%s\nSPILLWAY_MANAGEMENT=%s\nSPILLWAY_POSTGRES=%s\n", state.Addresses.AMQP, state.Addresses.Management, state.Addresses.Postgres)
}

// seen is what a user sees of a run.
type seen struct{ log, exitCode string }

// run applies the manifests and returns when the lead has ended.
func (c *cluster) run(access string, changes map[string]string) (s seen) {
	c.t.Helper()
	folder := c.manifests(access, changes)
	c.kubectl("delete", "jobs", "--all", "--cascade=foreground", "--timeout=1m")
	c.kubectl("apply", "-k", folder)
	c.await("the log of the lead", func() (err error) { // until its container has started
		if s.log, err = c.try("logs", "--follow", "job/spillway"); err == nil && s.log == "" {
			err = errors.New("it is empty")
		}
		return err
	})
	const exitCode = "jsonpath={.items[*].status.containerStatuses[0].state.terminated.exitCode}"
	c.await("the exit code of the lead", func() (err error) {
		if s.exitCode, err = c.try("get", "pods", "--selector", "job-name=spillway", "--output", exitCode); err == nil && s.exitCode == "" {
			err = errors.New("it has not ended")
		}
		return err
	})
	c.t.Log(s.log)
	return s
}

// manifests returns a copy of deploy/kubernetes with access to the servers, edited as its comments
// describe.
func (c *cluster) manifests(access string, changes map[string]string) string {
	c.t.Helper()
	folder := c.t.TempDir()
	kustomization := filepath.Join(folder, "kustomization.yaml")
	err := os.CopyFS(folder, os.DirFS("deploy/kubernetes"))
	text, unread := os.ReadFile(kustomization)
	changed := string(text)
	for from, to := range changes {
		if strings.Count(changed, from) != 1 {
			c.t.Fatalf("kustomization.yaml has to have %q once:\n%s", from, changed)
		}
		changed = strings.Replace(changed, from, to, 1)
	}
	access += "SPILLWAY_JOIN_TIMEOUT=1m\nSPILLWAY_TOKEN=" + rand.Text() + rand.Text() + "\n"
	err = errors.Join(err, unread,
		os.WriteFile(kustomization, []byte(changed), 0o600),
		os.WriteFile(filepath.Join(folder, "own.yaml"), []byte(ownProfile), 0o600),
		os.WriteFile(filepath.Join(folder, "access.env"), []byte(access), 0o600))
	if err != nil {
		c.t.Fatal(err)
	}
	return folder
}

// checkService checks the Service's selector. The node ignores it, because all pods share one
// address.
func (c *cluster) checkService() {
	c.t.Helper()
	pods := c.client.Pods("spillway")
	service, err := c.client.Services("spillway").Get(c.t.Context(), "spillway", metav1.GetOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
	found, err := pods.List(c.t.Context(), metav1.ListOptions{LabelSelector: labels.FormatLabels(service.Spec.Selector)})
	if err != nil {
		c.t.Fatal(err)
	}
	if len(found.Items) != 1 || found.Items[0].Labels["job-name"] != "spillway" {
		c.t.Errorf("the Service selects %d pods by %v, want the lead alone", len(found.Items), service.Spec.Selector)
	}
}

func (s seen) expect(t *testing.T, exitCode string, words ...string) {
	t.Helper()
	if s.exitCode != exitCode {
		t.Errorf("the pods of the lead have ended with exit code %q, want %q", s.exitCode, exitCode)
	}
	for _, w := range words {
		if !strings.Contains(s.log, w) {
			t.Errorf("kubectl logs job/spillway lacks %q", w)
		}
	}
}
