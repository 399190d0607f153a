/**
 * Counts the JavaScript function calls that a request causes across all processes of a cluster, using V8's precise coverage.
 * Unlike timings, the counts are nearly the same on every machine. Start the processes with `NODE_OPTIONS=--inspect=0`, so that
 * each logs its debugger's address.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, type LocalCluster } from '../support/local-cluster.js';

interface Coverage {
  readonly result: readonly { readonly functions: readonly { readonly ranges: readonly { readonly count: number }[] }[] }[];
}

type Debugger = (method: string, parameters?: object) => Promise<unknown>;

/** Attaches to the debugger of every gateway and store node. */
export function debuggersOf({ processes, dataDirectory }: LocalCluster): Promise<readonly Debugger[]> {
  const counted = processes.filter(({ role }) => role === 'gateway' || role === 'store');
  return Promise.all(
    counted.map(({ name }) => attach(/ws:\/\/\S+/.exec(readFileSync(path.join(dataDirectory, name, 'log'), 'utf8'))![0])),
  );
}

async function attach(address: string): Promise<Debugger> {
  const socket = new WebSocket(address);
  await new Promise((resolve, reject) => {
    socket.onopen = resolve;
    socket.onerror = reject;
  });
  const waiting = new Map<number, (result: unknown) => void>();
  socket.onmessage = ({ data }) => {
    const { id, result } = JSON.parse(String(data)) as { readonly id: number; readonly result: unknown };
    waiting.get(id)?.(result);
    waiting.delete(id);
  };
  let last = 0;
  const call: Debugger = (method, parameters = {}) =>
    new Promise((resolve) => {
      waiting.set(++last, resolve);
      socket.send(JSON.stringify({ id: last, method, params: parameters }));
    });
  await call('Profiler.enable');
  return call;
}

/** Starts counting. The returned function returns the number of calls since it was last invoked. */
async function counter(debuggers: readonly Debugger[]): Promise<() => Promise<number>> {
  await Promise.all(debuggers.map((call) => call('Profiler.startPreciseCoverage', { callCount: true, detailed: false })));
  return async () => {
    let calls = 0;
    for (const call of debuggers) {
      const { result } = (await call('Profiler.takePreciseCoverage')) as Coverage;
      for (const { functions } of result) for (const { ranges } of functions) calls += ranges[0]!.count;
    }
    return calls;
  };
}

/** Sample size for the rate of background work, such as gossip and anti-entropy. It spans several checks of the catalog. */
const OWN_CALLS = 100_000;
const OWN_CALLS_WITHIN_MS = 30_000;

/** Measures the background rate of the idle processes, in calls per millisecond. */
async function ownRate(take: () => Promise<number>): Promise<number> {
  await take();
  const beganMs = performance.now();
  let calls = 0;
  await eventually(
    async () => (calls += await take()) >= OWN_CALLS,
    OWN_CALLS_WITHIN_MS,
    'the processes have done enough to count',
  );
  return calls / (performance.now() - beganMs);
}

/**
 * Returns the average number of calls per request, excluding background work. The background rate is measured before and after,
 * and the lower one is subtracted, so noise can only raise the result.
 * @param request called with 0 to `count` - 1
 */
export async function callsPerRequest(
  debuggers: readonly Debugger[],
  count: number,
  request: (at: number) => Promise<unknown>,
): Promise<number> {
  const take = await counter(debuggers);
  const before = await ownRate(take);
  await take();
  const beganMs = performance.now();
  for (let at = 0; at < count; at++) await request(at);
  const tookMs = performance.now() - beganMs;
  const calls = await take();
  return Math.round((calls - Math.min(before, await ownRate(take)) * tookMs) / count);
}

interface AllocationNode {
  readonly selfSize: number;
  readonly children: readonly AllocationNode[];
}

const bytesBelow = ({ selfSize, children }: AllocationNode): number =>
  children.reduce((sum, child) => sum + bytesBelow(child), selfSize);

/** Estimates the bytes that all processes allocate on their heaps during `work`, including those of background work. */
export async function bytesAllocatedBy(debuggers: readonly Debugger[], work: () => Promise<unknown>): Promise<number> {
  const sampling = { samplingInterval: 16_384, includeObjectsCollectedByMajorGC: true, includeObjectsCollectedByMinorGC: true };
  await Promise.all(debuggers.map((call) => call('HeapProfiler.startSampling', sampling)));
  await work();
  const results = (await Promise.all(debuggers.map((call) => call('HeapProfiler.stopSampling')))) as {
    profile: { head: AllocationNode };
  }[];
  return results.reduce((sum, { profile }) => sum + bytesBelow(profile.head), 0);
}
