package main

import "strconv"

// unlockScript is from Redis's page "Distributed Locks with Redis".
const unlockScript = `if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end`

type redis struct {
	*connection
	holder, ttlMS, scriptHash string
}

func newRedis(to server, holder string) locker {
	r := &redis{connection: to.dial(""), holder: holder, ttlMS: strconv.FormatInt(ttl.Milliseconds(), 10)}
	r.call("SCRIPT", "LOAD", unlockScript)
	r.scriptHash = string(r.readLine())
	return r
}

// call returns the first line of the reply.
func (r *redis) call(words ...string) []byte {
	request := appendCount(r.output, '*', len(words))
	for _, word := range words {
		request = append(append(appendCount(request, '$', len(word)), word...), "\r\n"...)
	}
	r.send(request)
	line := r.readLine()
	if line[0] == '-' {
		unexpected(line)
	}
	return line
}

func appendCount(request []byte, kind byte, count int) []byte {
	return append(strconv.AppendInt(append(request, kind), int64(count), 10), "\r\n"...)
}

func (r *redis) acquire(name string) (uint64, bool) {
	return 0, string(r.call("SET", name, r.holder, "NX", "PX", r.ttlMS)) == "+OK"
}

func (r *redis) release(name string, _ uint64) bool {
	return string(r.call("EVALSHA", r.scriptHash, "1", name, r.holder)) == ":1"
}
