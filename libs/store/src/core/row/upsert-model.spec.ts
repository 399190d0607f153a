/**
 * The executable model of upserts (row model, F32 to F35). Three sessions with unrelated clocks write one item through the real core
 * functions. One row stands for what every quorum read returns. A write is prepared from that row, and arrives at any later step, or
 * never. The properties refer only to the order of the calls and to the visible value.
 */
import { expect, it } from 'vitest';
import { objectIn, upsertOf } from '@app/list-store/testing';
import { SeededRandom } from '@app/time';
import { MemoryRow } from '../../testing/memory-row.js';
import { CausalContext } from '../causality/causal-context.js';
import type { ActorId } from '../causality/dot.js';
import { listedWrites, seenAfterAllAcknowledged, seenAfterLostClear, seenAfterWrites } from '../causality/seen-batch.js';
import { NOTHING_SEEN, seenAfterPrepare, seenAfterRead, seenAfterWrite, type SeenRow } from '../causality/seen-row.js';
import { asItem, showItem } from './causal-map.js';
import { decodeDelta, encodeDelta, hasFields, type Delta } from './delta.js';
import { planUpdate } from './plan-update.js';
import { endingWith, supersededByCell, supersededByRemove } from './superseded-dots.js';

const HISTORY_COUNT = Number(process.env['MODEL_HISTORIES'] ?? 1_500);
const STEP_COUNT = 14;
const ITEM = 'rice';
const FIELDS = ['a', 'b', 'c'];
const DEFAULT = -1;
const KINDS = ['upsert', 'upsert', 'upsert', 'update', 'set', 'remove', 'clear'] as const;

/** A write stores its own index in each of its fields. */
interface Write {
  readonly index: number;
  readonly kind: (typeof KINDS)[number];
  readonly session: number;
  readonly fields: readonly string[];
  readonly delta: Delta;
  /** The writes that had arrived when this one began. */
  readonly after: ReadonlySet<Write>;
  /** For a clear, its session after the first read. */
  readonly basis?: SeenRow;
}
type Value = Readonly<Record<string, number>> | null;

const newRow = (): MemoryRow => new MemoryRow('a'.repeat(16) as ActorId);
const filled = (names: readonly string[], mark: number): object => Object.fromEntries(names.map((name) => [name, mark]));

function valueIn(row: MemoryRow): Value {
  const shown = showItem(row.versions(ITEM), 'latest');
  return objectIn(shown && asItem(shown)) as Value;
}

class History {
  readonly quorum = newRow();
  readonly writes: Write[] = [];
  readonly arrived = new Set<Write>();
  readonly steps: string[] = [];
  readonly #sessions: SeenRow[] = [NOTHING_SEEN, NOTHING_SEEN, NOTHING_SEEN];

