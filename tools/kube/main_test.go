// Package kube applies deploy/kubernetes as a user would, and checks what the user then sees. The
// cluster is small enough for any Linux machine and needs no container engine: etcd, the API server
// and the controllers are real, and a fake node starts each container as a process.
//
// `make lab STUDY=kube` runs it. It is a separate module, so that spillway has none of its dependencies.
package kube

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// TestMain is the entry point of three kinds of process: the initial one, the tests that it starts
// in namespaces, and each container.
func TestMain(m *testing.M) {
	var err error
	switch {
	case os.Getenv(containerVariable) != "":
		err = enterContainer()
	case os.Getpid() != 1:
		err = runApart()
	default:
		if err = furnish(); err == nil {
			os.Exit(m.Run())
		}
	}
	var tests *exec.ExitError // the tests have already reported the failure
	if err != nil && !errors.As(err, &tests) {
		fmt.Fprintln(os.Stderr, err)
	}
	if err != nil {
		os.Exit(1)
	}
}

// runApart re-executes this program in new PID, mount and network namespaces. That network has only
// 127.0.0.1, so every port is free and unreachable from outside. Everything that the tests start
// exits with them, and they exit with this process.
func runApart() error {
	if err := findPrograms(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	folder, err := os.MkdirTemp("", "kube-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	runtime.LockOSThread() // Pdeathsig is tied to the thread
	tests := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...)
	tests.Env = append(os.Environ(), "TMPDIR="+folder)
	tests.Stdout, tests.Stderr = os.Stdout, os.Stderr
	tests.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWPID | syscall.CLONE_NEWNET,
		Unshareflags: syscall.CLONE_NEWNS,
		Pdeathsig:    syscall.SIGKILL,
	}
	return tests.Run()
}

// findPrograms locates the Kubernetes binaries, also searching the directory in $KUBERNETES.
func findPrograms() error {
	if folder := os.Getenv("KUBERNETES"); folder != "" {
		folder, err := filepath.Abs(folder)
		if err == nil {
			err = os.Setenv("PATH", folder+":"+os.Getenv("PATH"))
		}
		if err != nil {
			return err
		}
	}
	missing := slices.DeleteFunc([]string{"etcd", "kube-apiserver", "kube-controller-manager", "kubectl"}, func(program string) bool {
		_, err := exec.LookPath(program)
		return err == nil
	})
	if len(missing) > 0 {
		return fmt.Errorf("not found: %s. Install kubernetes-server, kubernetes-client and etcd from conda-forge, or unpack the releases of Kubernetes and etcd, "+
			"and name their folder: make lab STUDY=kube KUBERNETES=/path/to/bin", strings.Join(missing, ", "))
	}
	if os.Geteuid() != 0 {
		return errors.New("containers need root rights: sudo KUBERNETES=/path/to/bin bin/kube.test")
	}
	return nil
}

// furnish sets up the tests' namespaces like those of a real machine.
func furnish() error {
	if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	if out, err := exec.Command("ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		return fmt.Errorf("ip link set lo up: %w: %s", err, out)
	}
	return nil
}
