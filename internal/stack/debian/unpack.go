package debian

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"golang.org/x/sync/errgroup"
)

// keptFiles matches the files that a tree has: shared libraries and the servers. Perl, Python, systemd
// and manuals are left out.
var keptFiles = regexp.MustCompile(`^(` + strings.Join([]string{
	`usr/lib/[^/]+-linux-gnu[^/]*/(ossl-modules/)?[^/]+\.so[^/]*`,
	`usr/lib/(erlang|rabbitmq|postgresql|jvm)/.+`,
	`usr/share/postgresql/.+`,
	`usr/bin/(prometheus|promtool)`,
	`usr/s?bin/nats-server`,
	`etc/java-.+`,
	`opt/spillway/.+`,
}, "|") + `)$`)

// Unpack builds a tree of packages in dir.
func Unpack(ctx context.Context, debs []string, dir string) error {
	return build(dir, func(t tree) error {
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(runtime.NumCPU()) // decompression takes most of the time
		for _, deb := range debs {
			group.Go(func() error {
				if err := t.addPackage(ctx, deb); err != nil {
					return fmt.Errorf("unpack %s: %w", filepath.Base(deb), err)
				}
				return nil
			})
		}
		return group.Wait()
	})
}

// addPackage adds the files of a package to the tree. It reads them from dpkg-deb, which exits when
// its output is closed and so cannot outlive this process.
func (t tree) addPackage(ctx context.Context, deb string) error {
	cmd := exec.CommandContext(ctx, "dpkg-deb", "--fsys-tarfile", deb)
	stream, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	if err := t.addArchive(tar.NewReader(stream)); err != nil {
		_, _ = stream.Close(), cmd.Wait() // dpkg-deb fails on the closed pipe, which is not the cause
		return err
	}
	_, err = io.Copy(io.Discard, stream) // drain the tar padding
	return errors.Join(err, cmd.Wait())
}

func (t tree) addArchive(archive *tar.Reader) error {
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		switch name := path.Clean(header.Name); {
		case !keptFiles.MatchString(name):
		case header.Typeflag == tar.TypeReg:
			err = t.addFile(name, header.FileInfo().Mode(), archive)
		case header.Typeflag == tar.TypeSymlink:
			err = t.addSymlink(name, header.Linkname)
		case header.Typeflag == tar.TypeLink:
			err = t.addSymlink(name, "/"+path.Clean(header.Linkname))
		}
		if err != nil {
			return err
		}
	}
}
