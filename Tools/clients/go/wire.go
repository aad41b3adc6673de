package leasehold

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Limits of the server. Far beyond them, it would only report that the request is too long.
const (
	maxNameBytes   = 255
	maxValueBytes  = 4 << 10
	maxRecordBytes = 16 << 10
)

// maxReportedTime is more than any time that a node reports. It keeps sums of times from overflowing.
const maxReportedTime = 1000 * 24 * time.Hour

var errDamaged = errors.New("the response is damaged")

func checkName(name string) error {
	// Package json would replace invalid bytes, and so change the name.
	if name == "" || len(name) > maxNameBytes || !utf8.ValidString(name) {
		return newError(ErrNameInvalid, "a name has 1 to %d bytes of UTF-8 without control characters", maxNameBytes)
	}
	return nil
}

func checkValue(value []byte) error {
	if len(value) > maxValueBytes {
		return newError(ErrTooLarge, "the value has %d bytes; the limit is %d", len(value), maxValueBytes)
	}
	return nil
}

func isClusterID(id string) bool {
	return len(id) == 32 && strings.Trim(id, "0123456789abcdef") == ""
}

// get returns a message with a query of keys and values. It leaves out empty values.
func get(route string, query ...string) message {
	separator := "?"
	for i := 0; i < len(query); i += 2 {
		if query[i+1] != "" {
			route += separator + query[i] + "=" + strings.ReplaceAll(url.QueryEscape(query[i+1]), "+", "%20")
			separator = "&"
		}
	}
	return message{method: http.MethodGet, path: route}
}

func post(route string, body any) message {
	return message{method: http.MethodPost, path: route, body: encode(body)}
}

func encode(body any) []byte {
	encoded, _ := json.Marshal(body) // It cannot fail for strings, numbers and bytes.
	return encoded
}

// decodeInto returns a parser that replaces *result, so that nothing remains of a damaged response.
func decodeInto[T any](result *T, isComplete func(*T) bool) func(*response) error {
	return func(resp *response) error {
		var decoded T
		if json.Unmarshal(resp.body, &decoded) != nil || !isComplete(&decoded) {
			return errDamaged
		}
		*result = decoded
		return nil
	}
}

// formatDuration rounds up to milliseconds.
func formatDuration(d time.Duration) string {
	count := d.Milliseconds()
	if d%time.Millisecond > 0 {
		count++
	}
	return strconv.FormatInt(count, 10) + "ms"
}

func milliseconds(count int64) time.Duration {
	return time.Duration(min(max(count, 0), maxReportedTime.Milliseconds())) * time.Millisecond
}

// wallTime returns the zero time for 0, which stands for a time that the node does not know.
func wallTime(unixMS int64) time.Time {
	if unixMS == 0 {
		return time.Time{}
	}
	return time.UnixMilli(unixMS)
}

// textOrBytes returns data that the server sends as text if it is UTF-8, and otherwise in Base64.
func textOrBytes(text string, bytes []byte) []byte {
	if text == "" {
		return bytes
	}
	return []byte(text)
}

// claimJSON names a claim in a request.
type claimJSON struct {
	Name  string  `json:"name"`
	Claim ClaimID `json:"claim"`
}

type errorJSON struct {
	// pauseJSON also has the author of a revocation, and the remaining time of a claim.
	pauseJSON
	Code        Code   `json:"error"`
	Class       Class  `json:"class"`
	Message     string `json:"message"`
	Name        string `json:"name"`
	Reason      string `json:"reason"`
	Holder      string `json:"holder"`
	Token       uint64 `json:"token,string"`
	GrantedAtMS int64  `json:"granted_at_ms"`
	EndedAtMS   int64  `json:"ended_at_ms"`
	Predecessor string `json:"predecessor"`
}

// toError returns nil if the object is not an error.
func (j *errorJSON) toError(status int) *Error {
	if j.Code == "" {
		return nil
	}
	err := &Error{
		Code: j.Code, Message: j.Message, Name: j.Name, Reason: j.Reason, Holder: j.Holder,
		Class: j.Class.orDefault(status), predecessor: j.Predecessor,
		rank: cmp.Or(codeRanks[j.Code], rankNodeError),
	}
	switch j.Code {
	case errAlreadyDone:
		err.doneBy = &JobRun{j.Holder, j.Token, wallTime(j.GrantedAtMS), wallTime(j.EndedAtMS)}
	case ErrLost:
		err.Revocation = j.toRevocation()
	case ErrPaused:
		pause := j.toPause()
		err.Pause = &pause
	}
	if j.RemainingMS != nil && j.Code != ErrPaused {
		err.Remaining = milliseconds(*j.RemainingMS)
	}
	return err
}

// parseError returns nil if the body is not an error object.
func parseError(resp *response) *Error {
	var decoded errorJSON
	if json.Unmarshal(resp.body, &decoded) != nil {
		return nil
	}
	return decoded.toError(resp.StatusCode)
}

// statusJSON is the state of a claim, from an acquire or a renewal: it holds, waits, or has an error.
type statusJSON struct {
	errorJSON
	Claim    ClaimID        `json:"claim"`
	ValidMS  int64          `json:"valid_ms_from_request"`
	Position int64          `json:"position"`
	Record   optionalRecord `json:"record"`
}

// describes reports whether the status is complete, and concerns that claim. The ID 0 matches any claim on the name.
func (s *statusJSON) describes(claim claimJSON) bool {
	return s.Name == claim.Name && s.Claim != 0 && (claim.Claim == 0 || s.Claim == claim.Claim) &&
		(s.Token != 0 || s.Position > 0)
}

type recordJSON struct {
	Name    string `json:"name"`
	Version uint64 `json:"version,string"`
	Text    string `json:"content"`
	Bytes   []byte `json:"content_base64"`
}

func (j recordJSON) toRecord() Record {
	return Record{Name: j.Name, Content: textOrBytes(j.Text, j.Bytes), Version: j.Version}
}

// An optionalRecord tells a missing key from null, which says that the lease has no record.
type optionalRecord struct {
	isKnown bool
	recordJSON
}

func (r *optionalRecord) UnmarshalJSON(data []byte) error {
	r.isKnown = true
	return json.Unmarshal(data, &r.recordJSON)
}
