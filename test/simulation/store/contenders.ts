/**
 * Devices that read the same few items, and then set or remove them on the condition that they are unchanged. They use any gateway,
 * sometimes have very short deadlines, and retry some writes whose outcome is unknown. Another device writes other items of the row
 * unconditionally. Each item's history must be linearizable (conditional-history.ts).
 */
import type { Observable } from 'rxjs';
import type { CallContext, Item, Operation, TriptychError } from '@app/contracts';
import type { PendingWrite, WriteFailure } from '@app/list-store';
import type { ClusterScene } from './cluster-scene.js';
import { type ItemCall, unexplainedCall, type Value } from './conditional-history.js';
import { between } from './fault.js';
import type { Gateway } from './gateway.js';

const ROW = { table: 'ratings', row: 'contended', level: 'QUORUM' } as const;
/** The first two share a lane. */
const ITEMS = ['a', 'i', 'b'];
const DEVICE_COUNT = 5;
const PAUSE_MS: readonly [number, number] = [0, 600];
/** All devices wake at multiples of this time, so that their writes meet. */
const BEAT_MS = 200;
const SHORT_DEADLINE_MS: readonly [number, number] = [1, 12];
const RETRY_AFTER_MS: readonly [number, number] = [0, 3_000];
/** Nodes that have lost their disks may still be syncing. */
const FINAL_TRIES = 120;

const valueOf = (item: Item | null | undefined): Value => (item ? Buffer.from(item.value).toString() : null);
const operationOf = (value: Value): Operation =>
  value === null ? { kind: 'remove' } : { kind: 'add', value: Buffer.from(value) };

export class Contenders {
  readonly #calls = new Map(ITEMS.map((item) => [item, new Set<ItemCall>()]));
  #lastValue = 0;

  constructor(private readonly scene: ClusterScene) {
    for (let device = 0; device < DEVICE_COUNT; device++) this.#contend();
    this.#writeBeside();
  }

  /** Call this after the faults have ended. */
  finish(): void {
    const { scene } = this;
    scene.cluster.clock.advance(RETRY_AFTER_MS[1] + 5_000);
    for (const [item, calls] of this.#calls) {
      let isWritten = false;
      for (let tries = 0; tries < FINAL_TRIES && !isWritten; tries++) {
        this.#readAndWrite(item, (outcome) => (isWritten ||= outcome === 'acknowledged'));
        scene.cluster.clock.advance(isWritten ? 0 : 2_500);
      }
      if (!isWritten) scene.report('no-progress', `no conditional write of ${item} succeeds`);
      const call = unexplainedCall([...calls]);
      if (call !== null) scene.report('not-linearizable', `no order of the calls to ${item} explains ${JSON.stringify(call)}`);
    }
  }

  get #nowMs(): number {
    return this.scene.cluster.clock.monotonicMs();
  }

  #contend(): void {
    const { scene } = this;
    const atMs = Math.ceil((this.#nowMs + between(scene.random, PAUSE_MS)) / BEAT_MS) * BEAT_MS;
    scene.after(atMs - this.#nowMs, () => {
      if (scene.isHarming) this.#readAndWrite(scene.random.pick([ITEMS[0]!, ...ITEMS]), () => this.#contend());
    });
  }

  #readAndWrite(item: string, ended: (outcome?: string) => void): void {
    const startMs = this.#nowMs;
    this.#call(({ store }, context) => store.get({ ...ROW, items: [item] }, context)).subscribe({
      next: ({ items }) => {
        this.#calls.get(item)!.add({ outcome: 'read', value: valueOf(items[0]), startMs, endMs: this.#nowMs });
        this.#write(item, valueOf(items[0]), ended);
      },
      error: () => ended(),
    });
  }

  #write(item: string, expected: Value, ended: (outcome?: string) => void): void {
    const { scene } = this;
    const calls = this.#calls.get(item)!;
    const value = scene.random.fraction() < 0.2 ? null : `v${++this.#lastValue}`;
    const request = { ...ROW, item, operation: operationOf(value), condition: (now: Item | null) => valueOf(now) === expected };
    // It counts as unknown from the start, because its gateway may never respond.
    let call: ItemCall = { outcome: 'unknown', expected, value, startMs: this.#nowMs, endMs: Infinity };
    calls.add(call);
    const record = (outcome: 'acknowledged' | 'false' | 'unknown' | 'refused'): void => {
      scene.count(`conditional write: ${outcome}`);
      calls.delete(call);
      // A retry only reports an outcome, so the first attempt's end still bounds an unknown write.
      const endMs = outcome === 'unknown' ? Math.min(call.endMs, this.#nowMs) : this.#nowMs;
      if (outcome !== 'refused') calls.add((call = { outcome, expected, value, startMs: call.startMs, endMs }));
    };
    const send = (pending: PendingWrite | undefined, then: (outcome?: string) => void): void => {
      this.#call(({ store }, context) => store.write({ ...request, pending }, context)).subscribe({
        next: () => (record('acknowledged'), then('acknowledged')),
        error: (error: TriptychError & Partial<WriteFailure>) => {
          if (error.code === 'PRECONDITION_FAILED') record('false');
          else record(error.applied === 'unknown' || (pending && error.code !== 'RETRY_TOKEN_INVALID') ? 'unknown' : 'refused');
          if (error.pending && scene.isHarming && scene.random.fraction() < 0.5)
            scene.after(between(scene.random, RETRY_AFTER_MS), () => send(error.pending as PendingWrite, () => {}));
          then();
        },
      });
    };
    send(undefined, ended);
  }

  #writeBeside(): void {
    const { scene } = this;
    const operation = operationOf(scene.random.pick([null, 'plain']));
    this.#call(({ store }, context) => store.write({ ...ROW, item: 'q', operation }, context)).subscribe({ error: () => {} });
    scene.after(between(scene.random, PAUSE_MS), () => scene.isHarming && this.#writeBeside());
  }

  #call<T>(call: (gateway: Gateway, context: CallContext) => Observable<T>): Observable<T> {
    const { scene } = this;
    const isShort = scene.isHarming && scene.random.fraction() < 0.15;
    const gateway = scene.random.pick(scene.clients.filter(({ isFrozen }) => !isFrozen));
    return call(gateway, scene.context(isShort ? between(scene.random, SHORT_DEADLINE_MS) : undefined));
  }
}
