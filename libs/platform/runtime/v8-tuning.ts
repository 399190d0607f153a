/** Tunes V8 for a server that handles many small requests. */
import { setFlagsFromString } from 'node:v8';

/**
 * A request runs several hundred functions, none of which is a hot loop. By default, V8 inlines the same callees into many
 * callers, and that compilation competes with requests for minutes after startup. The limits are in bytes of bytecode, per callee
 * (default 460) and per calling function (default 920).
 */
const INLINING = ['--max-inlined-bytecode-size=200', '--max-inlined-bytecode-size-cumulative=300'];

/**
 * Lets the heap grow to three times its live size before a full collection. V8 normally allows up to four times, but only 8 MB
 * once the heap has stopped growing. Buffers use up those 8 MB before the young generation fills, so every collection in a store
 * node would be a full one, taking 20 to 70 ms.
 */
const HEAP_GROWTH = '--heap-growing-percent=200';

/**
 * Counts buffers towards that limit. By default they have a separate one of 64 MB, which the short-lived buffers of a checkpoint or
 * a rebuild reach before the young generation is collected. Each time, a full collection would delay requests for 100 ms.
 */
const BUFFER_LIMIT = '--external-memory-accounted-in-global-limit';

/**
 * A single property access sees subscribers, streams and messages of many shapes. By default, an access with more than four shapes
 * becomes megamorphic, and V8 looks the property up in a shared hash table. Those lookups took 7% of the CPU time.
 */
const POLYMORPHISM = '--max-valid-polymorphic-map-count=10';

/**
 * The first lost connection writes to fields that V8 took for constants, which invalidates much of the optimized code. By default,
 * V8 compiles all of it again at once, just when the requests of a lost zone fail over. This makes each function wait until it is
 * hot again, which spreads the work over seconds.
 */
const REOPTIMIZATION = '--no-reopt-after-lazy-deopts';

/** Call this after startup: once a flag has changed, V8 no longer uses the precompiled code of Node's built-in modules. */
export function tuneV8(): void {
  for (const flag of [...INLINING, HEAP_GROWTH, BUFFER_LIMIT, POLYMORPHISM, REOPTIMIZATION]) setFlagsFromString(flag);
  disableFastApiCalls();
}

/**
 * Prevents an abort of Node 26.10: "Lazy deopt after a fast API call with return value is unsupported". It occurs if a function
 * such as `Buffer.compare` or `Buffer.byteLength` causes a garbage collection that invalidates its optimized caller. Code that
 * is already optimized remains affected, so a program should call this as soon as its modules are loaded.
 */
export function disableFastApiCalls(): void {
  setFlagsFromString('--no-turbo-fast-api-calls');
}

/**
 * Makes V8 allocate every object in the young generation. V8 otherwise switches an allocation site to the old generation once
 * most of its objects have survived a collection, as those of requests in flight do in a small heap. Every finished request then
 * keeps its young objects alive until the next full collection. Use it in a process whose objects live for one request.
 */
export function disablePretenuring(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}
