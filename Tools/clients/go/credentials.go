package leasehold

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

const maxCredentialBytes = 4096

// secretPattern recognizes a credential that is given as a path. An error about that file would reveal it in logs.
var secretPattern = regexp.MustCompile(`^\s*leasehold_[\w-]{43}\s*$`)

func readCredential(path string) (string, *Error) {
	file, err := os.Open(path)
	if err != nil {
		return "", fileError("the credential", err)
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, maxCredentialBytes))
	if err != nil {
		return "", fileError("the credential", err)
	}
	credential := strings.TrimSpace(string(content))
	if credential == "" || strings.ContainsFunc(credential, func(r rune) bool { return r < '!' || r > '~' }) {
		return "", newError(ErrCertificateInvalid, "%s does not contain a credential", path)
	}
	return credential, nil
}

// loadTLSConfig reads a TLS folder. Without one, the result trusts the authorities of the system.
func loadTLSConfig(folder, host string) (*tls.Config, *Error) {
	// With the name of the protocol, the other ports of a node refuse the handshake.
	config := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}}
	if folder == "" {
		return config, nil
	}
	authorityPath, certificatePath := filepath.Join(folder, "ca.crt"), filepath.Join(folder, "tls.crt")
	authorities, err := os.ReadFile(authorityPath)
	if err != nil {
		return nil, fileError("the authority", err)
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(authorities) {
		return nil, newError(ErrCertificateInvalid, "%s does not contain a certificate", authorityPath)
	}
	if _, err := os.Stat(certificatePath); errors.Is(err, fs.ErrNotExist) {
		return config, nil
	}
	certificate, err := tls.LoadX509KeyPair(certificatePath, filepath.Join(folder, "tls.key"))
	if err != nil {
		return nil, fileError(certificatePath+" with its key", err)
	}
	// With the field Certificates, a certificate of another authority would be left out without a word.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &certificate, nil
	}
	return config, nil
}

func fileError(what string, err error) *Error {
	code := ErrCertificateInvalid
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		code = ErrUnreachable // This passes, and the file may be correct.
	}
	return newError(code, "cannot read %s: %v", what, err)
}
