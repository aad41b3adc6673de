// The entry point of the renewal thread.

import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { includingSuspension, SystemClock } from "../clock.js";
import { Identity, type IdentityFiles } from "../credentials.js";
import { createEndpoints } from "../endpoint.js";
import { monotonicNow, wallNow } from "../real-time.js";
import { Requests } from "../requests.js";
import { Control, type Order, type Route, type ThreadData } from "./protocol.js";
import { Scanner } from "./scanner.js";
import { CA_STORE, createCAReceiver } from "./trust.js";

const data: ThreadData = workerData;
const eventLoop = parentPort as MessagePort;
const clock = new SystemClock(includingSuspension(monotonicNow, wallNow, data.clock));

function connect(route: Route, lastGood: IdentityFiles): Requests {
  const identity = new Identity();
  identity.adopt(lastGood);
  const settings = { ...route, endpoints: route.endpoints.map((url) => new URL(url)), implicitEndpoints: undefined };
  const requests = new Requests(clock, createEndpoints(settings, identity), route.timeoutMs);
  requests.cluster.id = route.cluster;
  requests.mayChangeCluster = () => false;
  return requests;
}

const scanner = new Scanner(clock, new Control(data.control), {
  connect,
  receiveDefaultCAs: createCAReceiver(CA_STORE),
  ping: () => eventLoop.postMessage(undefined),
  report: (report) => data.reports.postMessage(report),
});
eventLoop.on("message", (order: Order) => scanner.handleOrder(order));
