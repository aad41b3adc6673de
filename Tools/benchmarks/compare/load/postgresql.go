package main

import "fmt"

// Each statement returns a row if it succeeds.
const (
	acquireStatement = `INSERT INTO lease VALUES ($1, $2, nextval('token'), now() + '%d s') ON CONFLICT (name) DO UPDATE
		SET holder = $2, token = excluded.token, expires = excluded.expires WHERE lease.expires < now() RETURNING token`
	releaseStatement = `DELETE FROM lease WHERE name = $1 AND holder = $2 RETURNING token`
)

// postgreSQL keeps leases in a table. It uses prepared statements in the extended query protocol, as drivers do.
type postgreSQL struct {
	*connection
	holder string
}

func newPostgreSQL(to server, holder string) locker {
	p := &postgreSQL{to.dial(""), holder}
	const startup = "\x00\x03\x00\x00user\x00postgres\x00\x00"
	p.send(append(big.AppendUint32(p.output, uint32(4+len(startup))), startup...))
	p.readUntilReady()
	p.appendMessage('P', "acquire\x00", fmt.Sprintf(acquireStatement, int(ttl.Seconds())), "\x00\x00\x00")
	p.appendMessage('P', "release\x00", releaseStatement, "\x00\x00\x00")
	p.sync()
	return p
}

func (p *postgreSQL) appendMessage(kind byte, parts ...string) {
	start := len(p.output) + 1
	p.output = append(p.output, kind, 0, 0, 0, 0)
	for _, part := range parts {
		p.output = append(p.output, part...)
	}
	big.PutUint32(p.output[start:], uint32(len(p.output)-start))
}

func (p *postgreSQL) sync() (hasRow bool) {
	p.appendMessage('S')
	p.send(p.output)
	return p.readUntilReady()
}

// readUntilReady returns after the commit.
func (p *postgreSQL) readUntilReady() (hasRow bool) {
	for {
		header := p.read(5)
		kind := header[0]
		switch body := p.read(int(big.Uint32(header[1:])) - 4); kind {
		case 'D':
			hasRow = true
		case 'E':
			unexpected(body)
		case 'Z':
			return hasRow
		}
	}
}

func (p *postgreSQL) execute(statement, name string) bool {
	length := func(text string) string { return string(big.AppendUint32(nil, uint32(len(text)))) }
	// The unnamed portal, with two parameters and the result as text.
	p.appendMessage('B', "\x00", statement, "\x00\x00\x00\x00\x02", length(name), name, length(p.holder), p.holder, "\x00\x00")
	p.appendMessage('E', "\x00\x00\x00\x00\x00")
	return p.sync()
}

func (p *postgreSQL) acquire(name string) (uint64, bool) { return 0, p.execute("acquire", name) }

func (p *postgreSQL) release(name string, _ uint64) bool { return p.execute("release", name) }
