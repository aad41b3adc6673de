import type { LeaseChange, WatchEvent } from "./types.js";
import {
  asBigInt,
  asClaimID,
  asObject,
  asString,
  decodeText,
  optional,
  parseBytes,
  parseError,
  serializable,
} from "./wire.js";

/** An event has a value of 4 KiB and a few labels, even with every byte escaped. */
const MAX_LINE_LENGTH = 256 * 1024;

/** A position of the stream, and the event that has led there. The starting position has no event. */
export interface Progress {
  readonly position: string;
  readonly event?: WatchEvent;
}

/** Splits `text/event-stream` into events. An event counts only when its last line has arrived. */
export class EventStreamParser {
  readonly #decoder = new TextDecoder();
  #partialLine = "";
  #id: string | undefined;
  #data: string | undefined;

  /** Throws the error with which the node ends the stream, or a `TypeError` if the stream is damaged. */
  *read(chunk: Uint8Array): Generator<Progress> {
    const lines = (this.#partialLine + this.#decoder.decode(chunk, { stream: true })).split(/\r?\n/);
    this.#partialLine = lines.pop() ?? "";
    for (const line of lines) {
      if (line.startsWith("id:")) this.#id = line.slice(3).trim();
      if (line.startsWith("data:")) this.#data = line.slice(5);
      if (line !== "") continue;
      const [id, data] = [this.#id, this.#data];
      this.#id = this.#data = undefined;
      const event = optional(data, parseEvent);
      if (event) yield { position: event.position, event };
      else if (id !== undefined) yield { position: asPosition(id) };
    }
    if (this.#partialLine.length > MAX_LINE_LENGTH) throw new TypeError("an event is too long");
  }
}

function asPosition(value: unknown): string {
  if (!/^\d{1,20}(\.\d{1,20})?$/.test(asString(value))) throw new TypeError("expected a position");
  return asString(value);
}

function parseEvent(data: unknown): WatchEvent {
  const event = asObject(JSON.parse(asString(data)));
  if ("error" in event) throw parseError(event);
  const position = asPosition(event.position);
  if (event.event === "resync_required") return { kind: "resync_required", position };
  const value = parseBytes(event, "value");
  return serializable({
    kind: asString(event.event) as LeaseChange["kind"],
    position,
    name: asString(event.name),
    claimID: optional(event.claim, asClaimID),
    token: optional(event.token, asBigInt),
    holder: optional(event.holder, asString),
    value,
    valueText: decodeText(value),
  });
}
