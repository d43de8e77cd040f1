// Package tlstest provides a private certificate authority, with PEM files for servers and clients.
// Only tests import it.
package tlstest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// Authority signs certificates that are valid for an hour.
type Authority struct {
	File string // its own certificate, PEM

	dir         string
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// New creates an authority whose files are removed with the test.
func New(tb testing.TB) *Authority {
	tb.Helper()
	a := &Authority{dir: tb.TempDir()}
	a.certificate = &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	a.File, _, a.key = a.sign(tb, "authority", a.certificate)
	return a
}

// Issue creates a client and server certificate for names and addresses, and returns its PEM files.
func (a *Authority) Issue(tb testing.TB, names ...string) (certFile, keyFile string) {
	tb.Helper()
	c := &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, name)
		}
	}
	certFile, keyFile, _ = a.sign(tb, names[0], c)
	return certFile, keyFile
}

// Server returns the configuration of a server with these names. To require a client certificate
// from this authority, set ClientAuth on the result.
func (a *Authority) Server(tb testing.TB, names ...string) *tls.Config {
	tb.Helper()
	pair := must.Get(tls.LoadX509KeyPair(a.Issue(tb, names...)))(tb)
	clients := x509.NewCertPool()
	clients.AddCert(a.certificate)
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}, ClientCAs: clients}
}

// sign completes a certificate, signs it and writes it with its key. The first call creates the
// authority's own certificate, which is self-signed.
func (a *Authority) sign(tb testing.TB, name string, c *x509.Certificate) (certFile, keyFile string, key *ecdsa.PrivateKey) {
	tb.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must.Do(tb, err)
	signer := a.key
	if signer == nil {
		signer = key
	}
	c.SerialNumber = big.NewInt(time.Now().UnixNano())
	c.Subject = pkix.Name{CommonName: name}
	c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	der := must.Get(x509.CreateCertificate(rand.Reader, c, a.certificate, key.Public(), signer))(tb)
	if signer == key {
		a.certificate = must.Get(x509.ParseCertificate(der))(tb)
	}
	keyDER := must.Get(x509.MarshalECPrivateKey(key))(tb)
	return a.write(tb, name+".pem", "CERTIFICATE", der), a.write(tb, name+".key", "EC PRIVATE KEY", keyDER), key
}

func (a *Authority) write(tb testing.TB, name, kind string, der []byte) string {
	tb.Helper()
	file := filepath.Join(a.dir, name)
	must.Do(tb, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
	return file
}
