package main

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
)

// The numbers of the native protocol. Tests/EndToEnd/harness/wire.py has the same layouts.
const (
	nativeVersion, nativeHeaderBytes = 2, 16

	frameError, frameHello, frameWelcome, frameRequest, frameAnswer = 1, 32, 33, 35, 36

	commandAcquire, commandRelease = 1, 3

	answerOutcome, answerDeclined                    = 1, 9
	outcomeAcquired, outcomeReleased, outcomeRefused = 1, 3, 7
	statusHolding, reasonReleased, errorHeld         = 2, 1, 7
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type native struct {
	*connection
	holder, identity            string
	instance, sequence, logTime uint64
}

func newNative(to server, holder string) locker {
	n := &native{connection: to.dial("leasehold-client"), holder: holder, instance: rand.Uint64()>>1 | 1}
	if to.tlsFolder != "" {
		n.identity = "client/load"
	}
	hello := little.AppendUint16(little.AppendUint16(n.beginFrame(frameHello), nativeVersion), nativeVersion)
	hello = append(hello, make([]byte, 16)...) // any cluster
	hello = little.AppendUint64(hello, n.instance)
	hello = append(hello, make([]byte, 5)...) // no credential, no extensions
	n.logTime = little.Uint64(n.roundTrip(hello, frameWelcome)[60:])
	return n
}

func (n *native) beginFrame(kind byte) []byte {
	return append(n.output, 0, 0, 0, 0, 0, 0, 0, 0, 1, kind, 0, 0, 0, 0, 0, 0)
}

// roundTrip fills in the length and the checksum, and returns the body of the next frame of a kind.
func (n *native) roundTrip(frame []byte, kind byte) []byte {
	little.PutUint32(frame, uint32(len(frame)))
	little.PutUint32(frame[4:], crc32.Update(crc32.Checksum(frame[:4], castagnoli), castagnoli, frame[8:]))
	n.send(frame)
	for {
		header := n.read(nativeHeaderBytes)
		found := header[9]
		switch body := n.read(int(little.Uint32(header)) - nativeHeaderBytes); found {
		case kind:
			return body
		case frameError:
			unexpected(body)
		}
	}
}

func (n *native) beginCommand(kind byte) []byte {
	n.sequence++
	frame := little.AppendUint64(n.beginFrame(frameRequest), n.sequence)
	frame = little.AppendUint32(frame, 60_000) // timeout in ms
	frame = append(frame, 1, 1, kind, 0, 0)    // a command, in format 1
	for _, number := range [...]uint64{n.instance, n.sequence, n.sequence, n.logTime} {
		frame = little.AppendUint64(frame, number)
	}
	return append(little.AppendUint16(frame, uint16(len(n.identity))), n.identity...)
}

// execute returns the kind and the body of the answer.
func (n *native) execute(command []byte) (kind byte, body []byte) {
	answer := n.roundTrip(command, frameAnswer)
	n.logTime = little.Uint64(answer[8:])
	optionalBytes := int(little.Uint16(answer[17:]))
	return answer[16], answer[19+optionalBytes:]
}

func (n *native) acquire(name string) (uint64, bool) {
	command := little.AppendUint64(n.beginCommand(commandAcquire), uint64(ttl))
	command = append(command, make([]byte, 16)...)       // no wait, no lock-delay
	command = append(little.AppendUint32(command, 1), 0) // capacity 1, no budget
	command = little.AppendUint16(little.AppendUint16(command, uint16(len(name))), uint16(len(n.holder)))
	command = little.AppendUint32(command, 0) // no value
	switch kind, body := n.execute(append(append(command, name...), n.holder...)); {
	case kind == answerOutcome && body[0] == outcomeAcquired && body[9] == statusHolding:
		return little.Uint64(body[1:]), true
	case kind == answerOutcome && body[0] == outcomeRefused && body[1] == errorHeld:
	case kind == answerDeclined && body[0] == errorHeld:
	default:
		unexpected(append([]byte{kind}, body...))
	}
	return 0, false
}

func (n *native) release(name string, claim uint64) bool {
	command := little.AppendUint16(little.AppendUint64(n.beginCommand(commandRelease), claim), uint16(len(name)))
	kind, body := n.execute(append(command, name...))
	return kind == answerOutcome && body[0] == outcomeReleased && body[9] == reasonReleased
}

type leaseholdHTTP struct {
	*connection
	holder string
	body   []byte
}

func newLeaseholdHTTP(to server, holder string) locker {
	return &leaseholdHTTP{connection: to.dial("http/1.1"), holder: holder}
}

func (l *leaseholdHTTP) acquire(name string) (uint64, bool) {
	l.body = fmt.Appendf(l.body[:0], `{"name":"%s","ttl":"%ds","holder":"%s"}`, name, int(ttl.Seconds()), l.holder)
	status, body := l.roundTripHTTP("POST", "/leasehold/v1/acquire", l.body)
	if status == 200 {
		return must(strconv.ParseUint(jsonValue(body, "claim")[1:], 10, 64)), true
	}
	if jsonValue(body, "error") != "held" {
		unexpected(body)
	}
	return 0, false
}

func (l *leaseholdHTTP) release(name string, claim uint64) bool {
	l.body = fmt.Appendf(l.body[:0], `{"name":"%s","claim":"c%d"}`, name, claim)
	_, body := l.roundTripHTTP("POST", "/leasehold/v1/release", l.body)
	return jsonValue(body, "released") == "true"
}
