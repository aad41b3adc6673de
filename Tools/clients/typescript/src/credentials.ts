// Reads credentials each time they are used, so that they can be replaced (rule 20).
//
// The reads are synchronous. Asynchronous ones share a thread pool with the application, which could delay a renewal.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createSecureContext, type SecureContext } from "node:tls";
import { LeaseholdError } from "./errors.js";
import { messageOf } from "./policy.js";

function unusable(path: string, problem: string): LeaseholdError {
  return new LeaseholdError("certificate_invalid", `cannot use ${path}: ${problem}`);
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    throw unusable(path, messageOf(error));
  }
}

export function readCredential(path: string): string {
  const credential = read(path).trim();
  if (!/^[!-~]{1,4096}$/.test(credential)) throw unusable(path, "it must contain one credential");
  return credential;
}

/** A folder from `leasehold cert`. */
export class CertificateFolder {
  readonly #path: string;
  #cached: { files: string; context: SecureContext } | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  load(): SecureContext {
    const file = (name: string) => join(this.#path, name);
    const ca = read(file("ca.crt"));
    if (!ca.includes("-----BEGIN CERTIFICATE-----")) throw unusable(file("ca.crt"), "it contains no certificate");
    const identity = existsSync(file("tls.crt")) ? { cert: read(file("tls.crt")), key: read(file("tls.key")) } : {};
    const files = JSON.stringify([ca, identity]);
    // `ca.crt` can have only an intermediate authority. To add its root would widen the trust.
    const options = { ca, ...identity, allowPartialTrustChain: true };
    try {
      if (this.#cached?.files !== files) this.#cached = { files, context: createSecureContext(options) };
    } catch (error) {
      throw unusable(this.#path, messageOf(error));
    }
    return this.#cached.context;
  }
}
