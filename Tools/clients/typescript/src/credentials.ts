// Reads credentials each time they are used, so that they can be replaced (rule 20).
//
// The reads are synchronous. Asynchronous ones share a thread pool with the application, which could delay a renewal.

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { closeSync, existsSync, openSync, readSync, statSync } from "node:fs";
import { join } from "node:path";
import { createSecureContext, type SecureContext } from "node:tls";
import { LeaseholdError } from "./errors.js";
import { messageOf } from "./policy.js";
import { monotonicNow } from "./real-time.js";
import { doNothing } from "./signals.js";

/** How every credential begins, and its length. */
const SECRET_PREFIX = "leasehold_";
const SECRET_LENGTH = 53;
const MAX_CREDENTIAL_BYTES = 4096;
const MAX_PEM_BYTES = 1 << 20;
/** The least time between two warnings about the credential, or about the certificates. */
const WARNING_INTERVAL_MS = 60_000;

function unusable(path: string, problem: string): LeaseholdError {
  return new LeaseholdError("certificate_invalid", `cannot use ${path}: ${problem}`);
}

/** Reads a file to its end, and drops byte order marks. A bundle can have one before each certificate. */
function read(path: string, maxBytes: number): string {
  let descriptor: number | undefined;
  try {
    // Opening a named pipe would block the event loop until it has a writer.
    const status = statSync(path);
    if (status.isFIFO() || status.isSocket()) {
      throw new Error("it is read again later to notice changes, so it cannot be a pipe; save it in a file");
    }
    descriptor = openSync(path, "r");
    const buffer = new Uint8Array(maxBytes + 1);
    let length = 0;
    while (length <= maxBytes) {
      const count = readSync(descriptor, buffer, length, buffer.length - length, null);
      if (count === 0) return new TextDecoder().decode(buffer.subarray(0, length)).replaceAll("\uFEFF", "");
      length += count;
    }
    throw new Error(`it exceeds the limit of ${maxBytes >> 10} KiB`);
  } catch (error) {
    throw unusable(path, messageOf(error));
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Refuses a file that is empty, or ends within a block. Node.js would ignore the file, or that block. */
function readPEM(path: string, what: string): string {
  const text = read(path, MAX_PEM_BYTES);
  const count = (marker: RegExp) => text.match(marker)?.length ?? 0;
  if (!text.includes(`${what.toUpperCase()}-----`)) throw unusable(path, `it contains no ${what}`);
  if (count(/-----BEGIN /g) !== count(/-----END [\w ]+-----/g)) throw unusable(path, "it is incomplete");
  return text;
}

function readCredential(path: string): string {
  const credential = read(path, MAX_CREDENTIAL_BYTES).trim();
  if (/^["']/.test(credential)) throw unusable(path, "the credential is in quotes; remove them");
  if (!/^[!-~]+$/.test(credential)) throw unusable(path, "it must contain one credential");
  const beginsLikeSecret = SECRET_PREFIX.startsWith(credential.slice(0, SECRET_PREFIX.length));
  if (beginsLikeSecret && credential.length < SECRET_LENGTH) throw unusable(path, "the credential is incomplete");
  return credential;
}

/** The content of a folder from `leasehold cert`. */
interface CertificateFiles {
  readonly ca: string;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

interface Certificates {
  readonly files: CertificateFiles;
  readonly context: SecureContext;
}

/** The content of a client's files. It can be sent to another thread. */
export interface IdentityFiles {
  readonly credential: string | undefined;
  readonly certificates: CertificateFiles | undefined;
}

function withContext(files: CertificateFiles): Certificates {
  // `ca.crt` can have only an intermediate authority. To add its root would widen the trust.
  const options = { ...files, allowPartialTrustChain: true };
  return { files, context: createSecureContext(options) };
}

function parseKey(key: string): KeyObject {
  try {
    return createPrivateKey(key);
  } catch {
    // For an encrypted key, OpenSSL says only that it was "interrupted or cancelled".
    throw new Error("tls.key contains no private key without a passphrase");
  }
}

function readCertificates(folder: string, last: Certificates | undefined): Certificates {
  const file = (name: string) => join(folder, name);
  const ca = readPEM(file("ca.crt"), "certificate");
  // A certificate that has disappeared is being replaced. Without it, the nodes would refuse the client.
  const hasCertificate = last?.files.cert !== undefined || existsSync(file("tls.crt"));
  const cert = hasCertificate ? readPEM(file("tls.crt"), "certificate") : undefined;
  const key = hasCertificate ? readPEM(file("tls.key"), "private key") : undefined;
  if (last && last.files.ca === ca && last.files.cert === cert && last.files.key === key) return last;
  try {
    // The context notices a wrong key only if it has the same algorithm as the right one.
    if (cert && key && !new X509Certificate(cert).checkPrivateKey(parseKey(key))) {
      throw new Error("tls.key is not the key of tls.crt");
    }
    return withContext({ ca, cert, key });
  } catch (error) {
    throw unusable(folder, messageOf(error));
  }
}

type Warn = (context: string, error: unknown) => void;

/** Keeps the content of files while they are unusable, as in the middle of a change. */
class LastGood<Content> {
  readonly #warn: (error: unknown) => void;
  #content: Content | undefined;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(what: string, warn: Warn) {
    this.#warn = (error) => warn(`the client keeps using the last good ${what}`, error);
  }

  get content(): Content | undefined {
    return this.#content;
  }

  /** Reads the files again. Throws only if they have never been usable. */
  load(readFiles: (last: Content | undefined) => Content): Content {
    try {
      this.#content = readFiles(this.#content);
    } catch (error) {
      if (this.#content === undefined) throw error;
      if (monotonicNow() - this.#warnedAt >= WARNING_INTERVAL_MS) {
        this.#warnedAt = monotonicNow();
        this.#warn(error);
      }
    }
    return this.#content;
  }
}

/** The credential and the certificates of a client. All its endpoints share them, and name the same paths. */
export class Identity {
  readonly #credential: LastGood<string>;
  readonly #certificates: LastGood<Certificates>;

  constructor(warn: Warn = doNothing) {
    this.#credential = new LastGood("credential", warn);
    this.#certificates = new LastGood("certificates", warn);
  }

  get lastGood(): IdentityFiles {
    return { credential: this.#credential.content, certificates: this.#certificates.content?.files };
  }

  /** Takes the `lastGood` of another thread, for the case that the files are unusable when this one first reads them. */
  adopt({ credential, certificates }: IdentityFiles): void {
    if (credential) this.#credential.load(() => credential);
    if (certificates) this.#certificates.load(() => withContext(certificates));
  }

  loadCredential(path: string): string {
    return this.#credential.load(() => readCredential(path));
  }

  loadContext(folder: string): SecureContext {
    return this.#certificates.load((last) => readCertificates(folder, last)).context;
  }
}
