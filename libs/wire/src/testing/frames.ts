/** Builds raw frames for testing receivers. */
import { Outbox } from '../outbox.js';

export interface Frame {
  readonly kind: number;
  readonly id: number;
  readonly body: ArrayLike<number>;
}

/** Encodes and concatenates the frames. */
export function bytesOf(frames: readonly Frame[]): Buffer {
  const outbox = new Outbox();
  for (const { kind, id, body } of frames) {
    const at = outbox.begin(body.length);
    outbox.block.set(body, at);
    outbox.commit(kind, id, at + body.length);
  }
  const parts: Uint8Array[] = [];
  outbox.take((bytes) => parts.push(bytes));
  return Buffer.concat(parts);
}
