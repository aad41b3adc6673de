package leasehold

// A tokenMark is the highest token that one cluster had granted to the client at some time.
type tokenMark struct {
	cluster string
	token   uint64
}

// mark returns what the grant of an acquire must exceed if it is sent from now on. It also returns the proof of a
// rollback, or nil.
func (v *clusterView) mark() (tokenMark, *Error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return tokenMark{v.id, v.highestToken}, v.rollback
}

// recordGrant returns an error if the grant must not be used. Tokens that have arrived after the mark prove nothing,
// because responses overtake each other.
func (v *clusterView) recordGrant(cluster string, token uint64, mark tokenMark) *Error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if cluster != v.id {
		return replacedError()
	}
	if v.rollback == nil && mark.cluster == cluster && token <= mark.token {
		v.rollback = newError(ErrClusterRolledBack, "the cluster was rolled back: it granted token %d after token %d; "+
			"this client accepts no lease from it until an operator restores it with leasehold backup restore",
			token, mark.token)
	}
	v.highestToken = max(v.highestToken, token)
	return v.rollback
}
