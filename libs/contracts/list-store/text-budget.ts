/** A memory budget in which the holders of equal texts share one copy, so that the devices of one list cost as much as one device. */
import { hash } from 'node:crypto';
import { MemoryBudget } from './memory-budget.js';

export interface SharedText {
  readonly bytes: Buffer;
  release(): void;
}

export class TextBudget extends MemoryBudget {
  readonly #texts = new Map<string, SharedText & { holders: number }>();

  /** Counts the text until every caller that passed the same text has released it. */
  share(text: string): SharedText {
    const digest = hash('sha256', text);
    const shared = this.#texts.get(digest) ?? this.#add(digest, Buffer.from(text));
    shared.holders++;
    return shared;
  }

  #add(digest: string, bytes: Buffer): SharedText & { holders: number } {
    const claim = this.claim();
    const shared = {
      bytes,
      holders: 0,
      release: (): void => {
        if (--shared.holders > 0) return;
        this.#texts.delete(digest);
        claim.hold(0);
      },
    };
    claim.hold(bytes.length);
    this.#texts.set(digest, shared);
    return shared;
  }
}
