/**
 * Returns memory to the system while a process is idle.
 *
 * V8's memory reducer cannot tell whether a Node process is idle. It compacts the heap about 100 and 200 seconds after the heap has
 * grown, even under load, so hosts that started together would pause together. We therefore postpone it indefinitely, and compact the
 * heap ourselves after five minutes without a request. V8's memory-saver mode then keeps the heap small until work resumes; under
 * load, that mode costs up to a third more CPU.
 *
 * The wait is long because compacting is expensive. With no request in flight, V8 frees the shapes of request objects and all
 * compiled code that depends on them. Requests then cost three times the CPU for a few seconds, and still a quarter more after
 * ten seconds.
 *
 * Buffers are allocated by glibc, which returns free memory only from the end of its heap. `malloc_trim` returns all of it: 40 MB
 * in a store node with many rows. This barely affects later requests, so it runs after only 15 s, and once a minute under load.
 * A busy process would otherwise keep the memory of its largest burst, such as a rebuild, from the page cache. It is skipped without
 * glibc or `node:ffi`.
 */
import { randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const LOOK_EVERY_MS = 5_000;
/** A process is quiet if its event loop utilization is at most this. A store node's background work uses a tenth of that. */
const QUIET_SHARE = 0.1;
/** Consecutive idle checks before the heap is compacted. With the 30 seconds until a process counts as idle, that is five minutes. */
const IDLE_LOOKS = 54;
/** All zones become idle at the same time. */
const STAGGER_LOOKS = 6;
/** The longest delay, 24 days, which begins again with each full collection. A running process cannot turn the reducer off. */
const POSTPONED_REDUCER = `--memory-reducer-delay-ms=${2 ** 31 - 1}`;
/** Trimming is repeated because V8 frees buffers gradually. Each call takes a few milliseconds. */
const TRIM_EVERY_LOOKS = { quiet: 3, busy: 12 };

/**
 * Runs until the process ends, without keeping it alive.
 * @param activity tells whether the process has requests, which a low utilization does not rule out
 */
export function saveMemoryWhenIdle(activity: { readonly isIdle: boolean }, lookEveryMs = LOOK_EVERY_MS): void {
  const dueLooks = IDLE_LOOKS + randomInt(STAGGER_LOOKS);
  let last = performance.eventLoopUtilization();
  let [quietLooks, idleLooks] = [0, 0];
  // Hosts that started together trim at different times.
  let looks = randomInt(TRIM_EVERY_LOOKS.busy);
  let trim: (() => void) | null = null;
  // Changing a flag during startup would slow it down (v8-tuning.ts).
  setTimeout(setFlagsFromString, lookEveryMs, POSTPONED_REDUCER).unref();
  setInterval(() => {
    quietLooks = performance.eventLoopUtilization(last).utilization <= QUIET_SHARE ? quietLooks + 1 : 0;
    if (quietLooks === 0 || !activity.isIdle) {
      if (idleLooks >= dueLooks) setFlagsFromString('--no-memory-saver-mode');
      idleLooks = 0;
    } else if (++idleLooks === dueLooks) compactHeap();
    if (++looks % TRIM_EVERY_LOOKS.busy === 0 || (quietLooks > 0 && quietLooks % TRIM_EVERY_LOOKS.quiet === 0))
      (trim ??= mallocTrim())();
    last = performance.eventLoopUtilization();
  }, lookEveryMs).unref();
}

/** Blocks the thread. An incremental collection would keep the free pages. */
function compactHeap(): void {
  for (const flag of ['--memory-saver-mode', '--expose-gc']) setFlagsFromString(flag);
  runInNewContext("gc({ type: 'major', flavor: 'last-resort' })");
}

/** Returns a function that calls `malloc_trim`, or does nothing without glibc or `node:ffi`. */
function mallocTrim(): () => void {
  const emitWarning = process.emitWarning.bind(process);
  process.emitWarning = () => {}; // suppress the warning that node:ffi is experimental
  try {
    const { dlopen } = process.getBuiltinModule('node:ffi');
    const { functions } = dlopen('libc.so.6', { malloc_trim: { arguments: ['uint64'], return: 'int32' } });
    return () => void functions.malloc_trim(0n);
  } catch {
    return () => {};
  } finally {
    process.emitWarning = emitWarning;
  }
}
