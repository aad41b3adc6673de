export { Client } from "./client.js";
export { type FailedAttempt, HeldError, LeaseholdError, LeaseLostError } from "./errors.js";
export type * from "./types.js";
