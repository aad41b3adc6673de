package main

const (
	zooKeeperCreate, zooKeeperDelete     = 1, 2
	zooKeeperNoNode, zooKeeperNodeExists = -101, -110

	sessionTimeoutMS                      = 40_000
	allPermissions, ephemeral, anyVersion = 31, 1, 0xffffffff
)

// zooKeeper locks by creating an ephemeral node. The recipe for a lock with a queue needs a further request.
type zooKeeper struct {
	*connection
	holder   string
	sequence uint32
}

func newZooKeeper(to server, holder string) locker {
	z := &zooKeeper{connection: to.dial(""), holder: holder}
	request := append(z.output, make([]byte, 16)...) // length, protocol version, last transaction
	request = big.AppendUint32(request, sessionTimeoutMS)
	request = appendText(big.AppendUint64(request, 0), string(make([]byte, 16))) // a new session, without a password
	z.roundTrip(request)
	return z
}

func appendText(request []byte, text string) []byte {
	return append(big.AppendUint32(request, uint32(len(text))), text...)
}

func (z *zooKeeper) roundTrip(request []byte) []byte {
	big.PutUint32(request, uint32(len(request)-4))
	z.send(request)
	return z.read(int(big.Uint32(z.read(4))))
}

func (z *zooKeeper) begin(operation uint32, name string) []byte {
	z.sequence++
	request := big.AppendUint32(append(z.output, 0, 0, 0, 0), z.sequence)
	return appendText(big.AppendUint32(request, operation), "/"+name)
}

// call reports whether a request has succeeded. The refusal is the only error that it expects.
func (z *zooKeeper) call(request []byte, refusal int32) bool {
	response := z.roundTrip(request)
	code := int32(big.Uint32(response[12:]))
	if code != 0 && code != refusal {
		unexpected(response)
	}
	return code == 0
}

func (z *zooKeeper) acquire(name string) (uint64, bool) {
	request := appendText(z.begin(zooKeeperCreate, name), z.holder)
	request = big.AppendUint32(big.AppendUint32(request, 1), allPermissions) // an access list with one entry
	request = appendText(appendText(request, "world"), "anyone")
	return 0, z.call(big.AppendUint32(request, ephemeral), zooKeeperNodeExists)
}

func (z *zooKeeper) release(name string, _ uint64) bool {
	return z.call(big.AppendUint32(z.begin(zooKeeperDelete, name), anyVersion), zooKeeperNoNode)
}
