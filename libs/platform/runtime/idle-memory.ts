/**
 * Returns memory to the system while a process is idle.
 *
 * V8 can compact an idle heap, but since Node 24 it never considers a plain Node process idle. We therefore enable its
 * memory-saver mode after five idle minutes, and disable it when work resumes, because under load it costs up to a third more
 * CPU. Forcing a collection instead would block the process until it finished.
 *
 * The wait is long because compacting is expensive. With no request in flight, V8 frees the shapes of request objects and all
 * compiled code that depends on them. Requests then cost three times the CPU for a few seconds, and still a quarter more after
 * ten seconds.
 *
 * Buffers are allocated by glibc, which returns free memory only from the end of its heap. `malloc_trim` returns all of it: 40 MB
 * in a store node with many rows. This barely affects later requests, so it runs after only 15 s. It is skipped without glibc or
 * `node:ffi`.
 */
import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';

const LOOK_EVERY_MS = 5_000;
/** A process is idle if its event loop utilization is at most this. A store node's background work uses a tenth of that. */
const IDLE_SHARE = 0.1;
/** Consecutive idle checks before memory-saver mode is enabled: five minutes. */
const IDLE_LOOKS = 60;
/** Trimming is repeated because V8 frees buffers gradually. Each call takes a few milliseconds. */
const TRIM_EVERY_LOOKS = 3;

/** Runs until the process ends, without keeping it alive. */
export function saveMemoryWhenIdle(lookEveryMs = LOOK_EVERY_MS): void {
  let last = performance.eventLoopUtilization();
  let idleLooks = 0;
  let trim: (() => void) | null = null;
  setInterval(() => {
    const now = performance.eventLoopUtilization();
    const isIdle = performance.eventLoopUtilization(now, last).utilization <= IDLE_SHARE;
    last = now;
    if (isIdle) {
      if (++idleLooks === IDLE_LOOKS) setFlagsFromString('--memory-saver-mode');
      if (idleLooks % TRIM_EVERY_LOOKS === 0) (trim ??= mallocTrim())();
    } else {
      if (idleLooks >= IDLE_LOOKS) setFlagsFromString('--no-memory-saver-mode');
      idleLooks = 0;
    }
  }, lookEveryMs).unref();
}

/** The part of `node:ffi` that is used here; @types/node does not have it yet. */
interface Ffi {
  dlopen(
    library: string,
    functions: Record<string, { arguments: string[]; return: string }>,
  ): { functions: Record<string, (padding: bigint) => number> };
}

/** Returns a function that calls `malloc_trim`, or does nothing without glibc or `node:ffi`. */
function mallocTrim(): () => void {
  const emitWarning = process.emitWarning.bind(process);
  process.emitWarning = () => {}; // suppress the warning that node:ffi is experimental
  try {
    const ffi = process.getBuiltinModule('node:ffi') as unknown as Ffi | undefined;
    const trim = ffi?.dlopen('libc.so.6', { malloc_trim: { arguments: ['uint64'], return: 'int32' } }).functions.malloc_trim;
    return () => void trim?.(0n);
  } catch {
    return () => {};
  } finally {
    process.emitWarning = emitWarning;
  }
}
