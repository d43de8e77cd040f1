package kube

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	client "k8s.io/client-go/kubernetes/typed/core/v1"
)

const nodeName = "node"

// node runs all pods, replacing the scheduler and the kubelet. It implements only what spillway's
// manifests need. Memory limits and network policies are not enforced.
type node struct {
	client  client.CoreV1Interface
	folder  string         // has a subdirectory for each pod and each claim
	running sync.WaitGroup // the watch, and containers
	ended   sync.Map       // names of pods whose container has exited, so their logs are complete
}

// startNode registers a node with the cluster, and runs every new pod.
func startNode(t *testing.T, client client.CoreV1Interface) *node {
	t.Helper()
	n := &node{client: client, folder: t.TempDir()}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /containerLogs/{namespace}/{pod}/{container}", n.serveLog)
	kubelet := httptest.NewTLSServer(routes)
	t.Cleanup(kubelet.Close)
	port := kubelet.Listener.Addr().(*net.TCPAddr).Port
	_, err := client.Nodes().Create(t.Context(), &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: nodeName},
		Status: corev1.NodeStatus{
			Addresses:       []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "127.0.0.1"}},
			DaemonEndpoints: corev1.NodeDaemonEndpoints{KubeletEndpoint: corev1.DaemonEndpoint{Port: int32(port)}},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		t.Fatalf("make a node: %v", err)
	}
	pods, err := client.Pods("").Watch(t.Context(), metav1.ListOptions{ResourceVersion: "0"}) // immediately, even with an old etcd
	if err != nil {
		t.Fatalf("watch pods: %v", err)
	}
	t.Cleanup(n.running.Wait)
	n.running.Go(func() {
		for event := range pods.ResultChan() {
			if p, ok := event.Object.(*corev1.Pod); ok && event.Type == watch.Added {
				n.running.Go(func() {
					if err := n.run(t.Context(), p); err != nil && t.Context().Err() == nil {
						t.Errorf("run %s: %v", p.Name, err)
					}
				})
			}
		}
	})
	return n
}

// run binds a pod, runs its container, and reports its status to the cluster.
func (n *node) run(ctx context.Context, p *corev1.Pod) error {
	here := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: p.Name}, Target: corev1.ObjectReference{Kind: "Node", Name: nodeName}}
	if err := n.client.Pods(p.Namespace).Bind(ctx, here, metav1.CreateOptions{}); err != nil {
		return err
	}
	c, err := n.container(ctx, p)
	if err != nil {
		return err
	}
	cmd, err := c.command(ctx)
	if err != nil {
		return err
	}
	log, err := os.Create(n.log(p.Name))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	told := n.tell(ctx, p, corev1.PodRunning, corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}})
	_ = cmd.Wait() // the process state has the result
	n.ended.Store(p.Name, true)
	code, phase := cmd.ProcessState.ExitCode(), corev1.PodSucceeded
	if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
		code = 128 + int(status.Signal())
	}
	if code != 0 {
		phase = corev1.PodFailed
	}
	end := &corev1.ContainerStateTerminated{ExitCode: int32(code), FinishedAt: metav1.Now()}
	return errors.Join(told, n.tell(ctx, p, phase, corev1.ContainerState{Terminated: end}))
}

func (n *node) tell(ctx context.Context, p *corev1.Pod, phase corev1.PodPhase, state corev1.ContainerState) error {
	c := p.Spec.Containers[0]
	patch, err := json.Marshal(map[string]any{"status": corev1.PodStatus{
		Phase:             phase,
		ContainerStatuses: []corev1.ContainerStatus{{Name: c.Name, Image: c.Image, Ready: state.Running != nil, State: state}},
	}})
	if err != nil {
		return err
	}
	_, err = n.client.Pods(p.Namespace).Patch(ctx, p.Name, types.MergePatchType, patch, metav1.PatchOptions{}, "status")
	return err
}

// log returns the path of a pod's container log.
func (n *node) log(pod string) string { return filepath.Join(n.folder, pod, "log") }

// serveLog handles the API server's requests for `kubectl logs`.
func (n *node) serveLog(w http.ResponseWriter, r *http.Request) {
	pod := r.PathValue("pod")
	log, err := os.Open(n.log(pod))
	if errors.Is(err, os.ErrNotExist) {
		http.Error(w, "the container is waiting to start", http.StatusBadRequest)
		return
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer log.Close()
	for {
		_, ended := n.ended.Load(pod) // checked before the rest is read
		_, err := io.Copy(w, log)
		err = errors.Join(err, http.NewResponseController(w).Flush())
		if ended || err != nil || r.FormValue("follow") != "true" {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}
