/** An application whose lists have limits and followers, and shoppers who know what each read of those lists must return. */
import type { SeededRandom } from '@app/time';
import { requestOnce, type Send } from '../support/load/plain-client.js';
import { strictCall } from '../support/strict-requests.js';

interface Declaration {
  readonly kind: 'set' | 'map';
  readonly keepNewest?: number;
  readonly expireAfterMs?: number;
}

export type ListName = 'history' | 'cart' | 'saved';

export const LISTS: Readonly<Record<ListName, Declaration>> = {
  history: { kind: 'set', keepNewest: 5 },
  cart: { kind: 'map', expireAfterMs: 30_000 },
  // No test reaches these limits, so the first items must outlive every restart.
  saved: { kind: 'map', keepNewest: 400, expireAfterMs: 86_400_000 },
};
export const LIST_NAMES = Object.keys(LISTS) as ListName[];

/**
 * Returns the source of a gateway. `MIRRORS` must hold the URL of each list's mirror, as JSON.
 * @param options for `GatewayModule`
 */
export const shopSource = (options: object): string => `
  import { defineList, GatewayModule, ListsModule, runGateway } from '@triptych-queue/triptych/nest';
  import { z } from 'zod';
  const imports = [GatewayModule.forRoot(${JSON.stringify(options)})];
  for (const [name, declaration] of Object.entries(${JSON.stringify(LISTS)})) {
    const list = defineList(name, { ...declaration, ...(declaration.kind === 'map' && { value: z.object({ quantity: z.int() }) }) });
    const url = JSON.parse(process.env.MIRRORS)[name];
    class Mirror {
      knownOwners = async () => (await fetch(url)).json();
      async reconcile(owner, items) {
        const list = items.map(({ item, value }) => item + '=' + (value?.quantity ?? '')).sort().join();
        await (await fetch(url, { method: 'POST', body: JSON.stringify({ replica: process.env.TRIPTYCH_ZONE, owner, list }) })).text();
      }
    }
    imports.push(ListsModule.forFeature(list), ListsModule.follow(list, { name: 'sql', follower: Mirror }));
  }
  await runGateway({ module: class Shop {}, imports });`;

/** The cluster takes clocks that differ by this much to agree (F39). */
const CLOCK_ERROR_MS = 250;
const REGULARS = ['ann', 'bob', 'cay'];
const STEPS = ['add', 'add', 'add', 'refresh', 'remove', 'read', 'read', 'read'] as const;
/** One request in this many is a visitor's. */
const VISITOR_EVERY = 7;

type Fate = 'removed' | 'evicted' | 'expired';

/** An item's last acknowledged write. */
interface Written {
  readonly quantity: number | undefined;
  readonly sentMs: number;
  readonly acknowledgedMs: number;
  fate?: Fate;
  isSeenGone?: true;
}

