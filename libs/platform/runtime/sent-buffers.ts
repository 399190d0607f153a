/**
 * Frees the buffers of a bulk transfer early. A transfer allocates few objects, so V8 lets up to 64 MB of its buffers pile up before it
 * collects the young generation. They count towards the heap's limit, which is low after a start, and cause a full collection.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const COLLECT_EVERY_BYTES = 4 * 1024 * 1024;

let uncollectedBytes = 0;
let collect: ((options: { type: 'minor' }) => void) | undefined;

/** Call this for each piece of a transfer. Some calls collect the young generation, which takes about a millisecond. */
export function freeSentBuffers(byteCount: number): void {
  uncollectedBytes += byteCount;
  if (uncollectedBytes < COLLECT_EVERY_BYTES) return;
  uncollectedBytes = 0;
  if (collect === undefined) setFlagsFromString('--expose-gc');
  collect ??= runInNewContext('gc') as NonNullable<typeof collect>;
  collect({ type: 'minor' });
}
