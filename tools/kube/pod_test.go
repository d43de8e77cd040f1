package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Settings from the Dockerfile of spillway's image, which contains only the binary.
const (
	program    = "/spillway"
	workFolder = "/work"
)

// container builds a pod's container from the pod and the objects that it refers to.
func (n *node) container(ctx context.Context, p *corev1.Pod) (container, error) {
	spec, user := p.Spec.Containers[0], p.Spec.SecurityContext
	if user == nil || user.RunAsUser == nil || user.RunAsGroup == nil || user.FSGroup == nil {
		return container{}, errors.New("runAsUser, runAsGroup and fsGroup have to be set")
	}
	c := container{
		Root: filepath.Join(n.folder, p.Name, "root"),
		Host: cmp.Or(p.Spec.Hostname, p.Name), // an indexed Job sets the first
		User: int(*user.RunAsUser), Groups: []int{int(*user.RunAsGroup), int(*user.FSGroup)},
	}
	if s := spec.SecurityContext; s != nil && s.ReadOnlyRootFilesystem != nil {
		c.ReadOnly = *s.ReadOnlyRootFilesystem
	}
	env, err := n.environment(ctx, p.Namespace, spec)
	if err != nil {
		return c, err
	}
	values := []string{}
	for name, value := range env {
		c.Env = append(c.Env, name+"="+value)
		values = append(values, "$("+name+")", value)
	}
	c.Args = []string{program}
	for _, arg := range spec.Args {
		c.Args = append(c.Args, strings.NewReplacer(values...).Replace(arg))
	}
	if err := os.MkdirAll(filepath.Join(c.Root, workFolder), 0o755); err != nil {
		return c, err
	}
	c.Mounts, err = n.mounts(ctx, p)
	return c, err
}

// environment returns the variables of a container, including the image's.
func (n *node) environment(ctx context.Context, namespace string, spec corev1.Container) (map[string]string, error) {
	env := map[string]string{"HOME": workFolder}
	for _, from := range spec.EnvFrom {
		if from.ConfigMapRef != nil {
			m, err := n.client.ConfigMaps(namespace).Get(ctx, from.ConfigMapRef.Name, metav1.GetOptions{})
			if err != nil {
				return nil, err
			}
			maps.Copy(env, m.Data)
		}
		if from.SecretRef != nil {
			s, err := n.client.Secrets(namespace).Get(ctx, from.SecretRef.Name, metav1.GetOptions{})
			if err != nil {
				return nil, err
			}
			for name, value := range s.Data {
				env[name] = string(value)
			}
		}
	}
	return env, nil
}

// mounts returns the image, the pod's volumes, and the mounts that every container has.
func (n *node) mounts(ctx context.Context, p *corev1.Pod) ([]mount, error) {
	image, err := filepath.Abs("bin/spillway")
	if err != nil {
		return nil, err
	}
	hosts := filepath.Join(n.folder, p.Name, "hosts")
	if err := n.writeHosts(ctx, p.Namespace, hosts); err != nil {
		return nil, err
	}
	all := []mount{{image, program}, {"/dev", "/dev"}, {hosts, "/etc/hosts"}}
	folders := map[string]string{}
	for _, v := range p.Spec.Volumes {
		if folders[v.Name], err = n.volume(ctx, p, v); err != nil {
			return nil, fmt.Errorf("volume %s: %w", v.Name, err)
		}
	}
	for _, m := range p.Spec.Containers[0].VolumeMounts {
		all = append(all, mount{folders[m.Name], m.MountPath})
	}
	return all, nil
}

// writeHosts lists the Services in a hosts file, instead of running a DNS server. All pods share
// one address.
func (n *node) writeHosts(ctx context.Context, namespace, path string) error {
	services, err := n.client.Services(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	line := "127.0.0.1 localhost"
	for _, s := range services.Items {
		line += " " + s.Name
	}
	return os.WriteFile(path, []byte(line+"\n"), 0o644)
}

// claim returns the directory of a claim, which outlives the pods.
func (n *node) claim(name string) string { return filepath.Join(n.folder, "claims", name) }

// volume populates a volume's directory and returns it. Its group is the pod's fsGroup.
func (n *node) volume(ctx context.Context, p *corev1.Pod, v corev1.Volume) (string, error) {
	folder, files := filepath.Join(n.folder, p.Name, "volumes", v.Name), map[string]string{}
	if c := v.PersistentVolumeClaim; c != nil {
		folder = n.claim(c.ClaimName)
		if _, err := n.client.PersistentVolumeClaims(p.Namespace).Get(ctx, c.ClaimName, metav1.GetOptions{}); err != nil {
			return "", err
		}
	}
	if c := v.ConfigMap; c != nil {
		m, err := n.client.ConfigMaps(p.Namespace).Get(ctx, c.Name, metav1.GetOptions{})
		if optional := c.Optional != nil && *c.Optional; err != nil && !(optional && apierrors.IsNotFound(err)) {
			return "", err
		}
		files = m.Data
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return "", err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644); err != nil {
			return "", err
		}
	}
	return folder, errors.Join(os.Chown(folder, 0, int(*p.Spec.SecurityContext.FSGroup)), os.Chmod(folder, 0o775))
}