  begin(kind: Exclude<Write['kind'], 'clear'>, session: number, fields: readonly string[], reading: number): Write {
    const [row, versions, index] = [this.quorum.knowledge, this.quorum.versions(ITEM), this.writes.length];
    const seen = seenAfterRead(this.#sessions[session]!, row, true, 0);
    const uncertain = { dots: seen.pending.filter(({ item }) => item === ITEM).map(({ dot }) => dot), delta: null };
    const [dot, shown] = [this.quorum.mint(), showItem(versions, 'latest')];
    const { fields: changes, defaults } = upsertOf(filled(fields, index), filled(FIELDS, kind === 'set' ? index : DEFAULT));
    const known = { held: versions, pending: uncertain, read: row };
    const stamp = { item: ITEM, dot, hlc: Math.max(reading, ...versions.map(({ hlc }) => hlc + 1)) };
    const plan = { item: ITEM, changes, row, versions, shown, seen, uncertain, dot, reading };
    const deltas: Record<typeof kind, () => Delta> = {
      upsert: () => planUpdate({ ...plan, defaults }),
      update: () => planUpdate({ ...plan, defaults: undefined }),
      set: () => ({ ...stamp, supersedes: supersededByCell(known), version: { facet: 'cell', position: 'T', value: defaults! } }),
      remove: () => ({ ...stamp, supersedes: supersededByRemove(known), version: null }),
    };
    const write = { index, kind, session, fields, delta: decodeDelta(encodeDelta(deltas[kind]())), after: new Set(this.arrived) };
    this.#sessions[session] = seenAfterPrepare(seen, write.delta, shown === null);
    this.writes.push(write);
    this.steps.push(`${index}: session ${session} begins ${kind} ${fields.join('')} at ${reading}`);
    return write;
  }

  /** Follows clear-row.ts: reads a basis, and prepares a removal that is restricted to it once `meanwhile` has arrived. */
  beginClear(session: number, meanwhile: readonly Write[]): Write {
    const [index, after] = [this.writes.length, new Set(this.arrived)];
    // The clock reading identifies the clear.
    const basis = (this.#sessions[session] = seenAfterRead(this.#sessions[session]!, this.quorum.knowledge, true, index));
    this.steps.push(`${index}: session ${session} begins clear`);
    meanwhile.forEach((write) => this.deliver(write));
    const [held, dots] = [this.quorum.versions(ITEM), listedWrites(basis).map(({ dot }) => dot)];
    const seen = basis.context.union(CausalContext.of(dots));
    const ending = held.filter(hasFields).flatMap(endingWith);
    const removable = seen.union(CausalContext.of(ending.filter(({ dot }) => seen.has(dot)).map(({ cell }) => cell)));
    const all = supersededByRemove({ held, pending: { dots, delta: null }, read: this.quorum.knowledge });
    const supersedes = all.filter((dot) => removable.has(dot));
    const delta = { item: ITEM, dot: this.quorum.mint(), hlc: 0, supersedes, version: null };
    this.#sessions[session] = seenAfterLostClear(this.#sessions[session]!, basis);
    this.writes.push({ index, kind: 'clear', session, fields: [], delta, after, basis });
    this.steps.push(`${index} is prepared`);
    return this.writes[index]!;
  }

  deliver(write: Write): void {
    const { session, delta, basis } = write;
    const seen = this.#sessions[session]!;
    this.quorum.apply(delta);
    this.arrived.add(write);
    this.#sessions[session] =
      basis === undefined
        ? seenAfterWrite(seen, delta, true, 0)
        : seenAfterAllAcknowledged(seenAfterWrites(seen, [delta], true), basis, 'clear');
    this.steps.push(`${write.index} arrives`);
  }
}

const precedes = (a: Write, b: Write): boolean => b.after.has(a) || (a.session === b.session && a.index < b.index);

/** Yields each property that the visible value violates. */
function* violations({ quorum, writes, arrived }: History): Generator<string> {
  const value = valueIn(quorum);
  const all = (...kinds: Write['kind'][]): Write[] => [...arrived].filter(({ kind }) => kinds.includes(kind));
  const [updates, resets] = [all('upsert', 'update'), all('set', 'remove', 'clear')];
  const writerOf = (name: string): Write | undefined => writes[value?.[name] ?? DEFAULT];

  for (const write of updates) {
    const stands = resets.every((reset) => (write.kind === 'upsert' ? precedes(reset, write) : write.after.has(reset)));
    for (const writer of write.fields.map(writerOf)) {
      if (stands && (writer === undefined || precedes(writer, write))) yield 'a written field is lost';
      if (writer?.kind === 'upsert' && write.after.has(writer)) yield 'an older upsert wins';
    }
  }
  const isSet = all('set').some((set) => all('remove', 'clear').every((removal) => precedes(removal, set)));
  if (isSet && !FIELDS.every(writerOf)) yield 'a default overwrites a set';
  for (const writer of FIELDS.map(writerOf)) {
    if (writer?.kind !== 'upsert') continue;
    const chain = [writer, ...updates.filter((later) => precedes(writer, later))];
    if (resets.some((reset) => precedes(writer, reset) || chain.some((each) => reset.after.has(each))))
      yield 'a removed upsert returns';
    if (writer.fields.map(writerOf).some((other) => other === undefined || other.kind === 'set')) yield 'an upsert is torn';
  }
}

/** Two replicas each receive some of the writes, in any order, and then merge. */
function converges({ quorum, arrived }: History, random: SeededRandom): boolean {
  const [one, other, left] = [newRow(), newRow(), [...arrived]];
  while (left.length > 0) random.pick([one, other]).apply(left.splice(random.below(left.length), 1)[0]!.delta);
  one.merge(other.snapshotFor(one.knowledge));
  return JSON.stringify([one.live(), valueIn(one)]) === JSON.stringify([quorum.live(), valueIn(quorum)]);
}

/** Whether a session's upserts keep adding versions, although each is acknowledged. */
function grows(history: History): boolean {
  const counts = FIELDS.map((name) => {
    history.deliver(history.begin('upsert', 0, [name], 1));
    return history.quorum.versions(ITEM).length;
  });
  return counts[2]! > counts[1]!;
}

function explore(seed: number): string | null {
  const [random, history] = [new SeededRandom(seed), new History()];
  const report = (problem: string): string =>
    [`seed ${seed}: ${problem}`, ...history.steps, JSON.stringify(valueIn(history.quorum))].join('\n');
  for (let step = 0; step < STEP_COUNT; step++) {
    const late = history.writes.filter((write) => !history.arrived.has(write));
    if (late.length > 0 && random.below(STEP_COUNT) < step) history.deliver(random.pick(late));
    else {
      const kind = random.pick(KINDS);
      if (kind === 'update' && valueIn(history.quorum) === null) continue;
      const session = random.below(3);
      const write =
        kind === 'clear'
          ? history.beginClear(
              session,
              late.filter(() => random.below(3) === 0),
            )
          : history.begin(kind, session, [...new Set([random.pick(FIELDS), random.pick(FIELDS)])], 1 + random.below(99));
      if (random.below(2) === 0) continue;
      history.deliver(write);
    }
    for (const problem of violations(history)) return report(problem);
  }
  if (!converges(history, random)) return report('replicas diverge');
  return grows(history) ? report('versions accumulate') : null;
}

it('[F32] [F33] [F34] [F35] upserts keep their guarantees in every history', () => {
  for (let seed = 1; seed <= HISTORY_COUNT; seed++) expect(explore(seed)).toBeNull();
});
