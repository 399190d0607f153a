/**
 * A list of sets of letters, which finds the sets that resemble a given one. Each block of 32 sets is also stored transposed, as
 * one number per letter, so that a search counts the missing letters of 32 sets at once.
 */
const LETTERS = 30;
/** The counters have three bits. */
const COUNT_MAX = 7;

/** Returns the set of a text's characters, as bits. Characters that share a bit only make a search less selective. */
export function lettersOf(text: string): number {
  let letters = 0;
  for (let at = 0; at < text.length; at++) letters |= 1 << (text.charCodeAt(at) % LETTERS);
  return letters;
}

export class LetterSets {
  readonly #sets: number[] = [];
  /** Bit `n % 32` of the number at `32 * floor(n / 32) + letter` is set if set n has the letter. */
  #blocks = new Int32Array(32);

  push(letters: number): void {
    if (this.#sets.length === this.#blocks.length) {
      const larger = new Int32Array(2 * this.#blocks.length);
      larger.set(this.#blocks);
      this.#blocks = larger;
    }
    this.#toggle(this.#sets.push(letters) - 1, letters);
  }

  /** Moves the last set into the place of the removed one. */
  removeAt(at: number): void {
    const last = this.#sets.pop()!;
    this.#toggle(this.#sets.length, last);
    if (at === this.#sets.length) return;
    this.#toggle(at, this.#sets[at]! ^ last);
    this.#sets[at] = last;
  }

  /** Returns the indexes of the sets that lack at most `lostMax` of the letters, and have at most `gainedMax` others. */
  similar(letters: number, lostMax: number, gainedMax: number): number[] {
    const sets = this.#sets;
    const blocks = this.#blocks;
    const found: number[] = [];
    // Each counter is initialized so that it overflows when more than `lostMax` letters are missing.
    const start = Math.max(0, COUNT_MAX - lostMax);
    const counted = lostMax > COUNT_MAX ? 0 : letters;
    for (let first = 0; first < sets.length; first += 32) {
      let ones = -(start & 1) | 0;
      let twos = -((start >> 1) & 1) | 0;
      let fours = -(start >> 2) | 0;
      let overflowed = 0;
      for (let rest = counted; rest !== 0; rest &= rest - 1) {
        const lost = ~blocks[first + lowestBit(rest)]!;
        overflowed |= lost & ones & twos & fours;
        fours ^= lost & ones & twos;
        twos ^= lost & ones;
        ones ^= lost;
      }
      for (let rest = ~overflowed; rest !== 0; rest &= rest - 1) {
        const at = first + lowestBit(rest);
        if (at < sets.length && bitCount(sets[at]! & ~letters) <= gainedMax && bitCount(letters & ~sets[at]!) <= lostMax)
          found.push(at);
      }
    }
    return found;
  }

  #toggle(at: number, letters: number): void {
    for (let rest = letters; rest !== 0; rest &= rest - 1) this.#blocks[(at & ~31) + lowestBit(rest)]! ^= 1 << (at & 31);
  }
}

const lowestBit = (bits: number): number => 31 - Math.clz32(bits & -bits);

export function bitCount(bits: number): number {
  const pairs = bits - ((bits >> 1) & 0x55555555);
  const nibbles = (pairs & 0x33333333) + ((pairs >> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >> 4)) & 0x0f0f0f0f, 0x01010101) >> 24;
}
