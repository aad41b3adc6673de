/** The program of the renewal thread: `main.ts` with its imports. `embed-thread.mjs` writes this module. */
export declare const THREAD_SOURCE: string;
