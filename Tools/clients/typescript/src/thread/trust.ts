// Makes the renewal thread trust the CAs that the program trusts. This concerns only clients without a `ca.crt`.
//
// `NODE_EXTRA_CA_CERTS` and `--use-openssl-ca` apply to the whole process. `tls.setDefaultCACertificates` applies only
// to the thread that calls it, and in Node.js 26 so do `--use-system-ca` and `NODE_USE_SYSTEM_CA`.

import tls from "node:tls";
import { isDeepStrictEqual } from "node:util";

/** Node.js has both functions since 22.19 and 24.5. */
export interface CAStore {
  /** Returns the same array until the certificates are replaced. */
  getCACertificates(type: "default" | "extra"): readonly string[];
  setDefaultCACertificates(certificates: readonly string[]): void;
}

/** The default CAs of the current thread, or undefined if this version of Node.js cannot replace them. */
export const CA_STORE = "setDefaultCACertificates" in tls ? (tls as unknown as CAStore) : undefined;

/**
 * Returns the environment with which a new thread trusts the system's CAs, if the program does. The variable also
 * replaces the flag, because a thread of Node.js 24 or older does not start with that flag.
 */
export function systemCAVariables(flags: readonly string[], variables: NodeJS.ProcessEnv): Record<string, string> {
  // Node.js accepts quotes in NODE_OPTIONS, and underscores in the name of a flag.
  const optionWords = (variables.NODE_OPTIONS ?? "").split(/[\s"]+/);
  const words = [...optionWords, ...flags].map((word) => word.replaceAll("_", "-"));
  const lastFlag = words.findLast((word) => word === "--use-system-ca" || word === "--no-use-system-ca");
  const usesSystemCA = lastFlag ? lastFlag === "--use-system-ca" : variables.NODE_USE_SYSTEM_CA === "1";
  // A program can set variables after its start, for example from a `.env` file. No thread starts with both settings.
  const usesOpenSSLCA = words.includes("--use-openssl-ca");
  return usesSystemCA && !usesOpenSSLCA ? { NODE_USE_SYSTEM_CA: "1" } : {};
}

/**
 * Returns the function with which the renewal thread takes the program's default CAs. It copies them only if the
 * program has replaced them, because under `--use-openssl-ca` the original list lacks the CAs of OpenSSL.
 */
export function createCAReceiver(store: CAStore | undefined): (certificates: readonly string[]) => void {
  let hasCopied = false;
  return (certificates) => {
    if (!store) return;
    const own = store.getCACertificates("default");
    // A thread trusts the extra CAs, but lists them only if its own environment has NODE_EXTRA_CA_CERTS.
    const originals = [own, [...own, ...store.getCACertificates("extra")]];
    const isOriginal = !hasCopied && originals.some((original) => isDeepStrictEqual(original, certificates));
    if (isOriginal) return;
    store.setDefaultCACertificates(certificates);
    hasCopied = true;
  };
}
