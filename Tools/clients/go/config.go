package leasehold

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	defaultTimeout    = 10 * time.Second
	maxEndpoints      = 32
	defaultClientPort = "7401"
	// httpPortOffset is the distance from the client port of a node to its HTTP port.
	httpPortOffset = 200
)

// Config has the settings of a client. The zero value takes them from the environment.
type Config struct {
	// Endpoints are up to 32 URLs of nodes, gateways or proxies. A URL can have a path. An address without a scheme
	// uses https if there is a TLS folder. With a folder, http is refused.
	//
	// The default is LEASE_HTTP_ENDPOINTS, or else LEASEHOLD_ENDPOINTS with 200 added to each port, or else the
	// addresses of "leasehold dev".
	Endpoints []string
	// TLSFolder contains ca.crt, and optionally tls.crt and tls.key. They are read for each connection. The default
	// is LEASEHOLD_TLS. Without a folder, https uses the authorities of the system.
	TLSFolder string
	// CredentialFile contains a credential. It is read for each request, and sent only over TLS or to this
	// machine. The default is LEASEHOLD_CREDENTIAL_FILE.
	CredentialFile string
	// Holder is the label under which others see this client. The default is "host:pid".
	Holder string
	// RequestTimeout limits each request with all its retries. It is at least 1 ms. The default is 10 s.
	RequestTimeout time.Duration
	// Logger receives warnings, on a goroutine of the client. The default is [slog.Default].
	Logger *slog.Logger
	// IgnoreEnvironment takes no setting from a variable. Use it for a second cluster, such as that of a test.
	IgnoreEnvironment bool
}

// withDefaults returns the settings with all missing ones filled in.
func (c Config) withDefaults(getenv func(string) string) (Config, error) {
	if c.IgnoreEnvironment {
		getenv = func(string) string { return "" }
	}
	c.TLSFolder = cmp.Or(c.TLSFolder, getenv("LEASEHOLD_TLS"))
	c.CredentialFile = cmp.Or(c.CredentialFile, getenv("LEASEHOLD_CREDENTIAL_FILE"))
	c.RequestTimeout = cmp.Or(c.RequestTimeout, defaultTimeout)
	if c.Holder == "" {
		host, _ := os.Hostname()
		c.Holder = fmt.Sprintf("%s:%d", cmp.Or(host, "localhost"), os.Getpid())
	}
	if len(c.Endpoints) == 0 {
		c.Endpoints = splitList(getenv("LEASE_HTTP_ENDPOINTS"))
	}
	if len(c.Endpoints) == 0 {
		var err error
		if c.Endpoints, err = httpAddresses(splitList(getenv("LEASEHOLD_ENDPOINTS"))); err != nil {
			return c, err
		}
	}
	if len(c.Endpoints) == 0 {
		c.Endpoints = []string{"127.0.0.1:7601", "127.0.0.1:7602", "127.0.0.1:7603"}
	}
	switch {
	case len(c.Endpoints) > maxEndpoints:
		return c, newError(ErrUsage, "there are %d endpoints; give at most %d", len(c.Endpoints), maxEndpoints)
	case secretPattern.MatchString(c.CredentialFile):
		return c, newError(ErrUsage, "a credential was given as a path; save it in a file, and name that file")
	case c.RequestTimeout < 0:
		return c, newError(ErrUsage, "the request timeout must not be negative")
	case !utf8.ValidString(c.Holder):
		return c, newError(ErrHolderInvalid, "the label of the holder is not UTF-8")
	}
	return c, checkUnit("RequestTimeout", c.RequestTimeout, ErrUsage)
}

func splitList(list string) []string {
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}

// httpAddresses converts the addresses of client ports. A port alone has the host of the address before it.
func httpAddresses(clientAddresses []string) ([]string, error) {
	var addresses []string
	host := "127.0.0.1"
	for _, address := range clientAddresses {
		portText := address
		if newHost, newPort, err := net.SplitHostPort(address); err == nil {
			host, portText = cmp.Or(newHost, host), newPort
		} else if newHost, _, err := net.SplitHostPort(address + ":"); err == nil && strings.Trim(address, "+-0123456789") != "" {
			host, portText = newHost, defaultClientPort
		}
		port, err := strconv.Atoi(portText)
		if err != nil || port < 1 || port > 65535-httpPortOffset {
			return nil, newError(ErrUsage, "%q in LEASEHOLD_ENDPOINTS is not an address such as 10.0.0.1:7401", address)
		}
		addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(port+httpPortOffset)))
	}
	return addresses, nil
}

func parseEndpoint(address string, hasTLSFolder bool) (*url.URL, error) {
	switch {
	case strings.Contains(address, "://"):
	case hasTLSFolder:
		address = "https://" + address
	default:
		address = "http://" + address
	}
	if strings.ContainsAny(address, "@?#") {
		// The message leaves out the address, which may contain a secret.
		return nil, newError(ErrUsage, "an endpoint cannot have a user, a query or a fragment")
	}
	u, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return nil, newError(ErrUsage, "the endpoint %q is not a URL such as http://10.0.0.1:7601", address)
	}
	if hasTLSFolder && u.Scheme == "http" {
		return nil, newError(ErrUsage, "the endpoint %s would send plain text, although there is a TLS folder; "+
			"use https://, or set neither LEASEHOLD_TLS nor Config.TLSFolder", u)
	}
	return u, nil
}
