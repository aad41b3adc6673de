package leasehold

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"time"
)

// maxEventBytes limits one line of an event stream.
const maxEventBytes = 256 << 10

// A Position is a point in the events of a cluster. It can be stored. The empty position means now.
type Position string

// An EventKind says what has happened to a claim. Later versions of the server can add kinds.
type EventKind string

// The kinds of events.
const (
	EventQueued      EventKind = "queued"      // A claim has begun to wait.
	EventGranted     EventKind = "granted"     // A claim has got the lease.
	EventUpdated     EventKind = "updated"     // A holder has changed its value.
	EventReleased    EventKind = "released"    // A client has released its claim.
	EventExpired     EventKind = "expired"     // A claim was not renewed.
	EventCancelled   EventKind = "cancelled"   // A wait has ended without a grant.
	EventRevoked     EventKind = "revoked"     // An administrator has revoked a claim.
	EventTransferred EventKind = "transferred" // A holder has passed the lease to a waiter.
	EventRestored    EventKind = "restored"    // A claim has ended because the cluster was restored from a backup.
	// EventResyncRequired says that events were missed. Read the leases again: all events after this one follow.
	EventResyncRequired EventKind = "resync_required"
)

// An Event is a change of a lease. With [EventResyncRequired], only Kind and Position are set.
type Event struct {
	Kind     EventKind
	Position Position
	Name     string
	// Holder is the label of the claim's client.
	Holder string
	// Token is 0 for a claim that has never held the lease.
	Token uint64
	Value []byte
	// Time is from the clock of the leader.
	Time time.Time
}

// An eventReader reads the format text/event-stream.
type eventReader struct{ lines *bufio.Scanner }

func newEventReader(stream io.Reader) eventReader {
	lines := bufio.NewScanner(stream)
	lines.Buffer(nil, maxEventBytes)
	return eventReader{lines}
}

// next returns the next event. One without a kind has only the position at which the stream begins. The error is an
// *Error if the node has ended the stream with one.
func (r eventReader) next() (Event, error) {
	var id Position
	var data []byte
	for r.lines.Scan() {
		field, value, _ := bytes.Cut(r.lines.Bytes(), []byte(":"))
		switch {
		case string(field) == "id":
			id = Position(bytes.TrimSpace(value))
		case string(field) == "data":
			data = bytes.Clone(value)
		case len(r.lines.Bytes()) > 0:
		case data != nil:
			return parseEvent(data)
		case id != "":
			return Event{Position: id}, nil
		}
	}
	if err := r.lines.Err(); err != nil {
		return Event{}, err
	}
	return Event{}, io.ErrUnexpectedEOF
}

func parseEvent(data []byte) (Event, error) {
	var decoded struct {
		errorJSON
		Kind     EventKind `json:"event"`
		Position Position  `json:"position"`
		Text     string    `json:"value"`
		Bytes    []byte    `json:"value_base64"`
		TimeMS   int64     `json:"time_ms"`
	}
	if json.Unmarshal(data, &decoded) != nil {
		return Event{}, errDamaged
	}
	if err := decoded.toError(http.StatusOK); err != nil {
		return Event{}, err
	}
	if decoded.Kind == "" || decoded.Position == "" {
		return Event{}, errDamaged
	}
	event := Event{
		Kind: decoded.Kind, Position: decoded.Position, Name: decoded.Name, Holder: decoded.Holder, Token: decoded.Token,
		Value: textOrBytes(decoded.Text, decoded.Bytes),
	}
	if decoded.TimeMS != 0 {
		event.Time = time.UnixMilli(decoded.TimeMS)
	}
	return event, nil
}
