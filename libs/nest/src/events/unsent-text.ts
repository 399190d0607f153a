/** The text that one stream has yet to write to its socket. It is taken in pieces, and counts against the gateway's budget. */
import type { MemoryClaim, SharedText, TextBudget } from '@app/list-store';

export const PIECE_BYTES = 64 * 1024;

export class UnsentText {
  /** Includes the part of a shared text that has not been taken. */
  bytes = 0;
  readonly #texts: (string | SharedText)[] = [];
  /** How much of the first text has been taken, if that text is shared. */
  #takenBytes = 0;
  readonly #claim: MemoryClaim;

  constructor(private readonly memory: TextBudget) {
    this.#claim = memory.claim();
  }

  add(text: string): void {
    if (text === '') return;
    const added = text.length > PIECE_BYTES ? this.memory.share(text) : text;
    this.#texts.push(added);
    this.bytes += typeof added === 'string' ? added.length : added.bytes.length;
    if (typeof added === 'string') this.#claim.hold(this.#claim.bytes + added.length);
  }

  take(): string | Buffer | undefined {
    const [first] = this.#texts;
    if (first === undefined) return undefined;
    if (typeof first === 'string') {
      this.#texts.shift();
      this.bytes -= first.length;
      this.#claim.hold(this.#claim.bytes - first.length);
      return first;
    }
    const piece = first.bytes.subarray(this.#takenBytes, this.#takenBytes + PIECE_BYTES);
    this.#takenBytes += piece.length;
    this.bytes -= piece.length;
    if (this.#takenBytes < first.bytes.length) return piece;
    this.#texts.shift();
    this.#takenBytes = 0;
    first.release();
    // A view would keep the whole text in memory, uncounted, for as long as the socket holds the piece.
    return Buffer.from(piece);
  }

  clear(): void {
    this.bytes = this.#takenBytes = 0;
    for (const text of this.#texts.splice(0)) if (typeof text !== 'string') text.release();
    this.#claim.hold(0);
  }
}
