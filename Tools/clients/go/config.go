package leasehold

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	defaultTimeout    = 10 * time.Second
	maxEndpoints      = 32
	defaultClientPort = 7401
	maxPort           = 65535
	defaultEndpoints  = "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403"
	// httpPortOffset is the default distance from the client port of a node to its HTTP port.
	httpPortOffset = 200
)

var (
	nodePattern = regexp.MustCompile(`^([\w.-]{1,253}|\[\w*:[\w.:%-]*\])(?::([1-9]\d{0,4}))?(?::([1-9]\d{0,4}))?$`)
	urlPattern  = regexp.MustCompile(`^(?i)https?://`)
	// Kubernetes sets variables with the word PORT or SERVICE for each service.
	knownVariablePattern = regexp.MustCompile(`^LEASEHOLD_(TLS$|CREDENTIAL_FILE$|OPENSSL$|SERVE_)|_(PORT|SERVICE)(_|$)`)
)

// Config has the settings of a client. The zero value takes them from the environment.
type Config struct {
	// Endpoints are up to 32 nodes as HOST[:PORT[:HTTP_PORT]], or URLs of gateways and proxies, which take precedence.
	// PORT is the client port, 7401 by default, and HTTP_PORT is 200 higher by default. With a TLS folder, the client
	// uses https, and refuses http.
	//
	// The default is LEASEHOLD_ENDPOINTS, or else the cluster of "leasehold dev". In that case, [New] refuses an unknown
	// variable that begins with LEASEHOLD_, because it may be mistyped.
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

	hasDefaultEndpoints, hasURLs bool
	// implicitEndpoints is the list from the environment, or the default one. It is empty if the program names endpoints.
	implicitEndpoints string
	// asWritten has the entries of the form HOST:PORT, by the host and port of their URLs.
	asWritten map[string]string
	// identity reads TLSFolder and CredentialFile. Each client creates its own.
	identity *identity
}

// withDefaults returns the settings with all missing ones filled in, and with URLs as endpoints.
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
	list := strings.Join(c.Endpoints, ",")
	if len(c.Endpoints) == 0 {
		list = getenv("LEASEHOLD_ENDPOINTS")
		list, c.hasDefaultEndpoints = cmp.Or(list, defaultEndpoints), list == ""
		c.implicitEndpoints = list
	}
	var err error
	if c.Endpoints, err = httpURLs(list, c.TLSFolder != ""); err != nil {
		return c, err
	}
	c.hasURLs = strings.Contains(list, "://")
	if !c.hasDefaultEndpoints {
		c.asWritten = entriesWithOnePort(list)
	}
	switch {
	case len(c.Endpoints) > maxEndpoints:
		return c, newError(ErrUsage, "there are %d endpoints; give at most %d", len(c.Endpoints), maxEndpoints)
	case secretPattern.MatchString(c.CredentialFile):
		return c, newError(ErrUsage, "a credential was given as a path; save it in a file, and name that file")
	case c.RequestTimeout < 0:
		return c, newError(ErrUsage, "the request timeout must not be negative")
	case !utf8.ValidString(c.Holder):
		return c, newError(ErrNameInvalid, "the label of the holder is not UTF-8")
	}
	return c, checkUnit("RequestTimeout", c.RequestTimeout, ErrUsage)
}

// checkVariables keeps a mistyped variable from selecting the default endpoints. The entries are NAME=VALUE.
func checkVariables(environment []string) error {
	var unknown []string
	for _, entry := range environment {
		name, value, _ := strings.Cut(entry, "=")
		if value != "" && strings.HasPrefix(name, "LEASEHOLD_") && !knownVariablePattern.MatchString(name) {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	return newError(ErrUsage, "unknown variable %s, and LEASEHOLD_ENDPOINTS is not set: "+
		"name your nodes in LEASEHOLD_ENDPOINTS, or set it to 127.0.0.1 for the cluster of leasehold dev", slices.Min(unknown))
}

// httpURLs returns the URLs in a list of endpoints. If it has none, they are those of its nodes.
func httpURLs(list string, hasTLSFolder bool) ([]string, error) {
	var urls, nodes []string
	scheme := "http://"
	if hasTLSFolder {
		scheme = "https://"
	}
	for _, entry := range strings.Split(list, ",") {
		entry = strings.TrimSpace(entry)
		if urlPattern.MatchString(entry) {
			urls = append(urls, entry)
		} else if address, ok := httpAddress(entry); ok {
			nodes = append(nodes, scheme+address)
		} else if path, isSocket := strings.CutPrefix(entry, "unix:"); !isSocket || path == "" {
			// A password may precede the host.
			return nil, newError(ErrUsage, "invalid endpoint %q: use HOST[:PORT[:HTTP_PORT]], or a URL for a gateway or a proxy",
				entry[max(strings.LastIndex(entry, "@"), 0):])
		}
	}
	if len(urls) > 0 {
		return urls, nil
	}
	if len(nodes) == 0 {
		return nil, newError(ErrUsage, "no endpoint serves HTTP: give a node as HOST[:PORT[:HTTP_PORT]], or a URL")
	}
	return nodes, nil
}

func entriesWithOnePort(list string) map[string]string {
	entries := map[string]string{}
	for _, entry := range strings.Split(list, ",") {
		entry = strings.TrimSpace(entry)
		if match := nodePattern.FindStringSubmatch(entry); match != nil && match[2] != "" && match[3] == "" {
			address, _ := httpAddress(entry)
			entries[address] = entry
		}
	}
	return entries
}

// httpAddress converts HOST[:PORT[:HTTP_PORT]] to the host and port of a URL.
func httpAddress(entry string) (address string, ok bool) {
	match := nodePattern.FindStringSubmatch(entry)
	if match == nil || match[1] == "unix" || strings.Trim(match[1], "0123456789") == "" {
		return "", false
	}
	port, _ := strconv.Atoi(match[2])
	httpPort, _ := strconv.Atoi(match[3])
	host := strings.ReplaceAll(match[1], "%", "%25")
	return fmt.Sprintf("%s:%d", host, cmp.Or(httpPort, cmp.Or(port, defaultClientPort)+httpPortOffset)), max(port, httpPort) <= maxPort
}

func parseEndpoint(address string, hasTLSFolder bool) (*url.URL, error) {
	if strings.ContainsAny(address, "@?#") {
		// The message leaves out the address, which may contain a secret.
		return nil, newError(ErrUsage, "an endpoint cannot have a user, a query or a fragment")
	}
	u, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || u.Hostname() == "" {
		return nil, newError(ErrUsage, "the endpoint %q is not a URL such as http://10.0.0.1:7601", address)
	}
	if port, _ := strconv.Atoi(u.Port()); port > maxPort {
		return nil, newError(ErrUsage, "the HTTP port of %s is above %d; give another one", u, maxPort)
	}
	if hasTLSFolder && u.Scheme == "http" {
		return nil, newError(ErrUsage, "the endpoint %s would send plain text, although there is a TLS directory; "+
			"use https://, or set neither LEASEHOLD_TLS nor Config.TLSFolder", u)
	}
	return u, nil
}
