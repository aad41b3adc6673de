package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
)

var big, little = binary.BigEndian, binary.LittleEndian

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func unexpected(response []byte) {
	log.Fatalf("unexpected response: %q", response)
}

type server struct{ address, tlsFolder string }

// A connection returns parts of its buffer. They are valid until the next read.
type connection struct {
	stream net.Conn
	input  *bufio.Reader
	// output keeps its memory from one request to the next.
	output []byte
}

// dial connects. The protocol is the name for ALPN, which only matters with TLS.
func (s server) dial(protocol string) *connection {
	stream := must(net.Dial("tcp", s.address))
	if s.tlsFolder != "" {
		config := &tls.Config{
			ServerName:   stream.RemoteAddr().(*net.TCPAddr).IP.String(),
			NextProtos:   []string{protocol},
			Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(s.tlsFolder+"/tls.crt", s.tlsFolder+"/tls.key"))},
			RootCAs:      x509.NewCertPool(),
		}
		config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(s.tlsFolder + "/ca.crt")))
		secure := tls.Client(stream, config)
		stream = must(secure, secure.Handshake())
	}
	return &connection{stream: stream, input: bufio.NewReader(stream)}
}

// send writes a request that was appended to c.output.
func (c *connection) send(request []byte) {
	must(c.stream.Write(request))
	c.output = request[:0]
}

func (c *connection) read(count int) []byte {
	data := must(c.input.Peek(count))
	c.input.Discard(count)
	return data
}

func (c *connection) readLine() []byte {
	return bytes.TrimSpace(must(c.input.ReadSlice('\n')))
}

// roundTripHTTP returns the status and the body of a response with a Content-Length.
func (c *connection) roundTripHTTP(method, path string, body []byte) (status int, response []byte) {
	const format = "%s %s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n"
	c.send(append(fmt.Appendf(c.output, format, method, path, len(body)), body...))
	status = must(strconv.Atoi(string(c.readLine()[len("HTTP/1.1 "):][:3])))
	length := 0
	for line := c.readLine(); len(line) > 0; line = c.readLine() {
		if name, value, _ := bytes.Cut(line, []byte(": ")); bytes.EqualFold(name, []byte("Content-Length")) {
			length = must(strconv.Atoi(string(value)))
		}
	}
	return status, c.read(length)
}

// jsonValue returns the first value of a key, which is a word, or a string without escapes or spaces. Decoding the whole
// object would cost more than all other work for a request.
func jsonValue(object []byte, key string) string {
	_, rest, _ := bytes.Cut(object, []byte(`"`+key+`":`))
	rest = bytes.TrimLeft(rest, ` "`)
	end := bytes.IndexAny(rest, "\",}\n")
	if end < 0 {
		unexpected(object)
	}
	return string(rest[:end])
}
