/**
 * Limits the bytes that all watches of a process hold at one stage of their way to a device. A watch that finds no room drops what
 * it has, waits for a reservation, and reads again. Waiting with the data in hand would bound nothing.
 *
 * Large claims are served in order, and leave the last quarter to small ones, so that long lists never delay ordinary lists.
 */
import { Observable } from 'rxjs';
import { TriptychError } from '@app/contracts';

/** Exceeds the size of a list of 10,000 values of 1,024 bytes, with their ids and positions. */
export const LONG_ROW_BYTES = 15 * 1024 * 1024;

/** Ends a watch whose event does not fit. The subscriber can `reserve` that many bytes, and watch again. */
export class NoRoom extends TriptychError {
  constructor(readonly bytes: number) {
    super('WATCH_LIMIT', 'too many long lists are being sent');
  }
}

/** One holder's part of a budget. */
export interface MemoryClaim {
  readonly bytes: number;
  /** Sets the size of the claim, even beyond the budget. Zero releases it. */
  hold(bytes: number): void;
  /** Grows the claim to at least `bytes`, and returns false if there is no room. */
  tryHold(bytes: number): boolean;
  /**
   * Sets the size of the claim. A claim that has a reservation always succeeds, even if the list has grown meanwhile.
   * @throws NoRoom
   */
  require(bytes: number): void;
  /** Releases the claim, and emits once it holds `bytes` again. Cold; unsubscribing before then leaves the queue. */
  reserve(bytes: number): Observable<void>;
}

interface Waiter {
  readonly bytes: number;
  readonly grant: () => void;
}

export class MemoryBudget {
  #heldBytes = 0;
  readonly #small = new Set<Waiter>();
  readonly #large = new Set<Waiter>();
  #isGranting = false;

  constructor(private readonly capacityBytes: number) {}

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Whether a holder that makes no progress keeps others from theirs. */
  get isExhausted(): boolean {
    return this.#small.size + this.#large.size > 0 || this.#heldBytes > this.capacityBytes;
  }

  claim(): MemoryClaim {
    const claim = {
      bytes: 0,
      hold: (bytes: number): void => {
        const addedBytes = bytes - claim.bytes;
        claim.bytes = bytes;
        this.#heldBytes += addedBytes;
        if (addedBytes < 0) this.#grant();
      },
      tryHold: (bytes: number): boolean => {
        if (bytes <= claim.bytes) return true;
        if (this.#queueOf(bytes).size > 0 || !this.#fits(bytes, claim.bytes)) return false;
        claim.hold(bytes);
        return true;
      },
      require: (bytes: number): void => {
        if (claim.bytes > 0) claim.hold(bytes);
        else if (!claim.tryHold(bytes)) throw new NoRoom(bytes);
      },
      reserve: (bytes: number): Observable<void> =>
        new Observable<void>((subscriber) => {
          const grant = (): void => {
            claim.hold(bytes);
            subscriber.next();
            subscriber.complete();
          };
          const waiter = { bytes, grant };
          claim.hold(0);
          this.#queueOf(bytes).add(waiter);
          this.#grant();
          return () => {
            if (this.#queueOf(bytes).delete(waiter)) this.#grant();
          };
        }),
    };
    return claim;
  }

  #queueOf(bytes: number): Set<Waiter> {
    return bytes <= this.capacityBytes / 64 ? this.#small : this.#large;
  }

  #fits(bytes: number, ownBytes = 0): boolean {
    const othersBytes = this.#heldBytes - ownBytes;
    if (this.#queueOf(bytes) === this.#small) return othersBytes + bytes <= this.capacityBytes;
    // A claim that is too large for the budget counts as half of it, so that it is served too.
    return othersBytes + Math.min(bytes, this.capacityBytes / 2) <= 0.75 * this.capacityBytes;
  }

  /** A waiter may release its claim as soon as it is granted, so this loops instead of recursing. */
  #grant(): void {
    if (this.#isGranting) return;
    this.#isGranting = true;
    for (let waiter = this.#next(); waiter !== undefined; waiter = this.#next()) waiter.grant();
    this.#isGranting = false;
  }

  #next(): Waiter | undefined {
    for (const queue of [this.#large, this.#small]) {
      const [first] = queue;
      if (first !== undefined && this.#fits(first.bytes) && queue.delete(first)) return first;
    }
    return undefined;
  }
}
