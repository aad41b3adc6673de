export { FakeLease, type FakeLeaseOptions } from "./fake-lease.js";
export { startServer, type TestServer, type TestServerOptions } from "./server.js";
