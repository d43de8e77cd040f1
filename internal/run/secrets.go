package run

import (
	"context"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/stack"
	"spillway/internal/sut/process"
)

// collectSecrets adds the secrets in o to the command's set, and redacts the run's labels and log.
func collectSecrets(ctx context.Context, o *Options) (context.Context, *secret.Set) {
	secrets := secret.From(ctx)
	broker := &o.Servers.Broker
	secrets.Add(broker.Password)

	for _, address := range slices.Concat(broker.URIs, broker.Management, []string{o.Servers.Postgres}) {
		secrets.Scan("", address)
	}

	if resolved, err := postgres.AddressOf(o.Servers.Postgres, ""); o.Servers.Postgres != "" && err == nil { // resolving also finds a password in a password file
		secrets.Scan("", resolved.String())
	}
	o.Profile.AddSecrets(secrets)

	var bodies []string
	for _, name := range append(o.Profile.Message.Bodies(), o.Profile.Request.Body) {
		bodies = append(bodies, string(o.Files.Text(name)))
	}

	process.AddSecrets(o.Profile, secrets, bodies...)
	o.Labels = maps.Clone(o.Labels)
	for name, value := range o.Labels {
		o.Labels[name] = secrets.Redact(value)
	}

	log := o.Log
	o.Log = func(kind lifecycle.LineKind, line string) { log(kind, secrets.Redact(line)) }
	return secret.NewContext(ctx, secrets), secrets
}

// redactFindings masks secrets in the findings and checks, which may quote errors of servers and programs.
func redactFindings(res *result.Result, secrets *secret.Set) {
	for i := range res.Findings {
		res.Findings[i].Redact(secrets.Redact)
	}
	for i := range res.Checks {
		res.Checks[i].Evidence = secrets.Redact(res.Checks[i].Evidence)
		res.Checks[i].Finding.Redact(secrets.Redact)
	}
}

// databaseLog implements sut.Env.DatabaseLog.
func (r *run) databaseLog() (io.ReadCloser, error) {
	control := r.controlOf(stack.PostgreSQL)
	if control == nil {
		return nil, fs.ErrNotExist
	}
	return control.Log(context.Background(), stack.PostgreSQL, r.logEnds[stack.PostgreSQL])
}

// copyServerLogs saves the logs of the stack's servers and redacts them, because PostgreSQL logs
// failed statements in full.
func (r *run) copyServerLogs() {
	dir := filepath.Join(r.dir, result.DirStackLogs)
	if err := r.opts.Servers.Control.CopyLogs(dir, r.logEnds); err != nil {
		r.Logf("stack logs: %v", err)
	}
	logs, _ := os.ReadDir(dir) // the directory is missing if no logs were copied
	for _, log := range logs {
		if err := r.secrets.RedactFile(filepath.Join(dir, log.Name())); err != nil {
			r.Logf("stack logs: %v", err)
		}
	}
}

// maskedSecretsWarning returns a warning about the keys that a run masked when it saved the profile, or the
// zero value if there are none.
func maskedSecretsWarning(keys []string) result.Finding {
	if len(keys) == 0 {
		return result.Finding{}
	}
	return result.Finding{
		What: result.Plain(strings.Join(keys, ", ")) + ": a secret was replaced by " + secret.Placeholder + " when this profile was saved",
		Fix:  `supply the value with --set, or write {{env "NAME"}} in its place`,
	}
}
