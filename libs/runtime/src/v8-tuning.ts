/** Sets V8 up for a server that handles many small requests. */
import { setFlagsFromString } from 'node:v8';

/**
 * A request passes several hundred functions, and none of them is a hot loop. By default V8 compiles the same callees into many callers, which
 * takes CPU time from requests for minutes after a start. The limits are bytes of bytecode: of one callee (default 460), and of all
 * callees of a function (920).
 */
const INLINING = ['--max-inlined-bytecode-size=200', '--max-inlined-bytecode-size-cumulative=300'];

/**
 * The heap may grow to three times its live size before a full collection. V8's own choice is up to four times, but a heap that has stopped
 * growing gets only 8 MB. Buffers use those up sooner than the young generation fills, so every collection of a store node would be a full
 * one, of 20 to 70 ms.
 */
const HEAP_GROWTH = '--heap-growing-percent=200';

/** Call it when the program has started: once a flag has changed, V8 no longer uses the precompiled code of Node's own modules. */
export function tuneV8(): void {
  for (const flag of [...INLINING, HEAP_GROWTH]) setFlagsFromString(flag);
}
