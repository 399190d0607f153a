/**
 * Sends quorum writes and reads to the real store nodes throughout a run. They show whether a quorum exists, without relying on the
 * code that computes the verdicts.
 */
import { firstValueFrom, type Observable } from 'rxjs';
import { TriptychError } from '@app/contracts';
import type { StoreNode } from '@app/store';
import { addOf, favorites } from '@app/store/testing';
import { repeat } from '@app/time';
import type { Rule, World } from './world.js';

const EVERY_MS = 500;
const USERS = 24;
const TIMEOUT_MS = 1_000;
/** A verdict may overlook a fault that began this shortly before it, because the nodes need time to notice the fault. */
const NOTICE_MS = 8_000;

export class Requests {
  /** The requests that had to succeed, and those that failed with an excuse. */
  readonly counts = { judged: 0, excused: 0 };
  readonly stop: () => void;
  readonly #added = new Map<string, string[]>();
  #faultAtMs = -Infinity;
  #verdict: { readonly rule: Rule; readonly summary: string } | null = null;
  #sent = 0;

  constructor(private readonly world: World) {
    this.stop = repeat(
      world.clock,
      () => EVERY_MS,
      () => world.spawn(this.#addAndRead()),
    );
  }

  /** No request may fail from a positive verdict until the next fault, whatever else the operator does by the manual. */
  relyOn(summary: string, rule: Rule): void {
    this.#verdict = this.world.nowMs - this.#faultAtMs > NOTICE_MS ? { summary, rule } : null;
  }

  onFault(): void {
    [this.#faultAtMs, this.#verdict] = [this.world.nowMs, null];
  }

  /** Returns an acknowledged add that a quorum read lacks, or null. */
  lostAdd(): string | null {
    for (const [user, items] of this.#added) {
      const listed = this.world.store.list(user);
      const lost = items.find((item) => !listed.includes(item));
      if (lost !== undefined) return `${user} lacks ${lost}`;
    }
    return null;
  }

  async #addAndRead(): Promise<void> {
    const { world } = this;
    const [user, item] = [`user-${this.#sent % USERS}`, `film-${this.#sent++}`];
    const request = { ...favorites(user), level: 'QUORUM' } as const;
    const context = () => world.store.context(TIMEOUT_MS);
    const [isJudged, faultAtMs] = [this.#verdict !== null, this.#faultAtMs];
    const failure =
      (await this.#throughAnyReplica(user, async (node) => {
        const { delta } = await this.#call(node.prepare({ ...request, item, operation: addOf() }, context()));
        if (delta !== null) await this.#call(node.commit({ ...request, delta }, context()));
        this.#added.set(user, [...(this.#added.get(user) ?? []), item]);
      })) ?? (await this.#throughAnyReplica(user, (node) => this.#call(node.get({ ...request, items: [item] }, context()))));
    const verdict = isJudged && faultAtMs === this.#faultAtMs ? this.#verdict : null;
    if (verdict !== null) this.counts.judged++;
    if (failure === null) return;
    if (verdict === null) this.counts.excused++;
    else world.violate(verdict.rule, `after "${verdict.summary}", a request of ${user} failed: ${failure}`);
  }

  /** Fails over as a gateway does. Resolves to the errors if no replica can coordinate the request, and otherwise to null. */
  async #throughAnyReplica(user: string, send: (node: StoreNode) => Promise<unknown>): Promise<string | null> {
    const { store } = this.world;
    const errors: string[] = [];
    for (const name of store.replicasOf(user)) {
      try {
        if (!store.isUp(name)) throw new TriptychError('WIRE_UNREACHABLE', 'it is down');
        await send(store.node(name));
        return null;
      } catch (error) {
        if (!(error instanceof TriptychError)) throw error;
        errors.push(`${name}: ${error.code}`);
      }
    }
    return errors.join(', ');
  }

  /** A node that has crashed never responds. */
  #call<T>(call$: Observable<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const cancel = this.world.clock.after(TIMEOUT_MS + 1, () => reject(new TriptychError('WIRE_DEADLINE', 'no response')));
      firstValueFrom(call$).then(resolve, reject).finally(cancel);
    });
  }
}
