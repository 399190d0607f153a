/** Devices that use two gateways during a migration, in virtual time. The test sets each gateway's plan directly. */
import type { Operation } from '@app/history';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { BehaviorSubject } from 'rxjs';
import { type RepairedList, repairList } from '../repair-list.js';
import { type MigrationPlan, type MigrationPorts, NOT_MIGRATING, type Side } from '../migration-plan.js';
import { ShadowCalls } from '../shadow-calls.js';
import { TwoStores } from '../two-stores.js';
import { Devices, KEY } from './devices.js';
import { markedStore } from './marked-store.js';
import { CALL_MAX_MS, slowStore } from './slow-store.js';

export class MigratingDevices {
  readonly clock = new SimClock();
  readonly plans = [new BehaviorSubject(NOT_MIGRATING), new BehaviorSubject(NOT_MIGRATING)] as const;
  readonly #random: SeededRandom;
  readonly #sides: MigrationPorts['sides'];
  readonly #gateways: readonly TwoStores[];
  readonly #devices: Devices;

  constructor(seed: number) {
    const { clock } = this;
    this.#random = new SeededRandom(seed);
    const side = (mark: string) => markedStore(slowStore(new MemoryListStore(clock), clock, this.#random), mark);
    this.#sides = { old: side('o'), new: side('n') };
    this.#gateways = this.plans.map((plan) => {
      const ports = { sides: this.#sides, plan, clock, isIn: (share: number) => share === 1 };
      return new TwoStores(ports, new ShadowCalls(ports));
    });
    this.#devices = new Devices(clock, this.#random, this.#gateways);
  }

  get history(): readonly Operation[] {
    return this.#devices.history;
  }

  /** Applies a change to one gateway after the other, and waits for the writes of the previous plan to end. */
  apply(change: Partial<MigrationPlan>): void {
    for (const plan of this.plans) {
      plan.next({ ...plan.value, ...change });
      this.clock.advance(this.#random.below(100));
    }
    while (!this.#gateways.every((gateway) => gateway.isSettled)) this.clock.advance(1);
  }

  /** Copies the list while the devices continue. */
  copy(from: Side = 'old'): RepairedList {
    let repaired: RepairedList | undefined;
    const target = this.#sides[from === 'old' ? 'new' : 'old'].store;
    const context = () =>
      ({ deadlineMs: Infinity, traceId: 't', priority: 'background', principal: { kind: 'service', name: 'copy' } }) as const;
    repairList({ source: this.#sides[from].store, target, context }, KEY).subscribe((result) => (repaired = result));
    while (repaired === undefined) this.clock.advance(CALL_MAX_MS);
    return repaired;
  }

  /** Lets the devices finish their requests. */
  end(): void {
    this.#devices.stop();
    this.clock.advance(100 * CALL_MAX_MS);
  }
}
