/**
 * Collects outgoing frames in a block and sends them together once per tick. Sent regions are never overwritten, so no copy is
 * needed. The kind of an unsent frame can still be changed: NEXT becomes RESULT if the Observable completes in the same tick.
 */
import { FRAME_HEADER_BYTES, FRAME_KIND_AT, sealFrames, writeFrameHeader } from './frame.js';

const BLOCK_BYTES = 64 * 1024;

export class Outbox {
  /** The current block. Write a body at the index that `begin` returns, and then call `commit`. */
  block: Buffer;
  /** Number of bytes in the block that have been sent, and number that have been written. */
  #taken = 0;
  #written = 0;
  /** Offset of the block's first byte in the whole stream. */
  #blockOffset = 0;
  /** Unsent remainders of earlier blocks. */
  #full: Buffer[] = [];
  /** Frames before this offset have been sent. */
  takenOffset = 0;

  constructor(private readonly blockBytes = BLOCK_BYTES) {
    this.block = Buffer.allocUnsafeSlow(blockBytes);
  }

  /** The offset of the next frame, which is the total number of bytes written. */
  get offset(): number {
    return this.#blockOffset + this.#written;
  }

  /** Reserves space for a body of at most `bodyBytes`, and returns its start index in `block`. */
  begin(bodyBytes: number): number {
    const needed = FRAME_HEADER_BYTES + bodyBytes;
    if (this.block.length - this.#written < needed) {
      if (this.#written > this.#taken) this.#full.push(this.#sealed());
      this.#blockOffset += this.#written;
      this.block = Buffer.allocUnsafeSlow(Math.max(this.blockBytes, needed));
      this.#taken = this.#written = 0;
    }
    return this.#written + FRAME_HEADER_BYTES;
  }

  /** Completes the current frame, whose body ends before index `end`. Returns the frame's offset in the stream. */
  commit(kind: number, id: number, end: number): number {
    const at = this.#written;
    writeFrameHeader(this.block, at, end - at, kind, id);
    this.#written = end;
    return this.#blockOffset + at;
  }

  /** Changes the kind of the frame at `offset`. Returns false if it has already been sent. */
  changeKind(offset: number, kind: number): boolean {
    const at = offset - this.#blockOffset;
    if (at < this.#taken) return false;
    this.block[at + FRAME_KIND_AT] = kind;
    return true;
  }

  /** Adds complete frames from another outbox. */
  append(frames: Uint8Array): void {
    const at = this.begin(frames.length) - FRAME_HEADER_BYTES;
    this.block.set(frames, at);
    this.#written = at + frames.length;
  }

  take(send: (bytes: Uint8Array) => void): void {
    this.takenOffset = this.offset;
    if (this.#full.length > 0) {
      for (const bytes of this.#full) send(bytes);
      this.#full = [];
    }
    if (this.#written === this.#taken) return;
    const bytes = this.#sealed();
    this.#taken = this.#written;
    send(bytes);
  }

  /** Writes the checksums of the unsent frames, and returns those frames. They must not be modified afterwards. */
  #sealed(): Buffer {
    sealFrames(this.block, this.#taken, this.#written);
    return this.block.subarray(this.#taken, this.#written);
  }
}
