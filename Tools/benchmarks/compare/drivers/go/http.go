//go:build http

package main

import (
	"bytes"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// A connection sends bare requests to Leasehold, without renewals, retries or request IDs.
type connection struct {
	*http.Transport
	api string
}

type object = map[string]any

type response struct {
	Claim, Token, Next string
	Leases             []struct {
		Name    string
		Holders []struct{ Holder, Token string }
	}
}

func connect() connection {
	transport := &http.Transport{TLSClientConfig: tlsConfig(), MaxIdleConnsPerHost: 64}
	scheme := "http://"
	if transport.TLSClientConfig != nil {
		scheme = "https://"
	}
	return connection{transport, scheme + endpoint + "/leasehold/v1/"}
}

func (c connection) Close() { c.CloseIdleConnections() }

func (c connection) send(method, path string, header http.Header, body []byte) (result response) {
	request := must(http.NewRequest(method, c.api+path, bytes.NewReader(body)))
	request.Header = header
	answer := must(c.RoundTrip(request))
	defer answer.Body.Close()
	content := must(io.ReadAll(answer.Body))
	if answer.StatusCode != http.StatusOK {
		log.Fatalf("%s: %s", path, content)
	}
	check(json.Unmarshal(content, &result))
	return result
}

func (c connection) post(path string, body object) response {
	return c.send("POST", path, http.Header{}, must(json.Marshal(body)))
}

func prepare(client connection, call, name string, size int) operation {
	switch call {
	case "lock", "queue":
		return func(int64) {
			lease := client.post("acquire", object{"name": name, "ttl": "15s", "wait": "forever"})
			client.post("release", object{"name": name, "claim": lease.Claim})
		}
	case "save":
		lease, content := client.post("acquire", object{"name": name, "ttl": "1h"}), []byte(strings.Repeat("x", size))
		header := http.Header{"Leasehold-Claim": {lease.Claim}, "If-Match": {"*"}}
		return func(int64) { client.send("PUT", "record/"+name, header, content) }
	case "check":
		lease := client.post("acquire", object{"name": name, "ttl": "1h"})
		return func(int64) { client.post("check", object{"name": name, "token": lease.Token}) }
	case "job":
		return func(number int64) {
			lease := client.post("acquire", object{"name": name, "ttl": "15s", "occurrence": "run-" + strconv.FormatInt(number, 10)})
			client.post("release", object{"name": name, "claim": lease.Claim, "succeeded": true})
		}
	case "list":
		return func(int64) {
			query := url.Values{"prefix": {name}, "limit": {"1000"}}
			for count := 0; count < size; {
				page := client.send("GET", "leases?"+query.Encode(), http.Header{}, nil)
				count += len(page.Leases)
				expect(page.Next != "" || count == size, "the list has the wrong length")
				query.Set("after", page.Next)
			}
		}
	}
	panic("unknown call: " + call)
}
