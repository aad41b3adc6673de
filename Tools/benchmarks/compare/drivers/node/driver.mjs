// Times the calls of Leasehold's library, as calls.py describes.
import { createInterface } from "node:readline";
import * as client from "./leasehold.mjs";

let operations = [];
let calls = 0;

/** Returns the elapsed seconds divided by the number of calls. */
async function measure(seconds) {
  const began = performance.now();
  const earlierCalls = calls;
  const elapsed = () => (performance.now() - began) / 1000;
  const repeat = async (operate) => {
    do await operate(++calls);
    while (elapsed() < seconds);
  };
  await Promise.all(operations.map(repeat));
  return elapsed() / (calls - earlierCalls);
}

for await (const line of createInterface({ input: process.stdin })) {
  const [request, ...words] = line.split(" ");
  if (request === "measure") {
    process.stdout.write(`${await measure(Number(words[0]))}\n`);
  } else {
    const [call, size, ...names] = words;
    operations = await Promise.all(names.map((name) => client.calls[call](name, Number(size))));
  }
}
await client.close();