/** One owner's list, and a model of it. The model is exact, because the requests of a list take turns. */
export class OwnedList {
  /** The last read, in the form that the follower gives the mirror. */
  stored = '';
  /** In the order of the last writes. */
  readonly #items = new Map<string, Written>();
  /** The items of failed writes, which may take effect at any time. In a list with `keepNewest`, they put all others in doubt. */
  readonly #inDoubt = new Set<string>();
  #turn: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly shoppers: Shoppers,
    readonly name: ListName,
    readonly owner: string,
  ) {}

  /** @param number unique to a write */
  take(step: (typeof STEPS)[number], number = 0): Promise<void> {
    const taken = this.#turn.then(() => {
      const kept = this.#kept();
      if (step === 'read') return this.#read();
      if (step === 'add' || kept.length === 0) return this.#put(`item-${number}`, number);
      // Both would show a wrong eviction: a refresh saves the next item to go, and a removal makes room for the last that went.
      return step === 'refresh' ? this.#put(kept[0]!, number) : this.#remove(kept.at(-1)!);
    });
    this.#turn = taken.catch(() => {});
    return taken;
  }

  /** Reads the list, and records how it differs from the model. */
  async #read(): Promise<void> {
    const { keepNewest, expireAfterMs = Infinity } = LISTS[this.name];
    const sentMs = Date.now();
    const { items } = JSON.parse(await this.#request('GET', '?limit=500')) as {
      items: { itemId: string; value?: { quantity: number } | null }[];
    };
    const shown = new Map(items.map(({ itemId, value }) => [itemId, value?.quantity]));
    this.stored = Array.from(shown, ([item, quantity]) => `${item}=${quantity ?? ''}`)
      .sort()
      .join();
    if (keepNewest !== undefined && this.#inDoubt.size > 0) return;
    for (const item of new Set([...this.#items.keys(), ...shown.keys()]).difference(this.#inDoubt)) {
      const written = this.#items.get(item);
      const report = (what: string): void => this.shoppers.report(`${this.name} of ${this.owner}: ${item} ${what}`);
      if (written === undefined) {
        report('was never written');
        continue;
      }
      if (sentMs > written.acknowledgedMs + expireAfterMs + CLOCK_ERROR_MS) written.fate ??= 'expired';
      if (shown.has(item)) {
        if (written.fate !== undefined) report(`is present, but should have been ${written.fate}`);
        else if (shown.get(item) !== written.quantity) report('has lost its last value');
      } else if (written.fate === undefined) {
        if (Date.now() < written.sentMs + expireAfterMs - CLOCK_ERROR_MS) report('is missing, although it is within the limits');
      } else if (!written.isSeenGone) {
        written.isSeenGone = true;
        this.shoppers.seenGone[written.fate]++;
      }
    }
  }

  /** Returns the items that are not known to be gone, oldest first. */
  #kept(): string[] {
    return [...this.#items].filter(([, { fate }]) => fate === undefined).map(([item]) => item);
  }

  async #put(item: string, number: number): Promise<void> {
    const { kind, keepNewest = Infinity } = LISTS[this.name];
    const [quantity, sentMs] = [kind === 'map' ? number : undefined, Date.now()];
    await this.#write('PUT', item, kind === 'map' ? { value: { quantity } } : undefined);
    this.#items.delete(item);
    this.#items.set(item, { quantity, sentMs, acknowledgedMs: Date.now() });
    for (const oldest of this.#kept().slice(0, -keepNewest)) this.#items.get(oldest)!.fate = 'evicted';
  }

  async #remove(item: string): Promise<void> {
    await this.#write('DELETE', item);
    this.#items.get(item)!.fate = 'removed';
  }

  async #write(method: string, item: string, body?: object): Promise<void> {
    await this.#request(method, `/${item}`, body).catch((error: unknown) => {
      this.#inDoubt.add(item);
      throw error;
    });
  }

  #request(method: string, rest: string, body?: object): Promise<string> {
    return requestOnce(this.shoppers.send, method, `${this.owner}/${this.name}${rest}`, body);
  }
}

/**
 * Regulars keep changing and reading their lists. A visitor adds one item and never returns, so no later change makes up for one that
 * a follower has missed, and only a sweep deletes the item once it has expired.
 */
export class Shoppers {
  /** Each difference between a read and its model, with the time when it was first seen. */
  readonly violations = new Map<string, string>();
  /** The number of items whose absence a read has confirmed. */
  readonly seenGone: Record<Fate, number> = { removed: 0, evicted: 0, expired: 0 };
  readonly visitors: OwnedList[] = [];
  readonly #regulars = REGULARS.flatMap((owner) => LIST_NAMES.map((name) => new OwnedList(this, name, owner)));
  #turn = 0;

  constructor(
    readonly send: Send,
    private readonly random: SeededRandom,
  ) {}

  get lists(): OwnedList[] {
    return [...this.#regulars, ...this.visitors];
  }

  /** Sends one request. For `sendSteadily`. */
  next(number: number): Promise<void> {
    if (number % VISITOR_EVERY !== 0)
      return this.#regulars[this.#turn++ % this.#regulars.length]!.take(STEPS[this.random.below(STEPS.length)]!, number);
    const visitor = new OwnedList(this, LIST_NAMES[this.random.below(LIST_NAMES.length)]!, `visitor-${number}`);
    this.visitors.push(visitor);
    return visitor.take('add', number);
  }

  async readAll(lists: readonly OwnedList[]): Promise<void> {
    for (const list of lists) await strictCall(() => list.take('read'));
  }

  report(violation: string): void {
    if (!this.violations.has(violation)) this.violations.set(violation, new Date().toISOString());
  }
}
