import { MemoryListStore, listStoreContract } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { BehaviorSubject } from 'rxjs';
import { type MigrationPlan, NOT_MIGRATING, type Side } from './migration-plan.js';
import { ShadowCalls } from './shadow-calls.js';
import { markedStore } from './testing/marked-store.js';
import { TwoStores } from './two-stores.js';

const plans: [string, Partial<MigrationPlan>][] = [
  ['the old store serves', {}],
  ['the new store serves', { serving: 'new' }],
  ['all is repeated at the new store', { shadowReads: 1, shadowWrites: 1 }],
  ['both have each write and the old one serves', { writesBoth: true }],
  ['both have each write and the new one serves', { writesBoth: true, serving: 'new' }],
];
for (const [name, part] of plans) {
  listStoreContract(`A gateway's view of two stores, while ${name},`, ({ maxItems }) => {
    const clock = new SimClock();
    const stores: Record<Side, MemoryListStore> = {
      old: new MemoryListStore(clock, { maxItems }),
      new: new MemoryListStore(clock, { maxItems }),
    };
    stores.old.delayMs = stores.new.delayMs = 5;
    const plan = new BehaviorSubject<MigrationPlan>({ ...NOT_MIGRATING, ...part });
    const ports = {
      sides: { old: markedStore(stores.old, 'o'), new: markedStore(stores.new, 'n') },
      plan,
      clock,
      isIn: (share: number) => share === 1,
    };
    const serving = stores[plan.value.serving];
    return {
      store: new TwoStores(ports, new ShadowCalls(ports)),
      clock,
      loseNextReply: (applied) => serving.loseNextReply(applied),
      forgetSteps: () => serving.forgetSteps(),
    };
  });
}
