import type { CallContext, Item, Operation, Placement } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import * as fc from 'fast-check';
import { concatMap, defer, firstValueFrom, lastValueFrom } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { type ListCopyPorts, repairList } from './repair-list.js';

const key = { table: 'favorites', row: 'ann' };
const context = (): CallContext => ({
  deadlineMs: Infinity,
  traceId: 't',
  priority: 'background',
  principal: { kind: 'service', name: 'test' },
});

let clock: SimClock;
let source: MemoryListStore;
let target: MemoryListStore;
let ports: ListCopyPorts;
beforeEach(() => {
  clock = new SimClock();
  clock.advance(1_000_000);
  [source, target] = [new MemoryListStore(clock), new MemoryListStore(clock)];
  ports = { source, target, context };
});

const write = (store: ListStore, item: string, operation: Operation, writtenAtMs?: number) =>
  firstValueFrom(store.write({ ...key, item, operation, ...(writtenAtMs !== undefined && { writtenAtMs }) }, context()));
const add = async (store: ListStore, names: string, placement?: Placement) => {
  for (const item of names) {
    clock.advance(1);
    await write(store, item, { kind: 'add', value: Buffer.from(item), ...(placement && { placement }) });
  }
};
const contents = async (store: ListStore) =>
  (await lastValueFrom(readList(store, key, context))).map(({ item, value, writtenAtMs }: Item) => [
    item,
    String(Buffer.from(value)),
    writtenAtMs,
  ]);
const mend = () => lastValueFrom(repairList(ports, key));

describe('repairing a list', () => {
  it('copies one that is not there, with order and dates, in few writes', async () => {
    const names = Array.from({ length: 450 }, (_, at) => `film-${at}`);
    for (const item of names) await write(source, item, { kind: 'add', value: Buffer.from(item), placement: 'first' });
    clock.advance(86_400_000);
    let calls = 0;
    const counted: ListCopyPorts['target'] = {
      list: (request, call) => target.list(request, call),
      write: () => expect.unreachable('the list is new'),
      addAll: (request, call) =>
        defer(() => {
          calls++;
          return target.addAll(request, call);
        }),
    };
    ports = { ...ports, target: counted };
    expect((await mend()).found.missing).toHaveLength(450);
    expect(calls).toBe(3);
    expect(await contents(target)).toEqual(await contents(source));
    expect((await mend()).found.steps).toEqual([]);
  });

  it('removes, moves and rewrites what differs', async () => {
    await add(source, 'abcdef');
    await add(target, 'xbdca');
    const { found, isEqual } = await mend();
    expect(found).toMatchObject({ missing: ['e', 'f'], extra: ['x'], changed: ['b', 'd', 'c', 'a'] });
    expect(isEqual).toBe(true);
    expect(await contents(target)).toEqual(await contents(source));
  });

  it('copies a list that has passed the item limit', async () => {
    ports = { ...ports, target: (target = new MemoryListStore(clock, { maxItems: 2 })) };
    for (const [names, placement] of [['abc', 'last'] as const, ['d', 'first'] as const]) {
      await add(source, names, placement);
      await mend();
      expect(await contents(target)).toEqual(await contents(source));
    }
  });

  it('repeats a write of unknown outcome as the same operation', async () => {
    await add(source, 'ab');
    await mend();
    await add(source, 'c', 'first');
    for (const applied of [true, false]) target.loseNextReply(applied);
    await mend();
    expect(await contents(target)).toEqual(await contents(source));
  });

  it('ends with equal lists while a user changes both, whatever the order of events', async () => {
    await fc.assert(
      fc.property(fc.integer(), async (seed) => {
        const random = new SeededRandom(seed);
        [source, target] = [new MemoryListStore(clock), new MemoryListStore(clock)];
        await add(source, 'abcdef');
        await add(target, 'cbxa');
        let changes = 12;
        const toTarget: (() => Promise<unknown>)[] = [];
        /** A user writes to the source; the gateway sends it to the target a little later. */
        const disturb = async (): Promise<void> => {
          for (let turn = random.below(3); turn > 0 && changes > 0; turn--, changes--) {
            const item = random.pick('abcdxyz'.split(''));
            const operation: Operation =
              random.below(2) === 0
                ? { kind: 'remove' }
                : { kind: 'add', value: Buffer.from(item), placement: random.pick<Placement>(['first', 'last']) };
            clock.advance(1);
            const { item: now } = await write(source, item, operation);
            toTarget.push(() => write(target, item, operation, now?.writtenAtMs));
          }
          while (toTarget.length > 0 && random.below(2) === 0) await toTarget.shift()!();
        };
        const disturbed = (store: ListStore): ListStore =>
          new Proxy(store, {
            get: (_, name: 'list' | 'write' | 'addAll') => (request: never, call: CallContext) =>
              defer(disturb).pipe(concatMap(() => store[name](request, call) as never)),
          });
        ports = { source: disturbed(source), target: disturbed(target), context };
        const { isEqual } = await mend();
        for (const late of toTarget) await late();
        ports = { source, target, context };
        const left = await mend();
        // Only the order of items may still differ, because the user's last changes reached the target after the last pass.
        if (isEqual) expect([left.found.missing, left.found.extra]).toEqual([[], []]);
        expect(await contents(target)).toEqual(await contents(source));
      }),
      { seed: 25, numRuns: 300 },
    );
  });
});
