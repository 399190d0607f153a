/**
 * Tells V8's optimizing compiler to copy fewer functions into their callers.
 *
 * A request passes several hundred functions, and none of them is a hot loop. By default V8 compiles the same callees into many callers.
 * That takes CPU time from requests for minutes after a start, and makes more code than the processor's caches hold.
 */
import { setFlagsFromString } from 'node:v8';

/** Bytes of bytecode: of one callee, and of all callees of a function. V8's defaults are 460 and 920. */
const LIMITS = ['--max-inlined-bytecode-size=200', '--max-inlined-bytecode-size-cumulative=300'];

/** Call it when the program has started: once a flag has changed, V8 no longer uses the precompiled code of Node's own modules. */
export function limitInlining(): void {
  for (const limit of LIMITS) setFlagsFromString(limit);
}
