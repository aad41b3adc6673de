package main

import (
	"bytes"
	"fmt"
)

// consul locks keys with one session for each client.
type consul struct {
	*connection
	holder  []byte
	session string
}

func newConsul(to server, holder string) locker {
	c := &consul{connection: to.dial(""), holder: []byte(holder)}
	_, body := c.roundTripHTTP("PUT", "/v1/session/create", fmt.Appendf(nil, `{"TTL":"%s"}`, ttl))
	c.session = jsonValue(body, "ID")
	return c
}

func (c *consul) put(name, operation string) bool {
	status, body := c.roundTripHTTP("PUT", "/v1/kv/"+name+"?"+operation+"="+c.session, c.holder)
	if status != 200 {
		unexpected(body)
	}
	return bytes.HasPrefix(body, []byte("true"))
}

func (c *consul) acquire(name string) (uint64, bool) { return 0, c.put(name, "acquire") }

func (c *consul) release(name string, _ uint64) bool { return c.put(name, "release") }
