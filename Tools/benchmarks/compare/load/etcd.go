package main

// etcd attaches all locks of a client to one lease, as the package concurrency of etcd's client does.
// The field numbers are those of etcd's rpc.proto.
type etcd struct {
	*grpc
	holder string
	lease  uint64
}

func newEtcd(to server, holder string) locker {
	e := &etcd{grpc: dialGRPC(to), holder: holder}
	e.lease = e.grantLease()
	return e
}

func (e *etcd) grantLease() uint64 {
	return e.call("/etcdserverpb.Lease/LeaseGrant", message{}.number(1, uint64(ttl.Seconds()))).numberOf(2)
}

func (e *etcd) putIfMissing(name string, lease uint64) bool {
	key := message(name)
	isMissing := message{}.number(2, 1).bytes(3, key).number(5, 0) // create_revision == 0
	put := message{}.bytes(1, key).bytes(2, message(e.holder)).number(3, lease)
	transaction := message{}.bytes(1, isMissing).bytes(2, message{}.bytes(2, put))
	return e.call("/etcdserverpb.KV/Txn", transaction).numberOf(2) == 1
}

func (e *etcd) acquire(name string) (uint64, bool) { return 0, e.putIfMissing(name, e.lease) }

func (e *etcd) release(name string, _ uint64) bool {
	return e.call("/etcdserverpb.KV/DeleteRange", message{}.bytes(1, message(name))).numberOf(2) == 1
}

// etcdWithLeasePerLock gives each lock a TTL of its own, as Leasehold does. That needs a second request.
type etcdWithLeasePerLock struct{ etcd }

func newEtcdWithLeasePerLock(to server, holder string) locker {
	return &etcdWithLeasePerLock{etcd{grpc: dialGRPC(to), holder: holder}}
}

func (e *etcdWithLeasePerLock) acquire(name string) (uint64, bool) {
	lease := e.grantLease()
	return lease, e.putIfMissing(name, lease)
}

// release ends the program if the lease is missing, because that is an error of gRPC.
func (e *etcdWithLeasePerLock) release(_ string, lease uint64) bool {
	e.call("/etcdserverpb.Lease/LeaseRevoke", message{}.number(1, lease))
	return true
}
