/** Measures the memory of a child process without its garbage, by preloading memory-probe.ts. Needs Linux with glibc. */
import type { ChildProcess, IOType } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';

const RESPOND_WITHIN_MS = 60_000;

export interface LiveMemory {
  /** The objects that survive a full collection. */
  readonly heapMb: number;
  /** The private memory outside V8's heap: buffers, the allocations of Node and of addons, and stacks. */
  readonly nativeMb: number;
  /** The buffers and strings outside the heap that V8 knows of. Only their written pages count toward `nativeMb`. */
  readonly externalMb: number;
}

/** Unlike NODE_OPTIONS, these arguments of `node` do not reach the process's children. The warning is about `node:ffi`. */
export const probeArguments = (probe: string): string[] => ['--import', probe, '--disable-warning=ExperimentalWarning'];
export const PROBED_STDIO: IOType[] = ['ignore', 'inherit', 'inherit', 'pipe'];

/**
 * Blocks the child for a full collection. Resolves to null if the child has exited, or does not respond.
 * @param child started with `probeArguments` and `PROBED_STDIO`
 */
export async function liveMemoryOf(child: ChildProcess): Promise<LiveMemory | null> {
  const channel = child.stdio[3] as Socket;
  if (!channel.writable) return null;
  channel.write('?');
  try {
    const [response] = await once(channel, 'data', { signal: AbortSignal.timeout(RESPOND_WITHIN_MS) });
    return JSON.parse(String(response)) as LiveMemory;
  } catch {
    // A late response must not be taken for the next one.
    channel.destroy();
    return null;
  }
}
