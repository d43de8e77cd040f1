//go:build all

// Command screenshots retakes docs/live.png and docs/report.png from one run of the profile outage, and
// docs/plan.png and docs/drill.png from the plan and the drills of the README. `make screenshots` runs it
// in the root of the repository.
// It needs bin/spillway, Chromium on PATH, and the requirements of examples/inventory-python.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/chromedp/chromedp"
)

const (
	width   = 1100            // pixels
	timeout = 5 * time.Minute // the runs take two
)

// recovered is true on the live page once the run is past its fault and the recovery, at about 37 of 45 s.
const recovered = `document.getElementById('progress').value > 0.88`

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "screenshots:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium refuses to run as root with its sandbox
	}
	allocator, stopBrowser := chromedp.NewExecAllocator(ctx, options...)
	defer stopBrowser()
	tab, closeTab := chromedp.NewContext(allocator)
	defer closeTab()
	if err := chromedp.Do(tab); err != nil {
		return fmt.Errorf("start Chromium: %w", err)
	}
	dir, err := os.MkdirTemp("", "spillway-screenshots")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // temporary
	if err := watchRun(tab, dir); err != nil {
		return err
	}
	if err := save(tab, "docs/report.png", "file://"+filepath.Join(dir, "report.html"), 1065, `!!document.querySelector('canvas')`); err != nil {
		return err
	}
	if err := savePlan(tab, filepath.Join(dir, "plan")); err != nil {
		return err
	}
	return saveDrills(tab)
}

// savePlan plans the newsletter into dir, and saves the page.
func savePlan(tab context.Context, dir string) error {
	cmd := exec.CommandContext(tab, "bin/spillway", "plan", "examples/mail.yaml", "--set", "load.classes.reset.priority=9", "--busy-machine", "--quiet", "-o", dir)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("plan the newsletter: %w", err)
	}
	return save(tab, "docs/plan.png", "file://"+filepath.Join(dir, "report.html"), 1000, "true")
}

// saveDrills drills a defective example, and saves the page.
func saveDrills(tab context.Context) error {
	const dir = "results/drill-screenshot"   // the page shows it
	defer func() { _ = os.RemoveAll(dir) }() // temporary
	cmd := exec.CommandContext(tab, "bin/spillway", "drill", "examples/inventory-python/spillway.yaml", "--set", "service.env.DEFECT=two-commits",
		"--only", "steady-load,duplicate-delivery,crash-after-commit", "--quiet", "-o", dir)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	const broken = 4
	if err := cmd.Run(); cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != broken {
		return errors.Join(errors.New("the drills did not find the defect"), err)
	}
	page, err := filepath.Abs(filepath.Join(dir, "drills.html"))
	if err != nil {
		return err
	}
	return save(tab, "docs/drill.png", "file://"+page, 600, "true")
}

// watchRun runs the profile, and saves its live page.
func watchRun(tab context.Context, dir string) error {
	cmd := exec.CommandContext(tab, "bin/spillway", "run", "outage", "--ui", "--quiet", "-o", dir, "--set", "expect.busy_machine=true")
	cmd.Env, cmd.Stdout = append(os.Environ(), "CI="), os.Stdout // $CI disables the live page
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	err = errors.New("the run served no live page")
	for lines := bufio.NewScanner(io.TeeReader(stderr, os.Stderr)); lines.Scan(); {
		if url, found := strings.CutPrefix(lines.Text(), "live page: "); found {
			err = save(tab, "docs/live.png", url, 1305, recovered)
		}
	}
	return errors.Join(err, cmd.Wait())
}

// save writes the top of a page to a file, once a JavaScript expression is true.
func save(tab context.Context, path, url string, height int64, ready string) error {
	if err := chromedp.Do(tab, chromedp.EmulateViewport(width, height), chromedp.Navigate(url)); err != nil {
		return fmt.Errorf("open %s: %w", url, err)
	}
	if _, err := chromedp.Run(tab, chromedp.Poll[any](ready, chromedp.WithPollingInterval(time.Second/4), chromedp.WithPollingTimeout(0))); err != nil {
		return fmt.Errorf("wait for %s: %w", ready, err)
	}
	image, err := chromedp.Run(tab, chromedp.CaptureScreenshot())
	if err != nil {
		return fmt.Errorf("capture %s: %w", url, err)
	}
	return os.WriteFile(path, image, 0o644)
}
