/**
 * Returns memory to the system while a process is idle.
 *
 * V8 can compact the heap of an idle process, but since Node 24 it never considers a plain Node process idle. So we set its memory-saver
 * mode after five idle minutes, and clear it when work resumes: under load the mode would cost up to a third more CPU. Forcing a
 * collection instead would stop the process for all of it.
 *
 * The price is high, which is why it waits so long. With no request in flight, V8 frees the shapes of their objects, and all compiled code
 * that knows them. Requests then cost three times as much CPU for some seconds, and a quarter more after ten.
 *
 * Buffers live outside V8's heap, in glibc's, which returns only free memory at its end. `malloc_trim` returns all of it: 40 MB in a store
 * node with many rows. That costs later requests next to nothing, so it waits only 15 s. It can only be called through `node:ffi`. Without
 * that, or with another libc, everything else works as before.
 */
import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';

const LOOK_EVERY_MS = 5_000;
/** A process is idle below this share of busy time. A store node's own background work takes a tenth of it. */
const IDLE_SHARE = 0.1;
/** Idle checks in a row, so that a pause of less than five minutes changes nothing. */
const IDLE_LOOKS = 60;
/** Repeated, since V8 frees buffers in steps. Each call takes a few milliseconds. */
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

/** Does nothing without glibc or `node:ffi`. */
function mallocTrim(): () => void {
  const emitWarning = process.emitWarning.bind(process);
  process.emitWarning = () => {}; // no warning in every log that node:ffi is experimental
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
