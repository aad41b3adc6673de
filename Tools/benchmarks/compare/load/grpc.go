package main

import (
	"encoding/binary"
	"log"
)

// A message has the encoding of Protocol Buffers.
type message []byte

func (m message) number(field byte, value uint64) message {
	return binary.AppendUvarint(append(m, field<<3), value)
}

func (m message) bytes(field byte, value message) message {
	return append(binary.AppendUvarint(append(m, field<<3|2), uint64(len(value))), value...)
}

// numberOf returns a field, or 0 if it is missing. The message has only numbers and bytes, in fields below 16.
func (m message) numberOf(field byte) uint64 {
	for len(m) > 0 {
		tag := m[0]
		value, size := binary.Uvarint(m[1:])
		if m = m[1+size:]; tag == field<<3 {
			return value
		}
		if tag&7 == 2 {
			m = m[value:]
		}
	}
	return 0
}

// Frames and flags of HTTP/2 (RFC 9113).
const (
	h2Data, h2Headers, h2Reset, h2Settings, h2Ping, h2GoAway, h2WindowUpdate = 0, 1, 3, 4, 6, 7, 8

	h2EndStream, h2Acknowledgement, h2EndHeaders = 1, 1, 4
)

// grpc is as much of gRPC as small calls need, one at a time. They never exhaust a window of flow control.
type grpc struct {
	*connection
	nextStream uint32
	response   message
}

func dialGRPC(to server) *grpc {
	g := &grpc{connection: to.dial("h2"), nextStream: 1}
	g.output = append(g.output, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"...)
	g.appendFrame(h2Settings, 0, 0, nil)
	g.appendFrame(h2WindowUpdate, 0, 0, big.AppendUint32(nil, 1<<30))
	g.send(g.output)
	return g
}

func (g *grpc) appendFrame(kind, flags byte, stream uint32, payload []byte) {
	header := append(big.AppendUint32(g.output, uint32(len(payload))<<8|uint32(kind)), flags)
	g.output = append(big.AppendUint32(header, stream), payload...)
}

// encodeHeaders uses the static table of HPACK (RFC 7541), and short literals.
func encodeHeaders(method string) []byte {
	block := append(make([]byte, 0, 128), 0x83, 0x86)              // POST, http
	block = append(append(block, 4, byte(len(method))), method...) // :path
	return append(block, "\x01\x04etcd"+"\x0f\x10\x10application/grpc"+"\x00\x02te\x08trailers"...)
}

// call returns a response that is valid until the next call. A call that fails has no response, and ends the program.
func (g *grpc) call(method string, request message) message {
	g.appendFrame(h2Headers, h2EndHeaders, g.nextStream, encodeHeaders(method))
	g.appendFrame(h2Data, h2EndStream, g.nextStream, append(big.AppendUint32([]byte{0}, uint32(len(request))), request...))
	g.send(g.output)
	g.nextStream += 2
	g.response = g.response[:0]
	for {
		header := g.read(9)
		kind, flags := header[3], header[4]
		switch payload := g.read(int(big.Uint32(header) >> 8)); {
		case kind == h2Data:
			g.response = append(g.response, payload...)
		case kind == h2Headers && flags&h2EndStream != 0:
			if len(g.response) == 0 {
				log.Fatalf("%s has failed", method)
			}
			return g.response[5:]
		// Acknowledgements go out with the next request.
		case kind == h2Settings && flags&h2Acknowledgement == 0:
			g.appendFrame(kind, h2Acknowledgement, 0, nil)
		case kind == h2Ping:
			g.appendFrame(kind, h2Acknowledgement, 0, payload)
		case kind == h2Reset || kind == h2GoAway:
			unexpected(payload)
		}
	}
}
