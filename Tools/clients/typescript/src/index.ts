export { Client } from "./client.js";
export { HeldError, LeaseholdError, LeaseLostError } from "./errors.js";
export type * from "./types.js";
