import { codeOf } from "./policy.js";
import type { Request, Requests } from "./requests.js";
import type { LeaseRecord } from "./types.js";
import { asBigInt, asString, makeRecord, parseBody, withQuery } from "./wire.js";

type Options = Pick<Request<unknown>, "signal" | "cluster" | "silenceMs" | "deadline" | "beforeAttempt">;

export interface RecordWrite {
  readonly name: string;
  /** Without content, the write deletes the record. */
  readonly content?: Uint8Array;
  /** The version that the write replaces, so that a delayed attempt cannot undo a later write (rule 15). */
  readonly version: bigint | undefined;
  readonly claim?: string;
  readonly ttl?: string | undefined;
}

export async function readRecord(requests: Requests, name: string, options: Options): Promise<LeaseRecord | undefined> {
  try {
    const answer = await requests.send({
      ...options,
      method: "GET",
      path: withQuery("record", { name }),
      allowsEarlyAttempt: true,
      parse({ headers, body }) {
        // Unlike JSON, a record does not show that a broken connection has cut it off.
        if (!headers["content-length"] && !headers["transfer-encoding"]) throw new TypeError("the length is unknown");
        // A proxy can mark the tag as weak.
        return makeRecord(name, body.slice(), asBigInt(asString(headers.etag).replace(/^(W\/)?"|"$/g, "")));
      },
    });
    return answer.value;
  } catch (error) {
    if (codeOf(error) === "not_found") return undefined;
    throw error;
  }
}

/** Returns the new version, or 0 after a deletion. */
export async function writeRecord(requests: Requests, write: RecordWrite, options: Options): Promise<bigint> {
  const { name, content, version, claim, ttl } = write;
  const headers: Record<string, string> = version ? { "If-Match": `"${version}"` } : { "If-None-Match": "*" };
  if (claim) headers["Leasehold-Claim"] = claim;
  if (content) headers["Content-Type"] = "application/octet-stream";
  const answer = await requests.send({
    ...options,
    method: content ? "PUT" : "DELETE",
    path: withQuery("record", { name, ttl }),
    headers,
    body: content,
    change: "once",
    allowsEarlyAttempt: true,
    parse: (response) => asBigInt(parseBody(response).version ?? (content ? undefined : "0")),
  });
  return answer.value;
}
