package stack

import (
	"bytes"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"spillway/internal/sys/child"
)

// jarLists has a file for each service that runs on Java, with the checksum of every jar and its
// path in a repository. tools/jars.sh writes them.
//
//go:embed jars
var jarLists embed.FS

// findMaven returns an error unless Maven is installed. Maven fetches the jars because it knows
// this machine's mirrors and proxies.
func findMaven(service string) error {
	if _, err := exec.LookPath("mvn"); err != nil {
		return fmt.Errorf("the jars of %s are fetched by Maven, and mvn is not on PATH; install Maven, or use --source compose", jarDirName(service))
	}
	return nil
}

// jar is one line of a jar list.
type jar struct{ sum, group, artifact, version string }

func (j jar) name() string { return j.artifact + "-" + j.version + ".jar" }

// parseJarList reads a list, whose paths are GROUP/WITH/SLASHES/ARTIFACT/VERSION/NAME.
func parseJarList(list string) (jars []jar) {
	for line := range strings.Lines(list) {
		sum, file, _ := strings.Cut(strings.TrimSpace(line), "  ")
		version := path.Dir(file)
		artifact := path.Dir(version)
		jars = append(jars, jar{sum, strings.ReplaceAll(path.Dir(artifact), "/", "."), path.Base(artifact), path.Base(version)})
	}
	return jars
}

// fetchJars creates dir with the jars of a list. Maven's own files go to scratch.
func fetchJars(ctx context.Context, list, scratch, dir string) error {
	jars := parseJarList(list)
	err := makeDir(dir, processAccount())
	if err == nil {
		err = copyByMaven(ctx, jars, scratch, dir)
	}
	for _, j := range jars {
		if err == nil {
			err = checkJar(filepath.Join(dir, j.name()), j.sum)
		}
	}
	return err
}

// copyByMaven gives Maven a project that depends on exactly these jars.
func copyByMaven(ctx context.Context, jars []jar, scratch, to string) error {
	var project strings.Builder
	project.WriteString("<project><modelVersion>4.0.0</modelVersion><groupId>spillway</groupId><artifactId>jars</artifactId><version>1</version><dependencies>")
	for _, j := range jars {
		fmt.Fprintf(&project, "<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>", j.group, j.artifact, j.version)
	}
	project.WriteString("</dependencies></project>")
	file := filepath.Join(scratch, "pom.xml")
	if err := os.WriteFile(file, []byte(project.String()), 0o600); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "mvn", "--quiet", "--batch-mode", "-Dstyle.color=never", "--file", file,
		"-Dmaven.repo.local="+filepath.Join(scratch, "repository"), "dependency:copy-dependencies", "-DexcludeTransitive=true", "-DoutputDirectory="+to)
	var output bytes.Buffer
	cmd.Stdout = &output
	cmd.Stderr = &output
	if err := child.Run(cmd); err != nil {
		first, _, _ := strings.Cut(strings.TrimSpace(output.String()), "\n")
		return fmt.Errorf("mvn: %w: %s; check the network and Maven's settings", err, first)
	}
	return nil
}

var errChecksum = errors.New("checksum mismatch: this is not the file that spillway expects")

// checkJar verifies a jar's checksum and makes it world-readable.
func checkJar(file, sum string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if got := sha256.Sum256(text); hex.EncodeToString(got[:]) != sum {
		return fmt.Errorf("%s: %w", filepath.Base(file), errChecksum)
	}
	return os.Chmod(file, 0o644)
}

// Versions of the Java servers, which do not report their own. They match the jar lists and the
// images in compose.yml.
const (
	kafkaVersion     = "4.4.0"
	elasticMQVersion = "1.7.1"
)

// jarDirName returns the name of the directory with a service's jars; "" for one that does not run
// on Java.
func jarDirName(service string) string {
	return map[string]string{Kafka: "kafka-" + kafkaVersion, SQS: "elasticmq-" + elasticMQVersion}[service]
}

// jaasConfig returns Kafka's JAAS configuration. It defines the client user, and the server's own
// login at the controller.
func jaasConfig(password string) string {
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule"
	return fmt.Sprintf(`%[1]s required username="%[2]s" password="%[3]s" user_%[2]s="%[3]s";`, module, userName, password)
}
