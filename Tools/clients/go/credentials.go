package leasehold

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	maxCredentialBytes = 4096
	maxPEMBytes        = 1 << 20
	byteOrderMark      = "\uFEFF"
	// How every credential begins, and its length.
	secretPrefix, secretLength = "leasehold_", 53
	// fileWarningInterval is the least time between two warnings about the credential, or about the certificates.
	fileWarningInterval = time.Minute
)

// secretPattern recognizes a credential that is given as a path. An error about that file would reveal it in logs.
var secretPattern = regexp.MustCompile(`leasehold_[\w-]{43}`)

var pemEndPattern = regexp.MustCompile(`-----END [\w ]+-----`)

// An identity has the credential and the certificates of a client. All its endpoints share it.
type identity struct {
	credential   lastGood[string]
	certificates lastGood[*tls.Config]
}

func newIdentity(config Config, warn func(message string, args ...any)) *identity {
	return &identity{
		credential: lastGood[string]{
			read: func(string) (string, *Error) { return readCredential(config.CredentialFile) },
			warn: func(err error) { warn("the client keeps using the last good credential", "error", err) },
		},
		certificates: lastGood[*tls.Config]{
			read: func(last *tls.Config) (*tls.Config, *Error) {
				hadCertificate := last != nil && last.GetClientCertificate != nil
				return loadTLSConfig(config.TLSFolder, hadCertificate)
			},
			warn: func(err error) { warn("the client keeps using the last good certificates", "error", err) },
		},
	}
}

// tlsConfig returns the configuration for a new connection to the host.
func (i *identity) tlsConfig(host string) (*tls.Config, *Error) {
	shared, failure := i.certificates.load()
	if failure != nil {
		return nil, failure
	}
	config := shared.Clone()
	config.ServerName = host
	return config, nil
}

// A lastGood keeps the content of files while they are unusable, as in the middle of a change (rule 20).
type lastGood[T comparable] struct {
	// read gets the last good content, or the zero value if there is none.
	read func(last T) (T, *Error)
	warn func(error)

	mu       sync.Mutex
	content  T
	warnedAt time.Time
}

// load reads the files again. It fails only if they have never been usable.
func (l *lastGood[T]) load() (T, *Error) {
	l.mu.Lock()
	last := l.content
	l.mu.Unlock()
	// A read that hangs must not block the other requests.
	content, failure := l.read(last)

	l.mu.Lock()
	defer l.mu.Unlock()
	var none T
	switch {
	case failure == nil:
		l.content = content
	case l.content == none:
		return none, failure
	case time.Since(l.warnedAt) >= fileWarningInterval:
		l.warnedAt = time.Now()
		l.warn(failure)
	}
	return l.content, nil
}

func readCredential(path string) (string, *Error) {
	content, failure := readFile("the credential", path, maxCredentialBytes)
	if failure != nil {
		return "", failure
	}
	credential := strings.TrimSpace(string(content))
	if strings.IndexAny(credential, `"'`) == 0 {
		return "", newError(ErrCertificateInvalid, "the credential in %s is in quotes; remove them", path)
	}
	if credential == "" || strings.ContainsFunc(credential, func(r rune) bool { return r < '!' || r > '~' }) {
		return "", newError(ErrCertificateInvalid, "%s does not contain a credential", path)
	}
	beginsLikeSecret := strings.HasPrefix(credential, secretPrefix) || strings.HasPrefix(secretPrefix, credential)
	if beginsLikeSecret && len(credential) < secretLength {
		return "", newError(ErrCertificateInvalid, "%s does not contain a complete credential", path)
	}
	return credential, nil
}

// loadTLSConfig reads a TLS folder. Without one, the result trusts the authorities of the system.
func loadTLSConfig(folder string, needsCertificate bool) (*tls.Config, *Error) {
	// With the name of the protocol, the other ports of a node refuse the handshake.
	config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}}
	if folder == "" {
		return config, nil
	}
	authorityPath, certificatePath := filepath.Join(folder, "ca.crt"), filepath.Join(folder, "tls.crt")
	authorities, failure := readPEM("the authority", authorityPath)
	if failure != nil {
		return nil, failure
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(authorities) {
		return nil, newError(ErrCertificateInvalid, "%s does not contain a certificate", authorityPath)
	}
	if _, err := os.Stat(certificatePath); errors.Is(err, fs.ErrNotExist) && !needsCertificate {
		return config, nil
	}
	chain, failure := readPEM("the certificate", certificatePath)
	if failure != nil {
		return nil, failure
	}
	key, failure := readPEM("the key", filepath.Join(folder, "tls.key"))
	if failure != nil {
		return nil, failure
	}
	certificate, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, newError(ErrCertificateInvalid,
			"cannot use %s with its key: %v; tls.key must be its key, and not encrypted", certificatePath, err)
	}
	// With the field Certificates, a certificate of another authority would be left out without a word.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &certificate, nil
	}
	return config, nil
}

// readPEM refuses a file that ends within a block. The parsers would use the blocks before it.
func readPEM(what, path string) ([]byte, *Error) {
	content, failure := readFile(what, path, maxPEMBytes)
	if failure != nil {
		return nil, failure
	}
	if bytes.Count(content, []byte("-----BEGIN ")) != len(pemEndPattern.FindAll(content, -1)) {
		return nil, newError(ErrCertificateInvalid, "%s is incomplete", path)
	}
	return content, nil
}

// readFile reads a file to its end, and drops byte order marks. A bundle can have one before each certificate.
func readFile(what, path string, maxBytes int) ([]byte, *Error) {
	// Opening a named pipe would wait for its writer.
	if info, err := os.Stat(path); err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0 {
		return nil, newError(ErrCertificateInvalid,
			"%s is read again later to notice changes, so it cannot be a pipe; save it in a file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fileError(what, err)
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, int64(maxBytes)+1))
	if err != nil {
		return nil, fileError(what, err)
	}
	if len(content) > maxBytes {
		return nil, newError(ErrCertificateInvalid, "%s exceeds the limit of %d KiB", path, maxBytes>>10)
	}
	return bytes.ReplaceAll(content, []byte(byteOrderMark), nil), nil
}

func fileError(what string, err error) *Error {
	code := ErrCertificateInvalid
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		code = ErrUnreachable // This passes, and the file may be correct.
	}
	return newError(code, "cannot read %s: %v", what, err)
}
