package leasehold

import (
	"fmt"
	"strconv"
	"strings"
)

// A ClaimID identifies a hold on a lease, or a place in its queue. It is not a fencing token.
type ClaimID uint64

// String returns a text such as "c173", as the command line shows it.
func (id ClaimID) String() string { return "c" + strconv.FormatUint(uint64(id), 10) }

// MarshalText returns the same text as [ClaimID.String].
func (id ClaimID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText parses a text such as "c173". It refuses a fencing token.
func (id *ClaimID) UnmarshalText(text []byte) error {
	digits, hasPrefix := strings.CutPrefix(string(text), "c")
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		return fmt.Errorf("expected a claim ID such as c173, not %q", text)
	}
	if !hasPrefix {
		return fmt.Errorf("expected a claim ID such as c173, but %s is a fencing token", text)
	}
	*id = ClaimID(number)
	return nil
}
