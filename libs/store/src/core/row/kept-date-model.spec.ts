/**
 * The executable model of updates that keep their item's date (F56). Writers with unrelated clocks change one item through the real core
 * functions. One row stands for what every quorum read returns. A write is prepared from that row, and arrives at any later step, or never.
 */
import { expect, it } from 'vitest';
import { KEEP_DATE } from '@app/contracts';
import { objectIn, upsertOf } from '@app/list-store/testing';
import { SeededRandom } from '@app/time';
import { MemoryRow } from '../../testing/memory-row.js';
import type { ActorId } from '../causality/dot.js';
import { readingAt } from '../causality/hybrid-logical-clock.js';
import { NOTHING_SEEN } from '../causality/seen-row.js';
import { asItem, showItem } from './causal-map.js';
import { decodeDelta, type Delta, encodeDelta } from './delta.js';
import { planUpdate } from './plan-update.js';
import { refreshReading } from './refresh.js';
import { basesOfPlace, NOTHING_PENDING, supersededByCell, supersededByPlace, supersededByRemove } from './superseded-dots.js';

const HISTORY_COUNT = Number(process.env['MODEL_HISTORIES'] ?? 1_500);
const ITEM = 'rice';
const FIELDS = ['a', 'b'];
const KINDS = ['keep', 'keep', 'keep', 'update', 'refresh', 'refresh', 'set', 'move', 'remove'] as const;

/** A write stores its own index in its field. */
interface Write {
  readonly kind: (typeof KINDS)[number];
  readonly field: string;
  readonly delta: Delta;
  /** The writes that had arrived when this one began. */
  readonly after: ReadonlySet<Write>;
}

const newRow = (): MemoryRow => new MemoryRow('a'.repeat(16) as ActorId);

function itemIn(row: MemoryRow) {
  const shown = showItem(row.versions(ITEM), 'latest');
  return shown && { value: objectIn(asItem(shown)) as Record<string, number>, writtenAtMs: asItem(shown).writtenAtMs };
}

class History {
  readonly quorum = newRow();
  readonly writes: Write[] = [];
  readonly arrived = new Set<Write>();

  begin(kind: Write['kind'], field: string, nowMs: number): Write {
    const [row, versions, index, dot] = [
      this.quorum.knowledge,
      this.quorum.versions(ITEM),
      this.writes.length,
      this.quorum.mint(),
    ];
    const { fields: changes, defaults } = upsertOf({ [field]: index }, { a: index, b: index });
    const known = { held: versions, pending: NOTHING_PENDING, read: row };
    const [shown, reading] = [showItem(versions, 'latest'), readingAt(nowMs)];
    const plan = { item: ITEM, changes, row, versions, shown, seen: NOTHING_SEEN, uncertain: NOTHING_PENDING, dot, reading };
    const update = (refreshAtMs?: number) => () => planUpdate({ ...plan, defaults: undefined, refreshAtMs });
    const stamp = { item: ITEM, dot, hlc: refreshReading(nowMs, versions, null) };
    const deltas: Record<typeof kind, () => Delta> = {
      keep: update(KEEP_DATE),
      update: update(),
      refresh: update(nowMs),
      set: () => ({ ...stamp, supersedes: supersededByCell(known), version: { facet: 'cell', position: 'T', value: defaults! } }),
      move: () => ({
        ...stamp,
        supersedes: supersededByPlace(known),
        version: { facet: 'place', position: 'U', bases: basesOfPlace(known) },
      }),
      remove: () => ({ ...stamp, supersedes: supersededByRemove(known), version: null }),
    };
    this.writes.push({ kind, field, delta: decodeDelta(encodeDelta(deltas[kind]())), after: new Set(this.arrived) });
    return this.writes[index]!;
  }

  deliver(write: Write): void {
    this.quorum.apply(write.delta);
    this.arrived.add(write);
  }
}

/** Yields each property that the arrival of a write violates. */
function* violations(history: History, write: Write): Generator<string> {
  const { quorum, writes, arrived } = history;
  const before = itemIn(quorum);
  history.deliver(write);
  const now = itemIn(quorum);
  const all = (...kinds: Write['kind'][]): Write[] => [...arrived].filter(({ kind }) => kinds.includes(kind));
  const follows = (one: Write, others: Write[]): boolean => others.every((other) => one.after.has(other));
  // A refresh that is concurrent with a set or a removal brings back its whole item (F37).
  const resets = [...all('set', 'remove'), ...all('refresh').filter((one) => !follows(one, all('set', 'remove')))];
  const stands = (one: Write): boolean => follows(one, resets);
  if (write.kind === 'keep') {
    if ((before === null) !== (now === null)) yield 'the presence changes';
    if (now?.writtenAtMs !== before?.writtenAtMs) yield 'the date changes';
  }
  for (const one of all('keep', 'update', 'refresh').filter(stands)) {
    const writer = writes[now?.value[one.field] ?? -1];
    if (writer === undefined || one.after.has(writer)) yield 'a written field is lost';
  }
}

function explore(seed: number): string | null {
  const [random, history] = [new SeededRandom(seed), new History()];
  for (let step = 0; step < 16; step++) {
    const late = history.writes.filter((write) => !history.arrived.has(write));
    const isLate = late.length > 0 && random.below(3) === 0;
    const kind = itemIn(history.quorum) === null ? 'set' : random.pick(KINDS);
    const write = isLate ? random.pick(late) : history.begin(kind, random.pick(FIELDS), 1 + random.below(99));
    if (!isLate && random.below(3) === 0) continue;
    const order = (): string =>
      [...history.arrived]
        .map((one) => `${history.writes.indexOf(one)} ${one.kind} ${one.field} after ${one.after.size}`)
        .join(', ');
    for (const problem of violations(history, write)) return `seed ${seed}: ${problem}: ${order()}`;
  }
  const [one, other, left] = [newRow(), newRow(), [...history.arrived]];
  while (left.length > 0) random.pick([one, other]).apply(left.splice(random.below(left.length), 1)[0]!.delta);
  one.merge(other.snapshotFor(one.knowledge));
  return JSON.stringify(itemIn(one)) === JSON.stringify(itemIn(history.quorum)) ? null : `seed ${seed}: replicas diverge`;
}

it('[F56] an update that keeps the date follows what it read, and changes neither date nor presence', () => {
  for (let seed = 1; seed <= HISTORY_COUNT; seed++) expect(explore(seed)).toBeNull();
});

it('[F56] such updates do not grow between refreshes', () => {
  const history = new History();
  history.deliver(history.begin('set', 'a', 1));
  const sizes = Array.from({ length: 40 }, (_, at) => {
    history.deliver(history.begin('refresh', 'a', 100 + at));
    history.deliver(history.begin('keep', FIELDS[at % 2]!, 1));
    return encodeDelta(history.writes.at(-1)!.delta).length;
  });
  expect(sizes[39]).toBe(sizes[9]);
});

it('[F56] a date advances by a millisecond for every 256 of them', () => {
  const history = new History();
  history.deliver(history.begin('set', 'a', 1));
  const dates = Array.from({ length: 256 }, () => {
    history.deliver(history.begin('keep', 'a', 99));
    return itemIn(history.quorum)!.writtenAtMs;
  });
  expect(dates.slice(-2)).toEqual([1, 2]);
});
